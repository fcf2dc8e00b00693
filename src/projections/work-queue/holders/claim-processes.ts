/**
 * Records which process of a machine holds an item. Several worker processes can share a node id. If one of them dies
 * or restarts, only its own claims end.
 *
 * A claim names its process only if that process sends reports. Other claims end when their lease expires or their
 * machine is gone.
 */
import { COUNT, TOKEN } from '../../state-machine/fields.ts';
import type { Moment, ReadonlyTables, WritableTables } from '../../state-machine/projection.ts';
import { defineTable, type RowOf } from '../../tables/define-table.ts';
import { WORK_ID } from '../items/work-item.ts';
import { CLAIM_FIELDS } from '../items/work-row.ts';

export const CLAIM_PROCESSES_SINCE = 2;

/** Has at most one row per held item. */
export const CLAIM_PROCESSES = defineTable({
  name: 'claim_processes',
  key: (row) => row.work_id,
  columns: {
    work_id: WORK_ID,
    node_id: CLAIM_FIELDS.node_id,
    process: COUNT.describe(
      'The process that claims, by the number in its heartbeats: when it dies and its node lives on, the claim ends.',
    ),
    token: TOKEN,
  },
  since: CLAIM_PROCESSES_SINCE,
});
export type ClaimProcessRow = RowOf<typeof CLAIM_PROCESSES>;

/** Records the process named by this entry's claim command, if any. */
export function recordProcess(
  tables: WritableTables,
  claim: Omit<ClaimProcessRow, 'process'>,
  { data, rules }: Moment,
): void {
  const { process } = data as Partial<ClaimProcessRow>;
  if (rules >= CLAIM_PROCESSES_SINCE && process !== undefined)
    tables.of(CLAIM_PROCESSES).put({ ...claim, process });
}

/** Removes the process record of an item whose claim has ended. */
export function forgetProcess(tables: WritableTables, work_id: string): void {
  const processes = tables.of(CLAIM_PROCESSES);
  if (processes.has(work_id)) processes.remove(work_id);
}

/** Returns the process that holds the item, or undefined if the claim named none. */
export function processOf(tables: ReadonlyTables, work_id: string): number | undefined {
  return tables.of(CLAIM_PROCESSES).get(work_id)?.process;
}
