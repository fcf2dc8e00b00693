/**
 * Measures how late the timer of a core fires. Late wake-ups delay a leader's heartbeats, which can cause an election.
 * The report shows an operator that the process gets too little CPU time.
 */
import type { Milliseconds } from '../../base/time.ts';

/** The delay from which a wake-up counts as late, because a heartbeat may have been missed. */
const LATE_MS: Milliseconds = 50;

export interface TickReport {
  readonly wakes: number;
  /** The number of wake-ups that were at least 50 ms late. */
  readonly late: number;
  readonly last_late_ms: Milliseconds;
  readonly max_late_ms: Milliseconds;
}

export class TickHealth {
  #wakes = 0;
  #late = 0;
  #last = 0;
  #most = 0;

  /** Records a wake-up that came `lateness` milliseconds after its tick. */
  recordWake(lateness: Milliseconds): void {
    this.#wakes += 1;
    if (lateness >= LATE_MS) this.#late += 1;
    this.#last = Math.max(0, lateness);
    this.#most = Math.max(this.#most, lateness);
  }

  report(): TickReport {
    return {
      wakes: this.#wakes,
      late: this.#late,
      last_late_ms: Math.round(this.#last),
      max_late_ms: Math.round(this.#most),
    };
  }
}
