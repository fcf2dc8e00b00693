/**
 * Authenticates requests and authorizes them by role.
 *
 * ```
 *  Authorization: Bearer TOKEN ─▶ listed? ─┐
 *  Cookie: quorate_session=… ────▶ valid? ─┼─▶ caller ─▶ has the role? ─▶ admitted, or 403
 *  neither ──────────────▶ HTTP_ANONYMOUS ─┘      └─ none ─▶ 401
 * ```
 *
 * The token of a machine has no role, and passes only where `admitsMachines` is set.
 *
 * A node without tokens admits every caller and listens only on loopback.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { Clock } from '../../base/time.ts';
import type { Role } from '../../projections/state-machine/projection.ts';
import { problem, type Problem } from '../wire/problem.ts';
import { checkLocalHost, type HostCheck } from './host.ts';
import { beyondMachine } from './machine-rights.ts';
import { type Audience, type Caller, LOCAL_CALLER, permits } from './roles.ts';
import { type CookieScope, Sessions } from './sessions.ts';
import { type Credential, type KnownCredential, TokenTable } from './tokens.ts';
import { AuthThrottle } from './auth-throttle.ts';

/** The parts of a request that access control reads. */
export interface AccessRequest {
  readonly headers: Pick<IncomingHttpHeaders, 'host' | 'origin' | 'authorization' | 'cookie'> &
    Partial<Pick<IncomingHttpHeaders, 'x-forwarded-prefix'>>;
  /** The client's IP address. */
  readonly address: string;
}

export type Admission =
  | { readonly kind: 'admitted'; readonly caller: Caller }
  | { readonly kind: 'refused'; readonly problem: Problem };

export interface Access {
  /** Whether this node requires tokens. */
  readonly required: boolean;
  /** Admits the request if its caller belongs to the audience. */
  admit(asking: AccessRequest, audience: Audience): Admission;
  /** Identifies the caller. Rejects invalid tokens and cross-site requests. */
  identify(asking: AccessRequest): Admission;
  /** Reports whether the caller's token is still listed with the same rights. */
  isCurrent(caller: Caller): boolean;
  /** Exchanges a token for a Set-Cookie header. A node that requires no tokens returns no cookie. */
  signIn(token: string, asking: AccessRequest): SignInResult;
  /** Ends the session and returns the Set-Cookie header that clears the cookie. */
  signOut(asking: AccessRequest): string | undefined;
}

export type SignInResult =
  | { readonly kind: 'signed-in'; readonly caller: Caller; readonly cookie?: string }
  | Extract<Admission, { readonly kind: 'refused' }>;

/** Access control for a node without tokens. Every request addressed to localhost has the admin role. */
export const LOCAL_ACCESS: Access = {
  required: false,
  admit: (asking) => LOCAL_ACCESS.identify(asking),
  identify: ({ headers }) => {
    const strange = checkLocalHost(headers);
    return strange === undefined
      ? { kind: 'admitted', caller: LOCAL_CALLER }
      : rejectAdmission(problem('forbidden', strange));
  },
  isCurrent: () => true,
  signIn: () => ({ kind: 'signed-in', caller: LOCAL_CALLER }),
  signOut: () => undefined,
};

export interface TokenAccessOptions {
  readonly credentials: readonly Credential[];
  /** The HMAC key. Nodes with the same key accept each other's cookies. */
  readonly key: Buffer;
  /** The role of callers that send no token. */
  readonly anonymous: 'reader' | undefined;
  /** Detects cross-site and DNS rebinding requests from browsers. */
  readonly judgeHost: HostCheck;
  readonly clock: Pick<Clock, 'now' | 'monotonic'>;
  /** Generates an unguessable string of up to 32 letters, digits, `-` and `_`. */
  readonly nonce: () => string;
}

export class TokenAccess implements Access {
  readonly required = true;
  readonly #options: TokenAccessOptions;
  readonly #sessions: Sessions;
  readonly #wrong: AuthThrottle;
  #table: TokenTable;

  constructor(options: TokenAccessOptions) {
    this.#options = options;
    this.#sessions = new Sessions(options);
    this.#wrong = new AuthThrottle(options.clock);
    this.#table = new TokenTable(options.credentials, options.key);
  }

  /** Replaces the set of accepted tokens. */
  replace(credentials: readonly Credential[]): void {
    this.#table = new TokenTable(credentials, this.#options.key);
  }

  admit(asking: AccessRequest, audience: Audience): Admission {
    if (audience.role === null) return ANYBODY;
    const identified = this.identify(asking);
    if (identified.kind === 'refused') return identified;
    const obstacle = checkAudience(identified.caller, audience);
    return obstacle === undefined ? identified : rejectAdmission(obstacle);
  }

  identify(asking: AccessRequest): Admission {
    const { authorization } = asking.headers;
    if (authorization === undefined) return this.#identifyByCookie(asking);
    const token = BEARER.exec(authorization)?.[1];
    return token === undefined
      ? rejectAdmission(NO_BEARER)
      : this.#identifyByToken(token, asking.address);
  }

