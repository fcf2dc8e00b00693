/**
 * Claim order under rules version 1; later versions have that of `claim-order.ts`, and no lanes.
 *
 * Pending items of one queue, shape, priority and group form a lane, in order of arrival. A lane's row
 * shows its head and when its group was served last, so the first lane of a shape holds the shape's best
 * item, and the best item of all is the best of the shapes' first lanes.
 *
 * ```
 *  order of lanes, and of items:    priority, high to low
 *                                   the group's last turn at this priority, longest ago first
 *                                   entry index · place in the batch · id
 *
 *  queue, target ─┬ shape A ─┬ 90 ─┬ group x, turn 0    head w7        a claim compares w7 and w2:
 *                 │          │     └ group y, turn 410  head w3        two lookups, however many
 *                 │          └ 50 ── …                                 items wait
 *                 └ shape B ── 90 ── group y, turn 410  head w2
 * ```
 *
 * Turns are taken per queue, group and priority; items without a group are together a group of their
 * queue. To find one item costs O(distinct shapes · log n), to serve it as many rows as there are shapes
 * in which its group waits at this priority. Shapes are not capped: a fleet that excludes or targets
 * nodes item by item makes as many as it uses.
 */
import {
  AFTER_NUMBER,
  compareKeys,
  type IndexKey,
  type ReadonlyOrderedIndex,
} from '../tables/ordered-index.ts';
import type { ReadonlyTables, WritableTables } from '../machine/projection.ts';
import type { TableDefinition } from '../tables/table.ts';
import { type Grouped, groupOf } from './pending-items.ts';
import { type Claimer, type Demand, demandOf, fits, vetoOf, without } from './shape.ts';
import { beginWaiting, type Place, restAfter, servedAt, type Turn, TURNS } from './turns.ts';
import { WORK, type WorkRow, workRow } from './work-table.ts';

interface LaneRow extends Omit<Turn, 'waits_since'> {
  readonly shape: string;
  /** '' where any node may have the items. */
  readonly target: string;
  /** The head. */
  readonly work_id: string;
  readonly added_index: number;
  readonly position: number;
}

/** Lanes that have an item. */
export const LANES: TableDefinition<LaneRow> = {
  name: 'work_lanes',
  key: (row) => laneKey(row, row),
  columns: [
    'queue',
    'priority',
    'group_key',
    'shape',
    'target',
    'served',
    'work_id',
    'added_index',
    'position',
  ],
  indexes: {
    order: (row) => [[row.queue, row.target, row.shape, ...rankOf(row)]],
    by_group: (row) => [[row.queue, row.priority, row.group_key]],
  },
};

/** What claim order compares, smallest first. */
function rankOf(lane: LaneRow): IndexKey {
  return [-lane.priority, lane.served, lane.added_index, lane.position, lane.work_id];
}

/** Where the items of a shape wait. */
interface ShapeAt {
  readonly queue: string;
  readonly target: string;
  readonly shape: string;
}

/** The distinct shapes that wait in a queue for any node, then those for this one. */
function* shapesFor(tables: ReadonlyTables, queue: string, node_id: string): Generator<ShapeAt> {
  const order = tables.of(LANES).index('order');
  for (const target of ['', node_id]) yield* shapesUnder(order, queue, target);
}

function* shapesUnder(
  order: ReadonlyOrderedIndex,
  queue: string,
  target: string,
): Generator<ShapeAt> {
  const prefix = [queue, target];
  let tuple = order.first(prefix);
  while (tuple !== undefined) {
    const shape = tuple[2] as string;
    yield { queue, target, shape };
    tuple = order.next([queue, target, shape, AFTER_NUMBER], prefix);
  }
}

/** The lane whose head comes first among these shapes; undefined when none of them has one. */
function bestLane(tables: ReadonlyTables, shapes: readonly ShapeAt[]): LaneRow | undefined {
  const heads = shapes.flatMap((shape) => firstLane(tables, shape) ?? []);
  return heads.reduce<LaneRow | undefined>(earlier, undefined);
}

function firstLane(tables: ReadonlyTables, { queue, target, shape }: ShapeAt): LaneRow | undefined {
  const lanes = tables.of(LANES);
  const tuple = lanes.index('order').first([queue, target, shape]);
  return tuple === undefined ? undefined : lanes.at(tuple);
}

function earlier(one: LaneRow | undefined, other: LaneRow): LaneRow {
  if (one === undefined) return other;
  return compareKeys(rankOf(one), rankOf(other)) < 0 ? one : other;
}

type LaneOf = Grouped & Pick<WorkRow, 'shape'>;
type TurnOf = Pick<Turn, 'queue' | 'priority' | 'group_key'>;

