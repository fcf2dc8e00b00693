/**
 * Tracks dependencies that cannot complete without a retry, and completed items that have been removed.
 *
 * ```
 *  an item fails, is cancelled or purged ── it has dependents ─▶ UNMEETABLE ── duty settle_dependents ─▶ dependents
 *                                                                    │                                   run or fail
 *                                                                    └─ retried or added again ─▶ row removed
 *  a completed item is purged or trimmed ─▶ FINISHED: later items that depend on it do not wait
 * ```
 *
 * A duty updates the dependents, because there may be more of them than one entry should change. Both tables are empty
 * before rules version 2.
 */
import { INDEX } from '../../state-machine/fields.ts';
import type { Moment, ReadonlyTables, WritableTables } from '../../state-machine/projection.ts';
import { defineTable } from '../../tables/define-table.ts';
import { isEnded, WORK, type WorkRow } from './work-table.ts';
import { DEPENDENCY_FAILURES_SINCE, WORK_ID } from './work-item.ts';

/** The maximum number of removed, completed items whose ids are kept. The oldest ids are evicted first. */
export const FINISHED_MAX = 100_000;
/** The maximum number of failed dependencies that one entry processes. */
const UNMEETABLE_MAX = 100;

/** Failed dependencies whose dependents are not settled yet. Has at most one row per awaited item. */
export const UNMEETABLE = defineTable({
  name: 'unmeetable_work',
  key: (row) => row.work_id,
  columns: { work_id: WORK_ID, noted_index: INDEX.describe('The entry that wrote this row.') },
  since: DEPENDENCY_FAILURES_SINCE,
  indexes: { by_age: ['noted_index'] },
});

export const FINISHED = defineTable({
  name: 'finished_work',
  key: (row) => row.work_id,
  columns: { work_id: WORK_ID, gone_index: INDEX.describe('The entry that removed the item.') },
  since: DEPENDENCY_FAILURES_SINCE,
  indexes: { by_age: ['gone_index'] },
});

/** Returns the ids of the items whose dependents must be settled, oldest first. */
export function listUnmeetable(tables: ReadonlyTables): readonly string[] {
  const ids: string[] = [];
  for (const { work_id } of tables.of(UNMEETABLE).select('by_age', [])) {
    if (ids.length === UNMEETABLE_MAX) break;
    ids.push(work_id);
  }
  return ids;
}

/** Reports whether an item was completed, even if its row has since been removed. */
export function isCompleted(tables: ReadonlyTables, work_id: string): boolean {
  const row = tables.of(WORK).get(work_id);
  return row === undefined ? tables.of(FINISHED).has(work_id) : row.status === 'completed';
}

/** Queues the dependents of an item for settlement, after the item ended or was removed without completing. */
export function recordUnmeetable(
  tables: WritableTables,
  work_id: string,
  { index, rules }: Moment,
): void {
  if (rules < DEPENDENCY_FAILURES_SINCE || !isAwaited(tables, work_id)) return;
  tables.of(UNMEETABLE).put({ work_id, noted_index: index });
}

/** Returns the error of an item that failed because its dependency was not completed. */
export function dependencyError(dependency: string): string {
  return `it depends on ${dependency}, which was not completed`;
}

/** Reports whether any item waits for `work_id`. */
export function isAwaited(tables: ReadonlyTables, work_id: string): boolean {
  return tables.of(WORK).index('by_dependency').first([work_id]) !== undefined;
}

/** Updates the dependency tables after an item was removed from the work table. */
export function recordRemoval(tables: WritableTables, row: WorkRow, moment: Moment): void {
  if (moment.rules < DEPENDENCY_FAILURES_SINCE) return;
  if (row.status === 'completed') recordFinished(tables, row.work_id, moment);
  else recordUnmeetable(tables, row.work_id, moment);
}

function recordFinished(tables: WritableTables, work_id: string, { index }: Moment): void {
  const finished = tables.of(FINISHED);
  finished.put({ work_id, gone_index: index });
  if (finished.size <= FINISHED_MAX) return;
  const oldest = finished.index('by_age').first([]);
  if (oldest !== undefined) finished.remove(oldest.at(-1) as string);
}

/**
 * Updates the dependency tables after an item was added or retried. Clears the item's earlier outcome, and queues any
 * of its dependencies that have already failed.
 */
export function recordWaiting(tables: WritableTables, row: WorkRow, moment: Moment): void {
  if (moment.rules < DEPENDENCY_FAILURES_SINCE) return;
  tables.of(UNMEETABLE).remove(row.work_id);
  tables.of(FINISHED).remove(row.work_id);
  for (const dependency of row.waiting_on)
    if (!isUnderWay(tables, dependency)) recordUnmeetable(tables, dependency, moment);
}

function isUnderWay(tables: ReadonlyTables, work_id: string): boolean {
  const row = tables.of(WORK).get(work_id);
  return row !== undefined && !isEnded(row);
}
