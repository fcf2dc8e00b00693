/**
 * Records the last claim on an item if that claim expired, so that its holder can still complete the item late. The
 * record is removed when the item is claimed again, completed, cancelled or removed.
 */
import type { Moment, ReadonlyTables, WritableTables } from '../../state-machine/projection.ts';
import { defineTable, type RowOf } from '../../tables/define-table.ts';
import { keptStartOf } from '../items/item-times.ts';
import type { WorkRow } from '../items/work-table.ts';
import { WORK_COLUMNS } from '../items/work-row.ts';

export const LATE_COMPLETION_SINCE = 3;

/** Has at most one row per item. */
export const LAPSED_CLAIMS = defineTable({
  name: 'lapsed_claims',
  key: (row) => row.work_id,
  columns: {
    work_id: WORK_COLUMNS.work_id,
    claimed_by: WORK_COLUMNS.claimed_by,
    token: WORK_COLUMNS.token,
    claimed_at: WORK_COLUMNS.claimed_at,
    started_at: WORK_COLUMNS.started_at,
  },
  since: LATE_COMPLETION_SINCE,
});
export type LapsedClaim = RowOf<typeof LAPSED_CLAIMS>;

/** Records the claim of a held item that is about to expire, unless the expiry cancels the item. */
export function recordLapse(tables: WritableTables, row: WorkRow, moment: Moment): void {
  if (moment.rules < LATE_COMPLETION_SINCE || row.directive === 'cancel') return;
  const { work_id, claimed_by, token, claimed_at } = row;
  const started_at = keptStartOf(row, moment);
  tables.of(LAPSED_CLAIMS).put({ work_id, claimed_by, token, claimed_at, started_at });
}

export function forgetLapse(tables: WritableTables, work_id: string): void {
  const lapsed = tables.of(LAPSED_CLAIMS);
  if (lapsed.has(work_id)) lapsed.remove(work_id);
}

export function lapsedClaimOf(tables: ReadonlyTables, work_id: string): LapsedClaim | undefined {
  return tables.of(LAPSED_CLAIMS).get(work_id);
}
