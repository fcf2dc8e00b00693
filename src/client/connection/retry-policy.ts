/**
 * The retry policy: which errors are transient, and how long to back off.
 *
 * ```
 *  failed ─▶ an address is left in this round ─▶ retry immediately
 *     ├────▶ no address is left ─▶ 50 ms, 100 ms, … 1 s, with jitter ─▶ next round
 *     └────▶ timeout or attempt limit reached ─▶ the caller gets the error
 * ```
 */
import type { Milliseconds } from '../../base/time.ts';
import type { Environment } from './environment.ts';
import { QuorateError } from './errors.ts';

const PAUSE_MS_MIN: Milliseconds = 50;
const PAUSE_MS_MAX: Milliseconds = 1_000;
const ATTEMPTS_MAX = 200;
/** The upper bound on a retry delay that a response requests. */
const RETRY_AFTER_MS_MAX: Milliseconds = 60_000;

/** Transient error codes. The same request may succeed later or on another node. */
const TRANSIENT_CODES: ReadonlySet<string> = new Set([
  'unreachable',
  'not-leader',
  'no-leader',
  'behind',
  'recovering',
  'shutting-down',
  'commit-unknown',
  'idempotency-in-flight',
  'unknown-group',
  'internal',
]);

/**
 * Overload error codes. They are transient unless the error has an `index`, which means that a rule rejected the
 * command and the rejection is in the log.
 */
const OVERLOAD_CODES: ReadonlySet<string> = new Set(['backpressure', 'rate-limited']);

export function isOverloaded({ code, problem }: QuorateError): boolean {
  return OVERLOAD_CODES.has(code) && problem['index'] === undefined;
}

/** Reports whether the same request, with the same key, may still succeed. */
export function isTransient(error: QuorateError): boolean {
  return TRANSIENT_CODES.has(error.code) || isOverloaded(error);
}

export function isTransientError(error: unknown): error is QuorateError {
  return error instanceof QuorateError && isTransient(error);
}

/**
 * Reports whether a worker retries after this error. Unlike other callers, a worker also retries after backpressure
 * from a rule.
 */
export function shouldWorkerRetry(error: unknown): error is QuorateError {
  return (
    error instanceof QuorateError &&
    (TRANSIENT_CODES.has(error.code) || OVERLOAD_CODES.has(error.code))
  );
}

/** Returns the retry delay that an error requests, or 0 if it requests none. */
function retryAfterOf(error: QuorateError): Milliseconds {
  const seconds = error.problem['retry_after_seconds'];
  const isAsked = isOverloaded(error) && typeof seconds === 'number';
  return isAsked ? Math.min(seconds * 1000, RETRY_AFTER_MS_MAX) : 0;
}

type Chance = Pick<Environment, 'random'>;

export class Backoff {
  readonly #chance: Chance;
  readonly #addresses: number;
  #failures = 0;

  constructor(chance: Chance, addresses: number) {
    this.#chance = chance;
    this.#addresses = addresses;
  }

  /** Reports whether every address has failed in the current round. */
  get isRoundOver(): boolean {
    return this.#failures % this.#addresses === 0;
  }

  get isExhausted(): boolean {
    return this.#failures >= ATTEMPTS_MAX;
  }

  /** Records a failure and returns the delay before the next attempt. */
  next(error: QuorateError): Milliseconds {
    this.#failures += 1;
    if (!this.isRoundOver) return retryAfterOf(error);
    const round = this.#failures / this.#addresses;
    const pause = Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** (round - 1));
    return Math.max(retryAfterOf(error), pause * (0.5 + this.#chance.random() / 2));
  }

  reset(): void {
    this.#failures = 0;
  }
}
