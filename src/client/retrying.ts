/**
 * When to try again, and for how long.
 *
 * ```
 *  failed ─▶ an address is left in this round ─▶ at once
 *     └────▶ none is left ─▶ 50 ms, 100 ms, … 1 s, each cut by chance ─▶ the next round
 *     └────▶ time or attempts are used up ─▶ the caller is told
 * ```
 */
import type { Milliseconds } from '../base/time.ts';
import type { Environment } from './environment.ts';
import { QuorateError } from './errors.ts';

const PAUSE_MS_MIN: Milliseconds = 50;
const PAUSE_MS_MAX: Milliseconds = 1_000;
const ATTEMPTS_MAX = 200;
/** Nobody is made to wait longer between two attempts, whatever an answer asks for. */
const ASKED_MS_MAX: Milliseconds = 60_000;

/** Refusals after which nothing was decided: the same request may succeed at another node, or later. */
const PASSING: ReadonlySet<string> = new Set([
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

/** Refusals that ask for patience. A rule that refuses for the same reason has decided: then there is an index. */
const CROWDED: ReadonlySet<string> = new Set(['backpressure', 'rate-limited']);

export function isCrowded({ code, problem }: QuorateError): boolean {
  return CROWDED.has(code) && problem['index'] === undefined;
}

/** Whether the same request, with the same key, may still succeed. */
export function isPassing(error: QuorateError): boolean {
  return PASSING.has(error.code) || isCrowded(error);
}

export function isPassingError(error: unknown): error is QuorateError {
  return error instanceof QuorateError && isPassing(error);
}

/** Whether a worker waits after this error. Unlike other callers, it also waits out backpressure that a rule decided. */
export function isWorthWaiting(error: unknown): error is QuorateError {
  return error instanceof QuorateError && (PASSING.has(error.code) || CROWDED.has(error.code));
}

/** The pause that a refusal asks for; 0 where it asks for none. */
function askedPause(error: QuorateError): Milliseconds {
  const seconds = error.problem['retry_after_seconds'];
  const isAsked = isCrowded(error) && typeof seconds === 'number';
  return isAsked ? Math.min(seconds * 1000, ASKED_MS_MAX) : 0;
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

  /** Every address has failed as often as the others. */
  get isRoundOver(): boolean {
    return this.#failures % this.#addresses === 0;
  }

  get isUsedUp(): boolean {
    return this.#failures >= ATTEMPTS_MAX;
  }

  /** Counts a failure. @returns how long to wait before the next attempt */
  next(error: QuorateError): Milliseconds {
    this.#failures += 1;
    if (!this.isRoundOver) return askedPause(error);
    const round = this.#failures / this.#addresses;
    const pause = Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** (round - 1));
    return Math.max(askedPause(error), pause * (0.5 + this.#chance.random() / 2));
  }

  reset(): void {
    this.#failures = 0;
  }
}
