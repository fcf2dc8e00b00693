/**
 * Holds back machines that fail item after item. A broken machine is always idle, so it would otherwise be given the
 * whole queue. `failing-nodes.ts` collects the evidence.
 *
 * ```
 *  5 items fail in a row ── a sound machine could take them ─▶ slowed: no work for 1 s to 30 s after each failure
 *  others complete 5 of them ── the bench has room ──────────▶ benched: no work for 1 min to 1 h
 *  the time passes, the machine is needed, or `unbench_node` ─▶ it gets work again
 * ```
 *
 * Slowing needs no proof, because the sound machines may be busy for days. Items that fail everywhere leave no machine
 * sound and are never completed, so they neither slow nor bench the fleet.
 */
import { z } from 'zod';
import { fact, type FactOf } from '../../state-machine/facts.ts';
import { INDEX, timeWhen } from '../../state-machine/fields.ts';
import { refuse } from '../../state-machine/outcome.ts';
import {
  command,
  type Decision,
  type Due,
  DUTIES_MAX,
  type FoldsOf,
  type Moment,
  projection,
  type ReadonlyTables,
  type RuleContext,
  type WritableTables,
} from '../../state-machine/projection.ts';
import { isInService, type NodeRow, NODES } from '../../nodes/node-table.ts';
import { nodeChanged, updateNode } from '../../nodes/nodes.ts';
import {
  BENCH_SINCE,
  FAILING,
  failingRow,
  type FailingRow,
  failureLimitOf,
  forgetEvidence,
  forgetFailures,
  recordBenching,
} from './failing-nodes.ts';
import { takerOf } from '../scheduling/temporary-exclusions.ts';
import type { HeldRow } from '../items/work-table.ts';

/** The pause of a slowed machine doubles with each further item that it fails. */
export const SLOWED_MS = { first: 1_000, longest: 30_000 } as const;
/** The time on the bench doubles with each benching, until the machine completes an item. */
export const BENCHED_MS = { first: 60_000, longest: 3_600_000 } as const;
/** At most one in this many machines is benched. */
const MACHINES_PER_SEAT = 3;
/** A machine is sound if it has failed fewer items in a row. */
const SOUND_BELOW = 2;

const OF_NODE = FAILING.schema.pick({ node_id: true });
type OfNode = z.output<typeof OF_NODE>;
const UNTIL = timeWhen('the machine gets work again');
const BEFORE = INDEX.describe('The entry of the previous change of the machine.');

const FACTS = {
  node_benched: fact('A machine was benched, because it failed items that others completed.', {
    ...OF_NODE.shape,
    items: FAILING.schema.shape.proven,
    until: UNTIL,
    before: BEFORE,
  }),
  node_unbenched: fact('A benched machine gets work again.', {
    ...OF_NODE.shape,
    reason: z
      .enum(['time', 'operator', 'needed'])
      .describe('What ended the benching. `needed`: too much of a shrunken fleet was benched.'),
    before: BEFORE,
  }),
  node_slowed: fact('A machine that keeps failing must pause.', { ...OF_NODE.shape, until: UNTIL }),
  node_slowdown_ended: fact('The pause of a slowed machine ended.', OF_NODE.shape),
  node_failures_forgotten: fact('An operator cleared the failures of a machine.', OF_NODE.shape),
};
type Facts = FactOf<typeof FACTS>;
/** The facts that are part of a machine's history. */
export type BenchFacts = FactOf<typeof FACTS, 'node_benched' | 'node_unbenched'>;

function doubled(
  { first, longest }: Readonly<Record<'first' | 'longest', number>>,
  times: number,
): number {
  return Math.min(longest, first * (1 << Math.min(times, 16)));
}

/** Pauses the holder of an item that has just failed, if it keeps failing and a sound machine could take the item. */
export function slowIfFailing(ctx: RuleContext, item: HeldRow): void {
  const { tables } = ctx;
  const row = failingRow(tables, item.claimed_by);
  const excess = row.failures - failureLimitOf(row);
  if (excess < 0 || !row.work_ids.includes(item.work_id)) return;
  if (!mayBeSlowed(ctx, item)) return;
  const until = ctx.at + doubled(SLOWED_MS, excess);
  ctx.emit<Facts>({ type: 'node_slowed', node_id: row.node_id, until });
}

function mayBeSlowed(ctx: RuleContext, item: HeldRow): boolean {
  if (ctx.tables.of(NODES).get(item.claimed_by)?.benched_until !== null) return false;
  return takerOf(ctx, item, (node_id) => isSound(failingRow(ctx.tables, node_id))) !== undefined;
}

function isSound({ failures, benchings }: FailingRow): boolean {
  return failures < SOUND_BELOW && benchings === 0;
}

/** Returns how many more machines may be benched. The number is negative if the fleet has shrunk since. */
function freeSeats(tables: ReadonlyTables): number {
  const nodes = tables.of(NODES);
  const benched = nodes.count('service', 'benched');
  const fleet = benched + nodes.count('service', 'serving');
  const seats = fleet < 2 ? 0 : Math.max(1, Math.floor(fleet / MACHINES_PER_SEAT));
  return seats - benched;
}

