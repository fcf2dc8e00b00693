/**
 * The clock interface. Code receives a clock as an argument and never reads global time.
 *
 * A node uses the real clock (`real-clock.ts`), while tests and the simulator supply their own. Rules have no clock and
 * use the `at` timestamp of the entry.
 */

export type Milliseconds = number;

export interface Clock {
  /** Wall clock, milliseconds since the Unix epoch. May jump. */
  now(): Milliseconds;
  /** Monotonic clock with an arbitrary origin. Never jumps; use it for durations. */
  monotonic(): Milliseconds;
  /**
   * Runs `task` once after `delay`. Returns a function that cancels the timer and has no effect once the task has run.
   * The delay counts from now by default. To target an exact time, pass the earlier reading of `monotonic` from which
   * the delay was computed as `since`.
   */
  after(delay: Milliseconds, task: () => void, since?: Milliseconds): () => void;
}
