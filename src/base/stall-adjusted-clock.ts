/**
 * A clock that leaves out the time in which this process was stalled. If a wake-up is late, the delay counts as one tick. So
 * deadlines do not expire during a stall, and the messages that peers sent meanwhile are handled first.
 *
 * ```
 *   outside  ──10──20──30── stopped, to be woken at 80 ──900──910──
 *   lived    ──10──20──30──────────────────────────────90──100──
 * ```
 *
 * A stall is detected by a late wake-up. So a core that waits for a deadline is also woken regularly before it. Otherwise a
 * stall that ends just before the deadline would not be detected.
 */

/** What lateness counts for, in milliseconds. */
const TICK = 10;

/** Longest sleep, in heartbeats. A peer that leaves out every second one wakes the core before. */
const SLEEP_BEATS_MAX = 2.5;

/** In milliseconds. */
export interface Pace {
  /** A wake-up that is later than this shows that the process was stalled. */
  readonly stall: number;
  /** How often the core usually has something to do. */
  readonly heartbeat: number;
}

export class StallAdjustedClock {
  readonly #stall: number;
  readonly #sleep: number;
  /** When the last step was, by the host's clock. */
  #last: number;
  #skipped = 0;
  /** When, by the host's clock, a wake-up was due. */
  #due = Number.POSITIVE_INFINITY;

  constructor({ stall, heartbeat }: Pace, now: number) {
    this.#stall = stall;
    this.#sleep = heartbeat * SLEEP_BEATS_MAX;
    this.#last = now;
  }

  /** @returns lived time at a moment of the host's clock */
  at(now: number): number {
    if (now - this.#due > this.#stall) this.#skip(Math.max(0, now - this.#due - TICK));
    this.#last = now;
    return now - this.#skipped;
  }

  /** @returns when, by the host's clock, to look whether a deadline in lived time is reached; undefined: never */
  wakeAt(deadline: number): number | undefined {
    this.#due = Number.isFinite(deadline)
      ? Math.min(deadline + this.#skipped, this.#last + this.#sleep)
      : deadline;
    return Number.isFinite(deadline) ? this.#due : undefined;
  }

  /** Every deadline is so much later now. */
  #skip(gap: number): void {
    this.#skipped += gap;
    this.#due += gap;
  }
}
