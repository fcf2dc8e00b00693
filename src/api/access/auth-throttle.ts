/**
 * Throttles addresses that send invalid tokens. After ten failures, an address must wait before its next attempt. The
 * delay starts at 1 s and doubles with each failure, up to 60 s.
 *
 * Machines behind a proxy or NAT share one address, so a valid token is delayed only if it could be a lucky guess: it
 * is short, it is new at this address, and the address has tried many different short tokens. A client that repeats
 * an outdated token is not guessing.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import { LruMap } from '../../base/lru-map.ts';

const FREE = 10;
const WAIT_MS_MIN = 1_000;
const WAIT_MS_MAX = 60_000;
/** The failure count of an address is reset after this long without a failure. */
const FORGOTTEN_MS = 600_000;
const ADDRESSES_MAX = 10_000;
const PAIRS_MAX = 100_000;
/** Tokens of this length are too long to be guessed. Those of `quorate token new` are longer. */
const UNGUESSABLE_LENGTH = 32;

export interface Attempt {
  readonly address: string;
  /** Identifies the token without revealing it. */
  readonly mark: string;
  readonly length: number;
}

export class AuthThrottle {
  readonly #failures: Backoff;
  readonly #guesses: Backoff;
  readonly #accepted = new LruMap<true>(PAIRS_MAX);
  readonly #rejected = new LruMap<true>(PAIRS_MAX);

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#failures = new Backoff(clock);
    this.#guesses = new Backoff(clock);
  }

  /** Records an attempt with a valid token. Returns how long the client must wait, or 0 if it is admitted. */
  onValid(attempt: Attempt): Milliseconds {
    if (!isNewGuess(attempt, this.#accepted)) return 0;
    const wait = this.#guesses.delayOf(attempt.address);
    if (wait === 0) this.#accepted.set(pairOf(attempt), true);
    return wait;
  }

  /** Records an attempt with an invalid token. Returns how long the client must wait, or 0 if it need not. */
  onInvalid(attempt: Attempt): Milliseconds {
    const { address } = attempt;
    // A guesser gets the same response as for a valid token, or the response would reveal which guess is right.
    const guessWait = this.#guesses.delayOf(address);
    if (guessWait > 0) return guessWait;
    if (isNewGuess(attempt, this.#rejected)) {
      this.#rejected.set(pairOf(attempt), true);
      this.#guesses.fail(address);
    }
    const wait = this.#failures.delayOf(address);
    if (wait === 0) this.#failures.fail(address);
    return wait;
  }
}

function isNewGuess(attempt: Attempt, seen: LruMap<true>): boolean {
  return attempt.length < UNGUESSABLE_LENGTH && !seen.has(pairOf(attempt));
}

function pairOf({ address, mark }: Attempt): string {
  return `${address} ${mark}`;
}

interface Failures {
  readonly count: number;
  /** The time of the last failure, on the monotonic clock. */
  readonly last: Milliseconds;
}

const NONE: Failures = { count: 0, last: 0 };

/** Counts failures by address, and computes the delay that they cause. */
class Backoff {
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #failures = new LruMap<Failures>(ADDRESSES_MAX);

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock;
  }

  delayOf(address: string): Milliseconds {
    const { count, last } = this.#recent(address);
    if (count < FREE) return 0;
    const wait = Math.min(WAIT_MS_MAX, WAIT_MS_MIN * 2 ** (count - FREE));
    return Math.max(0, last + wait - this.#clock.monotonic());
  }

  fail(address: string): void {
    const { count } = this.#recent(address);
    this.#failures.set(address, { count: count + 1, last: this.#clock.monotonic() });
  }

  #recent(address: string): Failures {
    const known = this.#failures.get(address);
    const isRecent = known !== undefined && known.last + FORGOTTEN_MS > this.#clock.monotonic();
    return isRecent ? known : NONE;
  }
}
