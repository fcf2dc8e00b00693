/**
 * A clock that excludes the time during which this process was stalled. If a wake-up is late, the delay counts as one
 * tick. Deadlines therefore do not expire during a stall, and the messages that peers sent in the meantime are handled
 * first.
 *
 * ```
 *   host      ──10──20──30── stalled, wake-up due at 80 ──900──910──
 *   adjusted  ──10──20──30─────────────────────────────────90──100──
 * ```
 *
 * A stall is detected by a late wake-up, so a protocol core that waits for a deadline is also woken regularly before
 * it. Otherwise a stall that ends just before the deadline would not be detected.
 */

/** The adjusted time that passes during a stall, in milliseconds. */
const TICK = 10;

/** The longest sleep, in heartbeat intervals. Even a peer that skips every second heartbeat wakes the core sooner. */
const SLEEP_BEATS_MAX = 2.5;

/** Timing parameters, in milliseconds. */
export interface StallTiming {
  /** The delay of a wake-up beyond which the process is considered stalled. */
  readonly stall: number;
  /** The usual interval between two steps of the core. */
  readonly heartbeat: number;
}

export class StallAdjustedClock {
  readonly #stall: number;
  readonly #sleep: number;
  /** The host time of the last step. */
  #last: number;
  #skipped = 0;
  /** The host time at which the next wake-up is due. */
  #due = Number.POSITIVE_INFINITY;

  constructor({ stall, heartbeat }: StallTiming, now: number) {
    this.#stall = stall;
    this.#sleep = heartbeat * SLEEP_BEATS_MAX;
    this.#last = now;
  }

  /** Converts the current host time to adjusted time. */
  at(now: number): number {
    if (now - this.#due > this.#stall) this.#skip(Math.max(0, now - this.#due - TICK));
    this.#last = now;
    return now - this.#skipped;
  }

  /**
   * Returns the host time at which to check `deadline`, which is in adjusted time. Returns undefined for an infinite
   * deadline.
   */
  wakeAt(deadline: number): number | undefined {
    this.#due = Number.isFinite(deadline)
      ? Math.min(deadline + this.#skipped, this.#last + this.#sleep)
      : deadline;
    return Number.isFinite(deadline) ? this.#due : undefined;
  }

  /** Excludes `gap` from the adjusted time, which postpones every deadline by that amount. */
  #skip(gap: number): void {
    this.#skipped += gap;
    this.#due += gap;
  }
}