/** Returns the next change of the bench that is due, or undefined if there is none. */
function nextChange(tables: ReadonlyTables, at: number): Facts | undefined {
  return nextReturn(tables, at) ?? nextRecall(tables) ?? nextBenching(tables, at);
}

function nextReturn(tables: ReadonlyTables, at: number): Facts | undefined {
  if ((nextReturnAt(tables) ?? Number.POSITIVE_INFINITY) > at) return undefined;
  const [node] = tables.of(NODES).select('by_return', []);
  // The cast is safe because the index is not empty.
  return returnOf(node as NodeRow, 'time');
}

function nextReturnAt(tables: ReadonlyTables): number | undefined {
  return tables.of(NODES).index('by_return').first([])?.[0] as number | undefined;
}

function returnOf(node: NodeRow, reason: 'time' | 'operator' | 'needed'): Facts {
  const { node_id, entry_index: before } = node;
  return node.benched_until === null
    ? { type: 'node_slowdown_ended', node_id }
    : { type: 'node_unbenched', node_id, reason, before };
}

/** If too much of the fleet is benched, recalls the machine whose time ends first. */
function nextRecall(tables: ReadonlyTables): Facts | undefined {
  if (freeSeats(tables) >= 0) return undefined;
  const held = [...tables.of(NODES).select('by_return', [])];
  const node = held.find((row) => row.benched_until !== null && isInService(row));
  return node && returnOf(node, 'needed');
}

/** Benches the machine with the most proof against it. Without a free seat, the proof is kept. */
function nextBenching(tables: ReadonlyTables, at: number): Facts | undefined {
  if (freeSeats(tables) <= 0) return undefined;
  for (const { node_id, proven, benchings } of tables.of(FAILING).select('convicted', [])) {
    // The cast is safe because a machine's evidence is removed with its row.
    const node = tables.of(NODES).get(node_id) as NodeRow;
    const until = at + doubled(BENCHED_MS, benchings);
    if (node.benched_until === null)
      return { type: 'node_benched', node_id, items: proven, until, before: node.entry_index };
  }
  return undefined;
}

function updateBench(ctx: RuleContext): undefined {
  for (let left = DUTIES_MAX; left > 0; left--) {
    const fact = nextChange(ctx.tables, ctx.at);
    if (fact === undefined) return;
    ctx.emit(fact);
  }
}

function due(tables: ReadonlyTables, { at }: Moment): Due {
  return nextChange(tables, at) === undefined
    ? { duties: [], next_at: nextReturnAt(tables) }
    : { duties: [{ type: 'update_bench', data: {} }], next_at: at };
}

function unbench(ctx: RuleContext, { node_id }: OfNode): Decision {
  const node = ctx.tables.of(NODES).get(node_id);
  if (node === undefined) return refuse('not-found', `there is no node ${node_id}`, { node_id });
  if (isHeldBack(node)) ctx.emit(returnOf(node, 'operator'));
  if (ctx.tables.of(FAILING).has(node_id))
    ctx.emit<Facts>({ type: 'node_failures_forgotten', node_id });
  return undefined;
}

function isHeldBack({ benched_until, slowed_until }: NodeRow): boolean {
  return benched_until !== null || slowed_until !== null;
}

/** Sets the end of a pause. Pauses are frequent, so they are left out of the machine's history. */
function setSlowed(
  tables: WritableTables,
  { node_id, until }: OfNode & { readonly until: number | null },
  { token }: Moment,
): void {
  const node = tables.of(NODES).get(node_id);
  if (node !== undefined)
    tables.of(NODES).put({ ...node, slowed_until: until, changed_index: token });
}

const folds: FoldsOf<Facts> = {
  node_benched: (tables, { node_id, until }, moment) => {
    updateNode(tables, node_id, moment, { benched_until: until, slowed_until: null });
    recordBenching(tables, node_id);
  },
  node_unbenched: (tables, { node_id }, moment) => {
    updateNode(tables, node_id, moment, { benched_until: null });
    forgetEvidence(tables, node_id);
  },
  node_slowed: setSlowed,
  node_slowdown_ended: (tables, { node_id }, moment) =>
    setSlowed(tables, { node_id, until: null }, moment),
  node_failures_forgotten: (tables, { node_id }) => forgetFailures(tables, node_id),
};

export const bench = projection({
  name: 'bench',
  summary: 'Machines that get no work for a while, because they fail item after item.',
  tables: [FAILING],
  commands: {
    unbench_node: command({
      summary: 'Let a benched or slowed node take work again, and forget its failures.',
      role: 'operator',
      traffic: 'control',
      whenFull: 'accept',
      since: BENCH_SINCE,
      schema: OF_NODE,
      changed: nodeChanged,
      decide: unbench,
    }),
    update_bench: command({
      summary: 'Bench nodes that fail items which others complete, and bring nodes back.',
      origin: 'duty',
      traffic: 'control',
      since: BENCH_SINCE,
      schema: z.object({}),
      decide: updateBench,
    }),
  },
  facts: FACTS,
  folds,
  due,
});
