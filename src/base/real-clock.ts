/** The `Clock` of a real node, based on the operating system's time and timers. */
import { performance } from 'node:perf_hooks';
import { setImmediate as turn } from 'node:timers/promises';
import type { Clock } from './time.ts';
import { TimerWheel } from './timer-wheel.ts';

/**
 * The longest delay that a Node timer supports, in milliseconds. A longer timer fires early, and its owner must set it
 * again.
 */
const DELAY_MAX = 2 ** 31 - 1;
/**
 * Added to each delay. Node rounds delays down to whole milliseconds, so a timer would fire early and have to be set
 * again.
 */
const LATE_MS = 1;

const system: Clock = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  after: (delay, task) => {
    const timer = setTimeout(task, Math.min(delay + LATE_MS, DELAY_MAX));
    return () => clearTimeout(timer);
  },
};

const wheel = new TimerWheel(system);

/** The real clock. All of its timers share a single Node timer. */
export const realClock: Clock = { ...system, after: (...timer) => wheel.after(...timer) };

/** Yields to the event loop. Long-running work calls this between slices. */
export async function yieldTurn(): Promise<void> {
  await turn();
}
