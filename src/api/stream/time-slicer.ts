/**
 * Splits long-running work into time slices that all connections share, so that a leader can send heartbeats under any
 * load.
 *
 * ```
 *  turn: 5 ms of work │ everything else │ turn: the next 5 ms │ …
 * ```
 */
import type { Clock, Milliseconds } from '../../base/time.ts';

/** The length of a slice. It must be far below the election timeout of a few hundred milliseconds. */
const SLICE_MS: Milliseconds = 5;

export class TimeSlicer {
  readonly #clock: Clock;
  readonly #length: Milliseconds;
  #endsAt: Milliseconds | undefined;
  #waiting: (() => void)[] = [];

  constructor(clock: Clock, length = SLICE_MS) {
    this.#clock = clock;
    this.#length = length;
  }

  /** Whether the slice of this event-loop turn is used up. The first read starts the slice. */
  get isOver(): boolean {
    const now = this.#clock.monotonic();
    this.#endsAt ??= this.#begin(now);
    return now >= this.#endsAt;
  }

  /** Schedules a task for the next slice. */
  next(task: () => void): void {
    this.#waiting.push(task);
  }

  #begin(now: Milliseconds): Milliseconds {
    setImmediate(() => this.#end());
    return now + this.#length;
  }

  #end(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#endsAt = undefined;
    for (const task of waiting) task();
  }
}
