/**
 * Stands before every route: a request that may not pass is answered before its body is read. Routes say in their
 * configuration which role they take.
 */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Role } from '../../projections/machine/projection.ts';
import type { Problem } from '../wire/problem.ts';
import type { Access } from '../access/access.ts';
import type { Caller } from '../access/roles.ts';

declare module 'fastify' {
  interface FastifyRequest {
    /** Set once the request was admitted. */
    caller: Caller;
  }
  interface FastifyContextConfig {
    /** The least role; null: open to everybody. */
    role?: Role | null;
  }
}

/** What a route takes that says nothing: whoever forgot it is told by a refusal, not by an open door. */
const UNSAID: Role = 'admin';

export class Guard {
  readonly #access: Access;
  readonly #open: readonly string[];

  /** @param open paths whose clients prove by other means who they are */
  constructor(server: FastifyInstance, access: Access, open: readonly string[]) {
    this.#access = access;
    this.#open = open;
    server.decorateRequest('caller');
  }

  /** Lets a request pass, or says why not. */
  check(request: FastifyRequest): Problem | undefined {
    const { headers, ip: address } = request;
    const admission = this.#access.admit({ headers, address }, this.#roleFor(request));
    if (admission.kind === 'refused') return admission.problem;
    request.caller = admission.caller;
    return undefined;
  }

  #roleFor({ is404, routeOptions: { url, config } }: FastifyRequest): Role | null {
    const { role = UNSAID } = config;
    return is404 || this.#open.includes(String(url)) ? null : role;
  }
}
