/**
 * Keeps the result of a completed item after its row is trimmed or purged, for as long as an item that depends on it is
 * not completed. A stage may start long after the first of its dependencies has ended. The table is empty before rules
 * version 3.
 */
import type { Moment, ReadonlyTables, WritableTables } from '../../state-machine/projection.ts';
import { defineTable } from '../../tables/define-table.ts';
import { NEEDED } from './needed-results.ts';
import { JSON_OBJECT, WORK_ID } from './work-item.ts';
import { WORK, type WorkRow } from './work-table.ts';

const KEPT_RESULTS_SINCE = 3;
/** Beyond either limit, further results are removed with their items. */
export const KEPT_RESULTS_BYTES_MAX = 16 * 1024 * 1024;
const KEPT_RESULTS_MAX = 100_000;

export const KEPT_RESULTS = defineTable({
  name: 'kept_results',
  key: (row) => row.work_id,
  columns: { work_id: WORK_ID, result: JSON_OBJECT.describe('The result of the removed item.') },
  since: KEPT_RESULTS_SINCE,
  heavy: { columns: ['result'], isEnded: () => true },
});

/** Keeps the result of a removed item if it is needed. Only a completed item has one. */
export function keepResult(tables: WritableTables, row: WorkRow, { rules }: Moment): void {
  const { work_id, result } = row;
  if (rules >= KEPT_RESULTS_SINCE && result !== null && isWorthKeeping(tables, work_id))
    tables.of(KEPT_RESULTS).put({ work_id, result });
}

function isWorthKeeping(tables: ReadonlyTables, work_id: string): boolean {
  const { size, endedPayloadBytes } = tables.of(KEPT_RESULTS);
  const hasRoom = size < KEPT_RESULTS_MAX && endedPayloadBytes < KEPT_RESULTS_BYTES_MAX;
  return tables.of(WORK).own(NEEDED).has(work_id) && hasRoom;
}

/** Drops the results that nothing needs since this item was completed or removed. */
export function releaseResults(tables: WritableTables, { depends_on }: WorkRow): void {
  for (const work_id of depends_on)
    if (!tables.of(WORK).own(NEEDED).has(work_id)) tables.of(KEPT_RESULTS).remove(work_id);
}
