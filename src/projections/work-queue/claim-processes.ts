/**
 * Which process of a node holds an item. Several workers may have one name, and one of them may die while the others live
 * on, or be started again. Then only its own claims end.
 *
 * A claim names its process where that reports itself. All other claims end with their leases, or with their node.
 */
import type { Moment, ReadonlyTables, WritableTables } from '../machine/projection.ts';
import type { TableDefinition } from '../tables/table.ts';

const SINCE = 2;

export interface ClaimProcessRow {
  readonly work_id: string;
  readonly node_id: string;
  /** The number that the process reports. */
  readonly process: number;
  /** Of the claim. */
  readonly token: number;
}

/** At most a row for each item that is held. */
export const CLAIM_PROCESSES: TableDefinition<ClaimProcessRow> = {
  name: 'claim_processes',
  key: (row) => row.work_id,
  columns: ['work_id', 'node_id', 'process', 'token'],
  since: SINCE,
};

/** Notes the process that the claim of this entry names, if it names one. */
export function noteProcess(
  tables: WritableTables,
  claim: Omit<ClaimProcessRow, 'process'>,
  { data, rules }: Moment,
): void {
  const { process } = data as Partial<ClaimProcessRow>;
  if (rules >= SINCE && process !== undefined)
    tables.of(CLAIM_PROCESSES).put({ ...claim, process });
}

/** The claim is over. */
export function forgetProcess(tables: WritableTables, work_id: string): void {
  const processes = tables.of(CLAIM_PROCESSES);
  if (processes.has(work_id)) processes.remove(work_id);
}

/** @returns undefined where the holder did not name it */
export function processOf(tables: ReadonlyTables, work_id: string): number | undefined {
  return tables.of(CLAIM_PROCESSES).get(work_id)?.process;
}
