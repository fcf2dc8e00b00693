/**
 * The evidence against machines that fail item after item. `bench.ts` acts on it.
 *
 * A machine has a row from its first failure until its next completion. A failure is only a suspicion, because the item
 * may fail everywhere. It becomes proof when another machine completes that item.
 *
 * Failures that the holder marks as not retryable, failures of items with a target, and expired claims do not count.
 */
import { COUNT, IDENTIFIER } from '../../state-machine/fields.ts';
import type { Moment, ReadonlyTables, WritableTables } from '../../state-machine/projection.ts';
import { reactions } from '../../state-machine/reactions.ts';
import { isInService, NODES } from '../../nodes/node-table.ts';
import type { NodeFacts, NodeForgotten } from '../../nodes/nodes.ts';
import { defineTable, type RowOf } from '../../tables/define-table.ts';
import { countedColumns } from '../../tables/row-bytes.ts';
import type { WorkRow } from '../items/work-table.ts';
import { IDS } from '../items/work-row.ts';

export const BENCH_SINCE = 3;
/** The number of failed items that slows a machine down, and the number of proven failures that benches it. */
export const FAILURES_MAX = 5;
/** The same number for a machine that was benched and has completed nothing since. */
export const FAILURES_MAX_ON_PROBATION = 2;
/** The maximum number of items that a row remembers. */
export const REMEMBERED_MAX = 32;

/** Has at most one row per registered machine. */
export const FAILING = defineTable({
  name: 'failing_nodes',
  key: (row) => row.node_id,
  columns: {
    node_id: IDENTIFIER.describe('The id of the machine.'),
    failures: COUNT.describe('The number of items that the machine has failed in a row.'),
    work_ids: IDS.describe('The newest of the failed items that nobody has completed yet.'),
    proven: COUNT.describe('The number of the failed items that other machines have completed.'),
    benchings: COUNT.describe('How often the machine was benched since its last completion.'),
  },
  since: BENCH_SINCE,
  indexes: {
    by_item: (row) => row.work_ids.map((work_id) => [work_id]),
    convicted: { tuple: (row) => (row.proven >= failureLimitOf(row) ? [-row.proven] : undefined) },
  },
  heavy: countedColumns('work_ids'),
});
export type FailingRow = RowOf<typeof FAILING>;

const NO_EVIDENCE = { failures: 0, work_ids: [], proven: 0 } as const;

export function failureLimitOf({ benchings }: { readonly benchings: number }): number {
  return benchings === 0 ? FAILURES_MAX : FAILURES_MAX_ON_PROBATION;
}

export function failingRow(tables: ReadonlyTables, node_id: string): FailingRow {
  return tables.of(FAILING).get(node_id) ?? { node_id, ...NO_EVIDENCE, benchings: 0 };
}

/** Counts a retryable failure of a held item against its holder. Repeated failures of one item count once. */
export function recordFailure(tables: WritableTables, item: WorkRow, { rules }: Moment): void {
  const row = rules < BENCH_SINCE ? undefined : blamedFor(tables, item);
  if (row === undefined || row.work_ids.includes(item.work_id)) return;
  const work_ids = [...row.work_ids, item.work_id].slice(-REMEMBERED_MAX);
  tables.of(FAILING).put({ ...row, failures: row.failures + 1, work_ids });
}

function blamedFor(tables: ReadonlyTables, item: WorkRow): FailingRow | undefined {
  const node = tables.of(NODES).get(String(item.claimed_by));
  if (node === undefined || item.target_node !== null) return undefined;
  return isInService(node) ? failingRow(tables, node.node_id) : undefined;
}

/** Clears the machine that completed an item, and proves the failures of other machines on that item. */
export function recordCompletion(tables: WritableTables, item: WorkRow): void {
  const failing = tables.of(FAILING);
  if (failing.size === 0) return;
  forgetFailures(tables, String(item.claimed_by));
  if (item.claim_count === 1) return;
  // Copy the rows first, because an index must not change during iteration.
  const blamed = [...failing.select('by_item', [item.work_id])];
  for (const row of blamed) {
    const work_ids = row.work_ids.filter((id) => id !== item.work_id);
    failing.put({ ...row, work_ids, proven: row.proven + 1 });
  }
}

export function forgetFailures(tables: WritableTables, node_id: string): void {
  if (tables.of(FAILING).has(node_id)) tables.of(FAILING).remove(node_id);
}

/** Forgets the failures of a machine, but not how often it was benched. */
export function forgetEvidence(tables: WritableTables, node_id: string): void {
  const row = tables.of(FAILING).get(node_id);
  if (row !== undefined) tables.of(FAILING).put({ ...row, ...NO_EVIDENCE });
}

/** Counts a benching, which uses up the evidence. */
export function recordBenching(tables: WritableTables, node_id: string): void {
  const { benchings } = failingRow(tables, node_id);
  tables.of(FAILING).put({ node_id, ...NO_EVIDENCE, benchings: benchings + 1 });
}

/** Drops the evidence against a machine that is out of service, because it may be repaired before it returns. */
function dropEvidence(tables: WritableTables, { node_id }: { readonly node_id: string }): void {
  const node = tables.of(NODES).get(node_id);
  if (node === undefined) forgetFailures(tables, node_id);
  else if (!isInService(node)) forgetEvidence(tables, node_id);
}

/** Ensures that only machines in service have evidence against them. */
export const FAILING_REACTIONS = reactions<NodeFacts | NodeForgotten>({
  node_registered: dropEvidence,
  node_state_changed: dropEvidence,
  node_drained: dropEvidence,
  node_forgotten: dropEvidence,
});
