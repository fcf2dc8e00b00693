/**
 * Throttles addresses that send invalid tokens. After ten failures, an address must wait before its next attempt. The
 * delay starts at 1 s and doubles with each failure, up to 60 s.
 *
 * Tokens that the address has already used successfully are exempt. Machines behind a proxy or NAT share one address,
 * and one worker with an outdated token must not lock out the others.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import { LruMap } from '../../base/lru-map.ts';

const FREE = 10;
const WAIT_MS_MIN = 1_000;
const WAIT_MS_MAX = 60_000;
/** The failure count of an address is reset after this long without a failure. */
const FORGOTTEN_MS = 600_000;
const ADDRESSES_MAX = 10_000;
const ACCEPTED_MAX = 100_000;

interface Tries {
  readonly wrong: number;
  /** The time of the last failure, on the monotonic clock. */
  readonly last: Milliseconds;
}

export class AuthThrottle {
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #tries = new LruMap<Tries>(ADDRESSES_MAX);
  readonly #accepted = new LruMap<true>(ACCEPTED_MAX);

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock;
  }

  /** Returns how long the address must wait before this token is checked, or 0 if it can be checked immediately. */
  delayFor(address: string, mark: string): Milliseconds {
    const tries = this.#recentTries(address);
    if (tries.wrong < FREE || this.#accepted.has(pair(address, mark))) return 0;
    const wait = Math.min(WAIT_MS_MAX, WAIT_MS_MIN * 2 ** (tries.wrong - FREE));
    return Math.max(0, tries.last + wait - this.#clock.monotonic());
  }

  recordFailure(address: string): void {
    const { wrong } = this.#recentTries(address);
    this.#tries.set(address, { wrong: wrong + 1, last: this.#clock.monotonic() });
  }

  recordSuccess(address: string, mark: string): void {
    const accepted = pair(address, mark);
    if (!this.#accepted.has(accepted)) this.#accepted.set(accepted, true);
  }

  #recentTries(address: string): Tries {
    const tries = this.#tries.get(address);
    const isRecent = tries !== undefined && tries.last + FORGOTTEN_MS > this.#clock.monotonic();
    return isRecent ? tries : NONE;
  }
}

const NONE: Tries = { wrong: 0, last: 0 };

function pair(address: string, mark: string): string {
  return `${address} ${mark}`;
}
