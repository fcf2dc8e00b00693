/**
 * Log time is the clock with which a leader timestamps its entries. Every deadline in the log is compared with it.
 *
 * ```
 *  wall clock   ──────────┐ set back an hour          deadlines in log time neither
 *                         └──────────────────         expire nor freeze
 *  log time     ──────────────────────────────        0.9 to 1.1 times the rate of the monotonic clock
 * ```
 *
 * In each term, log time starts at the wall clock or at the last timestamp, whichever is later. It then advances with
 * the monotonic clock, and slews toward the wall clock by at most `SLEW` times the elapsed time. Timestamps never
 * decrease. The wall clock of a cluster combines the clocks of its nodes (`membership/peer-clocks.ts`).
 */
import type { Clock, Milliseconds } from '../base/time.ts';
import { SLEW } from '../projections/state-machine/real-time.ts';

export class LogTime {
  readonly #clock: Clock;
  #at: Milliseconds;
  #read: Milliseconds;
  /** The last timestamp in the log. */
  #stamped: Milliseconds = 0;
  /** The last term in which this node timestamped an entry. */
  #term = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#at = clock.now();
    this.#read = clock.monotonic();
  }

  /** Advances log time to a timestamp that is already in the log, if that timestamp is later. */
  resume(stamp: Milliseconds): void {
    // Account for the elapsed time first, so that it is not added to the timestamp later.
    this.now();
    this.#at = Math.max(this.#at, stamp);
    this.#stamped = Math.max(this.#stamped, stamp);
  }

  /**
   * Returns the timestamp for an entry that this node appends. The first call in a term restarts from the current wall
   * clock, and discards the log time that this node tracked as a follower.
   */
  stamp(term: number): Milliseconds {
    if (term !== this.#term) this.#begin(term);
    this.#stamped = this.now();
    return this.#stamped;
  }

  #begin(term: number): void {
    this.#term = term;
    this.#read = this.#clock.monotonic();
    this.#at = Math.max(this.#stamped, this.#clock.now());
  }

  /** The wall clock that log time slews toward. */
  get wall(): Milliseconds {
    return this.#clock.now();
  }

  /** Returns the log time in integer milliseconds since the epoch. */
  now(): Milliseconds {
    const monotonic = this.#clock.monotonic();
    const elapsed = monotonic - this.#read;
    this.#read = monotonic;
    const away = this.#clock.now() - (this.#at + elapsed);
    const slew = Math.min(Math.abs(away), elapsed * SLEW);
    this.#at += elapsed + Math.sign(away) * slew;
    return Math.floor(this.#at);
  }
}
