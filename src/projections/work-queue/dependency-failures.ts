/**
 * Dependencies that will not be completed by themselves, and those that were completed and are gone.
 *
 * ```
 *  an item fails, is cancelled or purged ── somebody waits for it ─▶ UNMEETABLE ── duty settle_dependents ─▶ they run,
 *                                                                       │                                    or fail
 *                                                                       └─ retried, or added anew ─▶ forgotten
 *  a completed item is purged or trimmed ─▶ FINISHED: what names it as a dependency later need not wait
 * ```
 *
 * A duty tells the dependents, because there may be more of them than one entry should change. Both tables came with
 * rules version 2 and are empty before.
 */
import type { Moment, ReadonlyTables, WritableTables } from '../machine/projection.ts';
import type { TableDefinition } from '../tables/table.ts';
import { isEnded, WORK, type WorkRow } from './work-table.ts';

const SINCE = 2;
/** Completed items that are remembered after they are gone; the oldest are forgotten first. */
export const FINISHED_MAX = 100_000;
/** Items whose dependents one entry tells. */
const UNMEETABLE_MAX = 100;

interface UnmeetableRow {
  readonly work_id: string;
  readonly noted_index: number;
}

interface FinishedRow {
  readonly work_id: string;
  readonly gone_index: number;
}

/** At most one row for each item that others wait for. */
export const UNMEETABLE: TableDefinition<UnmeetableRow> = {
  name: 'unmeetable_work',
  key: (row) => row.work_id,
  columns: ['work_id', 'noted_index'],
  since: SINCE,
  indexes: { by_age: ['noted_index'] },
};

export const FINISHED: TableDefinition<FinishedRow> = {
  name: 'finished_work',
  key: (row) => row.work_id,
  columns: ['work_id', 'gone_index'],
  since: SINCE,
  indexes: { by_age: ['gone_index'] },
};

/** The ids of items whose dependents have to be told, oldest first. */
export function unmeetable(tables: ReadonlyTables): readonly string[] {
  const ids: string[] = [];
  for (const { work_id } of tables.of(UNMEETABLE).select('by_age', [])) {
    if (ids.length === UNMEETABLE_MAX) break;
    ids.push(work_id);
  }
  return ids;
}

/** Whether an item is completed, there or gone. */
export function isCompleted(tables: ReadonlyTables, work_id: string): boolean {
  const row = tables.of(WORK).get(work_id);
  return row === undefined ? tables.of(FINISHED).has(work_id) : row.status === 'completed';
}

/** An item ended without being completed, or is gone. */
export function noteUnmeetable(
  tables: WritableTables,
  work_id: string,
  { index, rules }: Moment,
): void {
  if (rules < SINCE || !isAwaited(tables, work_id)) return;
  tables.of(UNMEETABLE).put({ work_id, noted_index: index });
}

/** Whether any item waits for this one. */
export function isAwaited(tables: ReadonlyTables, work_id: string): boolean {
  return tables.of(WORK).index('by_dependency').first([work_id]) !== undefined;
}

/** An item was removed from the table of work. */
export function noteGone(tables: WritableTables, row: WorkRow, moment: Moment): void {
  if (moment.rules < SINCE) return;
  if (row.status === 'completed') noteFinished(tables, row.work_id, moment);
  else noteUnmeetable(tables, row.work_id, moment);
}

function noteFinished(tables: WritableTables, work_id: string, { index }: Moment): void {
  const finished = tables.of(FINISHED);
  finished.put({ work_id, gone_index: index });
  if (finished.size <= FINISHED_MAX) return;
  const oldest = finished.index('by_age').first([]);
  if (oldest !== undefined) finished.remove(oldest.at(-1) as string);
}

/** An item was added or revived: it can be completed again, and what it waits for may have failed already. */
export function noteWaiting(tables: WritableTables, row: WorkRow, moment: Moment): void {
  if (moment.rules < SINCE) return;
  tables.of(UNMEETABLE).remove(row.work_id);
  tables.of(FINISHED).remove(row.work_id);
  for (const dependency of row.waiting_on)
    if (!isUnderWay(tables, dependency)) noteUnmeetable(tables, dependency, moment);
}

function isUnderWay(tables: ReadonlyTables, work_id: string): boolean {
  const row = tables.of(WORK).get(work_id);
  return row !== undefined && !isEnded(row);
}
