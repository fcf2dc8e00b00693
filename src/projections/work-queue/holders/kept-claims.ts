/**
 * Records the claims that were made with `keep_lease`. Such a claim lasts as long as its lease, even if its machine is
 * declared dead, because a silent machine may still be working. It ends early only if the machine reports that it left,
 * or if the machine is alive and the claiming process is gone.
 */
import type { Moment, ReadonlyTables, WritableTables } from '../../state-machine/projection.ts';
import { defineTable } from '../../tables/define-table.ts';
import { WORK_ID } from '../items/work-item.ts';

export const KEPT_CLAIMS_SINCE = 3;

/** Has at most one row per held item. */
export const KEPT_CLAIMS = defineTable({
  name: 'kept_claims',
  key: (row) => row.work_id,
  columns: { work_id: WORK_ID },
  since: KEPT_CLAIMS_SINCE,
});

/** Records the claim on an item if this entry's command asks to keep the lease. */
export function recordKept(tables: WritableTables, work_id: string, { data, rules }: Moment): void {
  const { keep_lease } = data as { readonly keep_lease?: boolean };
  if (keep_lease === true && rules >= KEPT_CLAIMS_SINCE) tables.of(KEPT_CLAIMS).put({ work_id });
}

/** Removes the record of a claim that has ended. */
export function forgetKept(tables: WritableTables, work_id: string): void {
  if (isKept(tables, work_id)) tables.of(KEPT_CLAIMS).remove(work_id);
}

export function isKept(tables: ReadonlyTables, work_id: string): boolean {
  return tables.of(KEPT_CLAIMS).has(work_id);
}
