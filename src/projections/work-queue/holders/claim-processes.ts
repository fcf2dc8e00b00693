/**
 * Records which process of a machine holds an item. Several worker processes can share a node id. If one of them dies
 * or restarts, only its own claims end.
 *
 * A claim names its process only if that process sends reports. Other claims end when their lease expires or their
 * machine is gone.
 */
import type { Moment, ReadonlyTables, WritableTables } from '../../state-machine/projection.ts';
import type { TableDefinition } from '../../tables/table.ts';

const SINCE = 2;

export interface ClaimProcessRow {
  readonly work_id: string;
  readonly node_id: string;
  /** The process number, as reported by the worker. */
  readonly process: number;
  /** The fencing token of the claim. */
  readonly token: number;
}

/** Has at most one row per held item. */
export const CLAIM_PROCESSES: TableDefinition<ClaimProcessRow> = {
  name: 'claim_processes',
  key: (row) => row.work_id,
  columns: ['work_id', 'node_id', 'process', 'token'],
  since: SINCE,
};

/** Records the process named by this entry's claim command, if any. */
export function recordProcess(
  tables: WritableTables,
  claim: Omit<ClaimProcessRow, 'process'>,
  { data, rules }: Moment,
): void {
  const { process } = data as Partial<ClaimProcessRow>;
  if (rules >= SINCE && process !== undefined)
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