  isCurrent({ mark, role, node }: Caller): boolean {
    const known = this.#table.findByMark(mark);
    return known === undefined ? mark === undefined : known.role === role && known.node === node;
  }

  signIn(token: string, { headers, address }: AccessRequest): SignInResult {
    const strange = this.#options.judgeHost(headers);
    if (strange !== undefined) return rejectAdmission(problem('forbidden', strange));
    const found = this.#identifyByToken(token, address);
    if (found.kind === 'refused') return found;
    const { node } = found.caller;
    if (node !== undefined) return rejectAdmission(beyondMachine(node, 'sign in to the dashboard'));
    const cookie = this.#sessions.begin(String(found.caller.mark), scopeOf(headers));
    return { kind: 'signed-in', caller: found.caller, cookie };
  }

  signOut({ headers }: AccessRequest): string {
    return this.#sessions.end(headers.cookie, scopeOf(headers));
  }

  /** Identifies a caller that sent no Authorization header, by its session cookie or as anonymous. */
  #identifyByCookie({ headers }: AccessRequest): Admission {
    const strange = this.#options.judgeHost(headers);
    if (strange !== undefined) return rejectAdmission(problem('forbidden', strange));
    return { kind: 'admitted', caller: this.#callerFromCookie(headers.cookie) };
  }

  #callerFromCookie(cookie: string | undefined): Caller {
    const known = this.#table.findByMark(this.#sessions.markIn(cookie));
    const { anonymous = null } = this.#options;
    return known === undefined ? { actor: null, role: anonymous } : callerOf(known);
  }

  #identifyByToken(token: string, address: string): Admission {
    const attempt = { address, mark: this.#table.markOf(token), length: token.length };
    const known = this.#table.find(token);
    const wait =
      known === undefined ? this.#wrong.onInvalid(attempt) : this.#wrong.onValid(attempt);
    if (wait > 0) return rejectAdmission(rateLimitProblem(wait));
    return known === undefined
      ? rejectAdmission(WRONG_TOKEN)
      : { kind: 'admitted', caller: callerOf(known) };
  }
}

const BEARER = /^Bearer +([\x21-\x7e]+) *$/i;
const NO_BEARER = problem('unauthenticated', 'the header must be "Authorization: Bearer TOKEN"');
const WRONG_TOKEN = problem(
  'unauthenticated',
  'this token is not accepted: look for a typing mistake, or ask an administrator for a new one',
);
const ANYBODY: Admission = { kind: 'admitted', caller: { actor: null, role: null } };

function callerOf({ actor, role, node, mark }: KnownCredential): Caller {
  return { actor, role, node, mark };
}

function rejectAdmission(found: Problem): Extract<Admission, { readonly kind: 'refused' }> {
  return { kind: 'refused', problem: found };
}

function rateLimitProblem(wait: number): Problem {
  const seconds = Math.ceil(wait / 1000);
  const detail = `too many wrong tokens came from this address; check yours, and try again in ${seconds} s`;
  return problem('rate-limited', detail, { retry_after_seconds: seconds });
}

/** A path without the characters that would end the attribute of a cookie. */
const PREFIX = /^\/[\x21-\x3a\x3c-\x7e]{0,255}$/;

/**
 * Browsers return Secure cookies only over HTTPS, to this node or to a proxy. Below a sub-path of a proxy, the cookie
 * must neither reach the other programs of that host nor replace the cookie of another cluster.
 */
function scopeOf({
  origin = '',
  'x-forwarded-prefix': prefix,
}: AccessRequest['headers']): CookieScope {
  const path = PREFIX.test(String(prefix)) ? String(prefix).replace(/\/?$/, '/') : '/';
  return { isSecure: origin.startsWith('https:'), path };
}

/** Returns a 401 or 403 problem unless the caller belongs to the audience of an endpoint. */
export function checkAudience(
  caller: Caller,
  { role, admitsMachines }: Audience,
): Problem | undefined {
  const isAdmittedMachine = caller.node !== undefined && admitsMachines === true;
  return role === null || isAdmittedMachine ? undefined : authorize(caller, role);
}

/** Returns a 401 or 403 problem if the caller lacks the role `needed`, and undefined otherwise. */
export function authorize(caller: Caller, needed: Role): Problem | undefined {
  if (permits(caller.role, needed)) return undefined;
  if (caller.node !== undefined)
    return beyondMachine(caller.node, `do what needs the role ${needed}`, {
      required_role: needed,
    });
  return caller.actor === null ? tokenNeeded(needed) : roleNeeded(caller, needed);
}

function tokenNeeded(needed: Role): Problem {
  const detail =
    `this request needs a token with the role ${needed}: send it as "Authorization: Bearer TOKEN"; ` +
    `an administrator makes one with "quorate token new --actor NAME --role ${needed}"`;
  return problem('unauthenticated', detail, { required_role: needed });
}

function roleNeeded({ actor, role }: Caller, needed: Role): Problem {
  const detail =
    `${actor} has the role ${role}, but this request needs the role ${needed}: use a token with that role, ` +
    `or change the role of ${actor} in the file that AUTH_TOKENS_FILE names`;
  return problem('forbidden', detail, { role, required_role: needed });
}
