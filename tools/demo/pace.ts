/**
 * Compresses the time of a trace. Arrivals are scaled linearly after long gaps are shortened. Run times range from seconds
 * to months, so they are scaled logarithmically.
 */
import type { Task } from './trace.ts';

/** A gap between arrivals is capped at this multiple of the mean gap. */
const PAUSE_MAX = 4;
/** The fraction of the demo during which tasks arrive. */
const ARRIVAL_PART = 0.8;
/** The run time of the longest task, as a fraction of the demo. */
const LONGEST_PART = 0.12;

export interface Paced {
  readonly task: Task;
  /** The arrival time, in ms after the start. */
  readonly at: number;
}

/** @param tasks in the order of their creation */
export function arrivals(tasks: readonly Task[], durationMs: number): readonly Paced[] {
  const pauses = tasks.map((task, at) => task.createdAt - (tasks[at - 1] ?? task).createdAt);
  const mean = pauses.reduce((sum, length) => sum + length, 0) / Math.max(1, pauses.length - 1);
  let elapsed = 0;
  const cut = tasks.map((task, at) => {
    elapsed += Math.min(pauses[at] ?? 0, PAUSE_MAX * mean);
    return { task, elapsed };
  });
  const scale = (durationMs * ARRIVAL_PART) / Math.max(1, elapsed);
  return cut.map(({ task, elapsed: at }) => ({ task, at: at * scale }));
}

/** Returns a function that gives the scaled run time of a task in ms. */
export function runningTimes(tasks: readonly Task[], durationMs: number): (task: Task) => number {
  const longest = Math.log1p(tasks.reduce((most, task) => Math.max(most, task.ran), 1));
  return (task) => durationMs * LONGEST_PART * (Math.log1p(task.ran) / longest);
}
