/**
 * The event loop of a simulation. Events run in virtual time, and all promise jobs of one event finish before the next
 * event starts, so a seed always gives the same run.
 *
 * ```
 *  event ─▶ its promises, and theirs, until none is left ─▶ next event
 * ```
 *
 * A `process.nextTick` callback that a promise job schedules runs once the microtask queue is empty, and starts the
 * next event. Simulated code must never wait for a real socket, file or timer.
 */
import { Scheduler } from '../raft-core/scheduler.ts';

/** The number of events between yields to the real event loop, which handles output and signals. */
const EVENTS_AT_ONCE = 5_000;

export class EventLoop {
  readonly scheduler = new Scheduler();
  /** The number of events that have run. */
  events = 0;

  get now(): number {
    return this.scheduler.now;
  }

  after(delay: number, run: () => void): void {
    this.scheduler.after(delay, run);
  }

  /** Runs until virtual time `end`, until nothing is left, or until `done`. */
  run(end: number, done: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const turn = (): void => {
        try {
          if (done() || !this.scheduler.step(end)) return resolve();
          this.events += 1;
        } catch (error) {
          return reject(error);
        }
        if (this.events % EVENTS_AT_ONCE === 0) setImmediate(turn);
        else queueMicrotask(() => process.nextTick(turn));
        return undefined;
      };
      process.nextTick(turn);
    });
  }
}
