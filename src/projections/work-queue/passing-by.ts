/**
 * An item that failed on a node goes to another one, while another can take it: the node is passed by for a while.
 *
 * ```
 *  fails on n1 ── n2 could take it ─▶ n1 among its excluded nodes ── a minute after it is offered ─▶ n1 may have it again
 *      └───────── nobody else could ─▶ n1 may have it again at once
 * ```
 *
 * Whether another node can take an item is judged by what it registered. It may be busy for hours, so the node is not passed
 * by for ever. The fact `work_failed` says who is passed by, until when, and who else can take the item.
 */
import type { Moment, ReadonlyTables, WritableTables } from '../machine/projection.ts';
import type { TableDefinition } from '../tables/table.ts';
import { type NodeRow, NODES, obstacleOf } from '../nodes/node-table.ts';
import { claimerOf, mayHave } from './shape.ts';
import { CLAIM_FILTER, type ClaimFilter } from '../placement/claim-filter.ts';
import type { HeldRow, WorkRow } from './work-table.ts';

const SINCE = 2;
/** How long the others have the first choice, from when the item is offered. */
export const PASSED_BY_MS = 60_000;
/** Nodes that are looked at for one that can take an item. */
const LOOKED_AT_MAX = 1000;

interface PassedByRow {
  readonly work_id: string;
  readonly node_ids: readonly string[];
  readonly until: number;
}

/** The nodes that failed items pass by: at most a row for each item that waits. */
export const PASSED_BY: TableDefinition<PassedByRow> = {
  name: 'passed_by_nodes',
  key: (row) => row.work_id,
  columns: ['work_id', 'node_ids', 'until'],
  since: SINCE,
  indexes: { by_end: ['until'] },
};

/** What a failure says of the node that it passes by. */
export interface PassingBy {
  readonly passes_by: string;
  /** ms since the epoch. */
  readonly passes_by_until: number;
  /** Another node that can take the item. */
  readonly taker: string;
}

/** @returns undefined where nobody else could take the item, or it is not tried again */
export function passingBy(
  tables: ReadonlyTables,
  row: HeldRow,
  not_before: number | null,
): PassingBy | undefined {
  if (not_before === null || !tables.of(NODES).has(row.claimed_by)) return undefined;
  const taker = takerOf(tables, row);
  if (taker === undefined) return undefined;
  return { passes_by: row.claimed_by, passes_by_until: not_before + PASSED_BY_MS, taker };
}

function takerOf(tables: ReadonlyTables, row: HeldRow): string | undefined {
  const alive: NodeRow[] = [];
  for (const node of tables.of(NODES).select('by_state', ['alive'])) {
    if (alive.length === LOOKED_AT_MAX) break;
    alive.push(node);
  }
  const others = alive.filter(({ node_id }) => node_id !== row.claimed_by);
  return others.find((node) => canTake(tables, node, row))?.node_id;
}

function canTake(tables: ReadonlyTables, node: NodeRow, row: WorkRow): boolean {
  const { worker, cpu_milli, memory_mib } = node;
  if (worker === null || obstacleOf(node) !== undefined) return false;
  const resources = { cpu_milli, memory_mib };
  const filter = { ...ANYTHING, ...worker, gpu: gpusOf(node), resources };
  return mayHave(claimerOf(tables, node.node_id, filter), row);
}

function gpusOf({ gpu_model, gpu_count: count }: NodeRow): ClaimFilter['gpu'] {
  return count === 0 ? null : { model: gpu_model ?? 'GPU', count, milli: 1000 };
}

const ANYTHING = CLAIM_FILTER.parse({});

export function isPassing(part: Partial<PassingBy>): part is PassingBy {
  return part.passes_by !== undefined;
}

/** Notes whom an item passes by. @returns its excluded nodes from now on */
export function pass(
  tables: WritableTables,
  { work_id, excluded_nodes }: WorkRow,
  { passes_by, passes_by_until: until }: PassingBy,
): readonly string[] {
  const before = tables.of(PASSED_BY).get(work_id)?.node_ids ?? [];
  // An operator may have excluded it meanwhile: that lasts.
  if (excluded_nodes.includes(passes_by)) return excluded_nodes;
  tables.of(PASSED_BY).put({ work_id, node_ids: [...before, passes_by], until });
  return [...excluded_nodes, passes_by];
}

/** Items whose passed-by nodes may have them again, soonest first. */
export function readmissions(
  tables: ReadonlyTables,
  { at }: Pick<Moment, 'at'>,
  limit: number,
): { readonly ids: readonly string[]; readonly next: number | undefined } {
  const ids: string[] = [];
  for (const { work_id, until } of tables.of(PASSED_BY).select('by_end', [])) {
    if (until > at || ids.length === limit) return { ids, next: until };
    ids.push(work_id);
  }
  return { ids, next: undefined };
}
