/**
 * Much work in slices, shared by all who have some: whoever leads has to be heard, however much is asked of it.
 *
 * ```
 *  turn: 5 ms of work │ everything else │ turn: the next 5 ms │ …
 * ```
 */
import type { Clock, Milliseconds } from '../../base/time.ts';

/** A leader is missed after some hundred milliseconds. */
const SLICE_MS: Milliseconds = 5;

export class Slices {
  readonly #clock: Clock;
  #endsAt: Milliseconds | undefined;
  #waiting: (() => void)[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether this turn has had its share. */
  get isOver(): boolean {
    const now = this.#clock.monotonic();
    this.#endsAt ??= this.#begin(now);
    return now >= this.#endsAt;
  }

  /** Goes on with a task in the next turn. */
  next(task: () => void): void {
    this.#waiting.push(task);
  }

  #begin(now: Milliseconds): Milliseconds {
    setImmediate(() => this.#end());
    return now + SLICE_MS;
  }

  #end(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#endsAt = undefined;
    for (const task of waiting) task();
  }
}
