/**
 * Sessions of browsers, which cannot send headers with a websocket: a token is traded for a cookie.
 *
 * ```
 *  quorate_session = mark . end . nonce . HMAC      mark: of the token; end: seconds since 1970
 * ```
 *
 * Nodes with one key understand each other's cookies, so a browser may be served by any of them, and by a node that was
 * started again. A cookie is worth nothing once its token is no longer listed. A node remembers the sessions that were
 * ended at it, up to a limit; at other nodes a stolen cookie is good until its end.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import type { Clock } from '../../base/time.ts';
import { Recent } from '../../base/lru-map.ts';

const COOKIE = 'quorate_session';
export const SESSION_SECONDS = 12 * 60 * 60;
const ENDED_MAX = 10_000;
const FORM = /^(?<mark>[\w-]{43})\.(?<end>\d{1,12})\.(?<nonce>[\w-]{1,32})\.(?<seal>[\w-]{43})$/;

interface SessionsOptions {
  readonly key: Buffer;
  readonly clock: Pick<Clock, 'now'>;
  /** Draws a text of up to 32 letters, digits, - and _ that nobody can guess. */
  readonly nonce: () => string;
}

export class Sessions {
  readonly #options: SessionsOptions;
  readonly #ended = new Recent<true>(ENDED_MAX);

  constructor(options: SessionsOptions) {
    this.#options = options;
  }

  /** @returns the header that gives a browser its cookie */
  begin(mark: string, isSecure: boolean): string {
    const end = Math.floor(this.#options.clock.now() / 1000) + SESSION_SECONDS;
    const text = `${mark}.${end}.${this.#options.nonce()}`;
    return cookie(`${text}.${this.#seal(text)}`, SESSION_SECONDS, isSecure);
  }

  /** @returns the mark of the token that a cookie stands for, while it does */
  markIn(header: string | undefined): string | undefined {
    const value = valueIn(header);
    const parts = FORM.exec(value)?.groups;
    return parts !== undefined && this.#isGood(value, parts) ? parts['mark'] : undefined;
  }

  /** @returns the header that takes the cookie away */
  end(header: string | undefined, isSecure: boolean): string {
    // Only what is valid, or anybody could fill the place for it.
    if (this.markIn(header) !== undefined) this.#ended.set(valueIn(header), true);
    return cookie('', 0, isSecure);
  }

  #isGood(value: string, parts: Readonly<Record<string, string>>): boolean {
    const seal = String(parts['seal']);
    const expected = this.#seal(value.slice(0, -seal.length - 1));
    if (!timingSafeEqual(Buffer.from(seal), Buffer.from(expected))) return false;
    return !this.#ended.has(value) && Number(parts['end']) * 1000 > this.#options.clock.now();
  }

  #seal(text: string): string {
    return createHmac('sha256', this.#options.key).update(`session ${text}`).digest('base64url');
  }
}

/** Empty where there is no such cookie. */
function valueIn(header = ''): string {
  const pairs = header.split(';').map((text) => text.trim());
  const own = pairs.find((text) => text.startsWith(`${COOKIE}=`));
  return own === undefined ? '' : own.slice(COOKIE.length + 1);
}

function cookie(value: string, seconds: number, isSecure: boolean): string {
  const secure = isSecure ? '; Secure' : '';
  return `${COOKIE}=${value}; Path=/; Max-Age=${seconds}; HttpOnly; SameSite=Strict${secure}`;
}
