/** The times that an item keeps when it ends. */
import type { Moment } from '../../state-machine/projection.ts';
import type { WorkRow } from './work-row.ts';

const KEPT_TIMES_SINCE = 4;

/** Returns the start of the attempt. A worker loop starts its handler when it gets the item, and reports that later. */
export function startOf({ status, started_at, claimed_at }: WorkRow): number | null {
  return status === 'running' ? (started_at ?? claimed_at) : started_at;
}

/** Returns the start to store when an attempt ends, because the status then no longer shows that it ran. */
export function keptStartOf(row: WorkRow, { rules }: Moment): number | null {
  return rules < KEPT_TIMES_SINCE ? row.started_at : startOf(row);
}

/** Returns `not_before` after a failure. `next` is the earliest start of the next attempt, or null if there is none. */
export function notBeforeAfter(
  row: WorkRow,
  next: number | null,
  { rules }: Moment,
): number | null {
  return rules < KEPT_TIMES_SINCE ? next : (next ?? row.not_before);
}
