/**
 * Browser sessions. A browser cannot set headers on a websocket, so it exchanges its token for a cookie.
 *
 * ```
 *  quorate_session = mark . end . nonce . HMAC      mark: identifies the token; end: expiry in seconds since 1970
 * ```
 *
 * Nodes that share a key accept each other's cookies, so a session works on any node and survives a restart. A cookie
 * becomes invalid when its token is no longer listed. Each node keeps a bounded set of the sessions that were signed
 * out on it. On other nodes, a stolen cookie stays valid until it expires.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import type { Clock } from '../../base/time.ts';
import { LruMap } from '../../base/lru-map.ts';

const COOKIE = 'quorate_session';
export const SESSION_SECONDS = 12 * 60 * 60;
const ENDED_MAX = 10_000;
const FORM = /^(?<mark>[\w-]{43})\.(?<end>\d{1,12})\.(?<nonce>[\w-]{1,32})\.(?<seal>[\w-]{43})$/;

interface SessionsOptions {
  readonly key: Buffer;
  readonly clock: Pick<Clock, 'now'>;
  /** Generates an unguessable string of up to 32 letters, digits, `-` and `_`. */
  readonly nonce: () => string;
}

/** Where the browser sends a cookie. */
export interface CookieScope {
  readonly isSecure: boolean;
  readonly path: string;
}

export class Sessions {
  readonly #options: SessionsOptions;
  readonly #ended = new LruMap<true>(ENDED_MAX);

  constructor(options: SessionsOptions) {
    this.#options = options;
  }

  /** Starts a session and returns its Set-Cookie header. */
  begin(mark: string, scope: CookieScope): string {
    const end = Math.floor(this.#options.clock.now() / 1000) + SESSION_SECONDS;
    const text = `${mark}.${end}.${this.#options.nonce()}`;
    return cookie(`${text}.${this.#sign(text)}`, SESSION_SECONDS, scope);
  }

  /** Returns the token mark from a Cookie header, or undefined if the header has no valid session. */
  markIn(header: string | undefined): string | undefined {
    const value = valueIn(header);
    const parts = FORM.exec(value)?.groups;
    return parts !== undefined && this.#isValid(value, parts) ? parts['mark'] : undefined;
  }

  /** Ends a session and returns the Set-Cookie header that clears the cookie. */
  end(header: string | undefined, scope: CookieScope): string {
    // Record only valid cookies. Otherwise any client could flood the set and evict real entries.
    if (this.markIn(header) !== undefined) this.#ended.set(valueIn(header), true);
    return cookie('', 0, scope);
  }

  #isValid(value: string, parts: Readonly<Record<string, string>>): boolean {
    const seal = String(parts['seal']);
    const expected = this.#sign(value.slice(0, -seal.length - 1));
    if (!timingSafeEqual(Buffer.from(seal), Buffer.from(expected))) return false;
    return !this.#ended.has(value) && Number(parts['end']) * 1000 > this.#options.clock.now();
  }

  #sign(text: string): string {
    return createHmac('sha256', this.#options.key).update(`session ${text}`).digest('base64url');
  }
}

/** Returns the value of the session cookie, or an empty string if the cookie is absent. */
function valueIn(header = ''): string {
  const pairs = header.split(';').map((text) => text.trim());
  const own = pairs.find((text) => text.startsWith(`${COOKIE}=`));
  return own === undefined ? '' : own.slice(COOKIE.length + 1);
}

function cookie(value: string, seconds: number, { isSecure, path }: CookieScope): string {
  const secure = isSecure ? '; Secure' : '';
  return `${COOKIE}=${value}; Path=${path}; Max-Age=${seconds}; HttpOnly; SameSite=Strict${secure}`;
}
