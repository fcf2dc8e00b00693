/** Authorizes every request before its body is read. Each route declares the required role in its configuration. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Role } from '../../projections/state-machine/projection.ts';
import type { Problem } from '../wire/problem.ts';
import type { Access } from '../access/access.ts';
import type { Audience, Caller } from '../access/roles.ts';

declare module 'fastify' {
  interface FastifyRequest {
    /** The caller. Set once the request is admitted. */
    caller: Caller;
  }
  interface FastifyContextConfig {
    /** The minimum role, or null for a public route. */
    role?: Role | null;
    admitsMachines?: boolean | undefined;
  }
}

/** The role required by a route that declares none, so that an omission fails closed. */
const DEFAULT_ROLE: Role = 'admin';

export class Guard {
  readonly #access: Access;
  readonly #open: readonly string[];

  /** @param open paths whose clients authenticate by other means */
  constructor(server: FastifyInstance, access: Access, open: readonly string[]) {
    this.#access = access;
    this.#open = open;
    server.decorateRequest('caller');
  }

  /** Admits a request and sets its caller, or returns the problem to reject it with. */
  check(request: FastifyRequest): Problem | undefined {
    const { headers, ip: address } = request;
    const admission = this.#access.admit({ headers, address }, this.#audienceOf(request));
    if (admission.kind === 'refused') return admission.problem;
    request.caller = admission.caller;
    return undefined;
  }

  #audienceOf({ is404, routeOptions: { url, config } }: FastifyRequest): Audience {
    const { role = DEFAULT_ROLE, admitsMachines } = config;
    return is404 || this.#open.includes(String(url)) ? { role: null } : { role, admitsMachines };
  }
}
