/**
 * Decides who a request comes from, and whether that is enough for what it asks.
 *
 * ```
 *  Authorization: Bearer TOKEN ─▶ listed? ─┐
 *  Cookie: quorate_session=… ────▶ valid? ─┼─▶ caller ─▶ role enough? ─▶ admitted, or 403
 *  neither ──────────────▶ HTTP_ANONYMOUS ─┘      └─ none ─▶ 401
 * ```
 *
 * A node without tokens admits everybody, and listens on loopback only.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { Clock } from '../../base/time.ts';
import type { Role } from '../../projections/machine/projection.ts';
import { problem, type Problem } from '../wire/problem.ts';
import { fromThisMachine, type JudgeHost } from './host.ts';
import { type Caller, LOCAL_CALLER, permits } from './roles.ts';
import { Sessions } from './sessions.ts';
import { type Credential, type Known, TokenTable } from './tokens.ts';
import { WrongTokens } from './wrong-tokens.ts';

/** What is looked at of a request. */
export interface Asking {
  readonly headers: Pick<IncomingHttpHeaders, 'host' | 'origin' | 'authorization' | 'cookie'>;
  /** The address it comes from. */
  readonly address: string;
}

export type Admission =
  | { readonly kind: 'admitted'; readonly caller: Caller }
  | { readonly kind: 'refused'; readonly problem: Problem };

export interface Access {
  /** Whether tokens are asked for. */
  readonly required: boolean;
  /** Admits whoever may do what takes the role `needed`; null: it is open to everybody. */
  admit(asking: Asking, needed: Role | null): Admission;
  /** Says who asks. Refuses wrong tokens, and pages of other sites. */
  identify(asking: Asking): Admission;
  /** Whether the token of a caller is still listed, with the same role. */
  isCurrent(caller: Caller): boolean;
  /** Trades a token for the header that sets a cookie; there is none where no token is asked for. */
  signIn(token: string, asking: Asking): SignedIn;
  /** @returns the header that removes the cookie */
  signOut(asking: Asking): string | undefined;
}

export type SignedIn =
  | { readonly kind: 'signed-in'; readonly caller: Caller; readonly cookie?: string }
  | Extract<Admission, { readonly kind: 'refused' }>;

/** Of a node without tokens: whatever is meant for this machine may do everything. */
export const LOCAL_ACCESS: Access = {
  required: false,
  admit: (asking) => LOCAL_ACCESS.identify(asking),
  identify: ({ headers }) => {
    const strange = fromThisMachine(headers);
    return strange === undefined
      ? { kind: 'admitted', caller: LOCAL_CALLER }
      : refused(problem('forbidden', strange));
  },
  isCurrent: () => true,
  signIn: () => ({ kind: 'signed-in', caller: LOCAL_CALLER }),
  signOut: () => undefined,
};

export interface TokenAccessOptions {
  readonly credentials: readonly Credential[];
  /** Nodes with the same key accept each other's cookies. */
  readonly key: Buffer;
  /** What callers without a token may do. */
  readonly anonymous: 'reader' | undefined;
  /** Tells requests that browsers were tricked into. */
  readonly judgeHost: JudgeHost;
  readonly clock: Pick<Clock, 'now' | 'monotonic'>;
  /** Draws a text of up to 32 letters, digits, - and _ that nobody can guess. */
  readonly nonce: () => string;
}

export class TokenAccess implements Access {
  readonly required = true;
  readonly #options: TokenAccessOptions;
  readonly #sessions: Sessions;
  readonly #wrong: WrongTokens;
  #table: TokenTable;

  constructor(options: TokenAccessOptions) {
    this.#options = options;
    this.#sessions = new Sessions(options);
    this.#wrong = new WrongTokens(options.clock);
    this.#table = new TokenTable(options.credentials, options.key);
  }

  /** From now on only these are accepted. */
  replace(credentials: readonly Credential[]): void {
    this.#table = new TokenTable(credentials, this.#options.key);
  }

  admit(asking: Asking, needed: Role | null): Admission {
    if (needed === null) return ANYBODY;
    const identified = this.identify(asking);
    if (identified.kind === 'refused') return identified;
    const obstacle = authorize(identified.caller, needed);
    return obstacle === undefined ? identified : refused(obstacle);
  }

  identify(asking: Asking): Admission {
    const { authorization } = asking.headers;
    if (authorization === undefined) return this.#browser(asking);
    const token = BEARER.exec(authorization)?.[1];
    return token === undefined ? refused(NO_BEARER) : this.#holder(token, asking.address);
  }

  isCurrent({ mark, role }: Caller): boolean {
    return mark === undefined || this.#table.marked(mark)?.role === role;
  }

  signIn(token: string, { headers, address }: Asking): SignedIn {
    const strange = this.#options.judgeHost(headers);
    if (strange !== undefined) return refused(problem('forbidden', strange));
    const found = this.#holder(token, address);
    if (found.kind === 'refused') return found;
    const cookie = this.#sessions.begin(String(found.caller.mark), isSecure(headers));
    return { kind: 'signed-in', caller: found.caller, cookie };
  }

  signOut({ headers }: Asking): string {
    return this.#sessions.end(headers.cookie, isSecure(headers));
  }

  /** A caller without the header: a browser with its cookie, or anybody. */
  #browser({ headers }: Asking): Admission {
    const strange = this.#options.judgeHost(headers);
    if (strange !== undefined) return refused(problem('forbidden', strange));
    return { kind: 'admitted', caller: this.#signedIn(headers.cookie) };
  }

  #signedIn(cookie: string | undefined): Caller {
    const known = this.#table.marked(this.#sessions.markIn(cookie));
    const { anonymous = null } = this.#options;
    return known === undefined ? { actor: null, role: anonymous } : callerOf(known);
  }

  #holder(token: string, address: string): Admission {
    const wait = this.#wrong.waitOf(address, this.#table.markOf(token));
    if (wait > 0) return refused(slowedDown(wait));
    const known = this.#table.find(token);
    if (known === undefined) {
      this.#wrong.wrong(address);
      return refused(WRONG_TOKEN);
    }
    this.#wrong.right(address, known.mark);
    return { kind: 'admitted', caller: callerOf(known) };
  }
}

const BEARER = /^Bearer +([\x21-\x7e]+) *$/i;
const NO_BEARER = problem('unauthenticated', 'the header must be "Authorization: Bearer TOKEN"');
const WRONG_TOKEN = problem(
  'unauthenticated',
  'this token is not accepted: look for a typing mistake, or ask an administrator for a new one',
);
const ANYBODY: Admission = { kind: 'admitted', caller: { actor: null, role: null } };

function callerOf({ actor, role, mark }: Known): Caller {
  return { actor, role, mark };
}

function refused(found: Problem): Extract<Admission, { readonly kind: 'refused' }> {
  return { kind: 'refused', problem: found };
}

function slowedDown(wait: number): Problem {
  const seconds = Math.ceil(wait / 1000);
  const detail = `too many wrong tokens came from this address; try again in ${seconds} s`;
  return problem('rate-limited', detail, { retry_after_seconds: seconds });
}

/** A browser sends back a cookie that is marked so only where the connection is encrypted, by this node or a proxy. */
function isSecure({ origin = '' }: Asking['headers']): boolean {
  return origin.startsWith('https:');
}

/** Says what is missing where a caller may not do what takes `needed`. */
export function authorize(caller: Caller, needed: Role): Problem | undefined {
  if (permits(caller.role, needed)) return undefined;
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