/** Notes an item that became pending: at the head of its lane, or behind it. */
export function joinLane(tables: WritableTables, row: WorkRow): void {
  const turn = turnOf(row);
  const lane = tables.of(LANES).get(laneKey(turn, row));
  if (lane === undefined || compareKeys(arrivalOf(row), arrivalOf(lane)) < 0)
    tables.of(LANES).put(laneOf(tables, turn, row));
}

/** Notes an item that is no longer pending: if it was the head of its lane, the next one is. */
export function leaveLane(
  tables: WritableTables,
  row: LaneOf & { readonly work_id: string },
): void {
  const turn = turnOf(row);
  const key = laneKey(turn, row);
  if (tables.of(LANES).get(key)?.work_id !== row.work_id) return;
  const head = headOf(tables, [row.queue, row.shape, -row.priority, turn.group_key]);
  if (head === undefined) tables.of(LANES).remove(key);
  else tables.of(LANES).put(laneOf(tables, turn, head));
}

function laneKey(group: Grouped, { shape }: Pick<LaneRow, 'shape'>): string {
  return `${groupOf(group)} ${shape}`;
}

/** The order within a lane. */
function arrivalOf({ added_index, position, work_id }: Arrival): IndexKey {
  return [added_index, position, work_id];
}

type Arrival = Pick<LaneRow, 'added_index' | 'position' | 'work_id'>;

function turnOf({ queue, priority, group_key }: LaneOf): TurnOf {
  return { queue, priority, group_key: group_key ?? '' };
}

function laneOf(tables: ReadonlyTables, turn: TurnOf, head: WorkRow): LaneRow {
  const { shape, target_node, work_id, added_index, position } = head;
  const { queue, priority, group_key } = turn;
  const served = lastTurn(tables, turn);
  const target = target_node ?? '';
  return { queue, priority, group_key, shape, target, served, work_id, added_index, position };
}

function lastTurn(tables: ReadonlyTables, turn: TurnOf): number {
  return tables.of(TURNS).get(groupOf(turn))?.served ?? 0;
}

function headOf(tables: ReadonlyTables, lane: IndexKey): WorkRow | undefined {
  const work = tables.of(WORK);
  const tuple = work.index('pending').first(lane);
  return tuple === undefined ? undefined : work.at(tuple);
}

/** Notes that a group had its turn. A lane goes on showing a forgotten turn until its head changes. */
export function serveLanes(tables: WritableTables, row: LaneOf, at: Place): void {
  const served = servedAt(at);
  restAfter(tables, row, served);
  const { queue, priority, group_key } = turnOf(row);
  const lanes = tables.of(LANES);
  // All of them first: an index must not change while it is walked.
  const ofGroup = [...lanes.select('by_group', [queue, priority, group_key])];
  for (const lane of ofGroup) lanes.put({ ...lane, served });
}

/** What comes of the lanes when rules version 2 takes effect: groups that wait for their turn. */
export function turnLanesIntoGroups(tables: WritableTables): void {
  const lanes = [...tables.of(LANES).rows()];
  // In order of arrival, so that a group waits since the first of its heads came.
  lanes.sort((one, other) => compareKeys(arrivalOf(one), arrivalOf(other)));
  for (const lane of lanes) {
    beginWaiting(tables, lane);
    tables.of(LANES).remove(laneKey(lane, lane));
  }
}

/** A shape the claimer is allowed to have. */
interface Offer extends ShapeAt {
  readonly demand: Demand;
}

/** The items to give, one after another: each is chosen after the one before was granted. */
export function* itemsByLane(
  tables: ReadonlyTables,
  claimer: Claimer,
  queues: readonly string[],
): Generator<WorkRow> {
  const offers = offersTo(tables, claimer, queues);
  let { free } = claimer;
  for (;;) {
    const next = nextOffer(tables, offers, free);
    if (next === undefined) return;
    yield workRow(tables, next.lane.work_id);
    free = without(free, next.demand);
  }
}

/** Each distinct shape that waits, if it is for this claimer, by its string. */
function offersTo(
  tables: ReadonlyTables,
  claimer: Claimer,
  queues: readonly string[],
): ReadonlyMap<string, Offer> {
  const shapes = queues.flatMap((queue) => [...shapesFor(tables, queue, claimer.node_id)]);
  const offers = shapes.map((at) => ({ demand: demandOf(at.shape), ...at }));
  const allowed = offers.filter(({ demand }) => vetoOf(demand, claimer) === undefined);
  return new Map(allowed.map((offer) => [offer.shape, offer]));
}

interface NextOffer {
  readonly lane: LaneRow;
  readonly demand: Demand;
}

function nextOffer(
  tables: ReadonlyTables,
  offers: ReadonlyMap<string, Offer>,
  free: Claimer['free'],
): NextOffer | undefined {
  const fitting = [...offers.values()].filter(({ demand }) => fits(demand, free));
  const lane = bestLane(tables, fitting);
  const offer = lane && offers.get(lane.shape);
  return lane && offer && { lane, demand: offer.demand };
}
