/**
 * The claim order of rules version 1. Later versions use `claim-order.ts` and have no lanes.
 *
 * A lane holds the pending items of one queue, shape, priority and group, in order of arrival. A lane's row stores its
 * head and its group's last turn. The first lane of a shape therefore holds the best item of that shape, and the best
 * item overall is found by comparing the first lanes of all shapes.
 *
 * ```
 *  order of lanes and items:        priority, high to low
 *                                   the group's last turn at this priority, oldest first
 *                                   entry index, position in the batch, id
 *
 *  queue, target ─┬ shape A ─┬ 90 ─┬ group x, turn 0    head w7        a claim compares w7 and w2:
 *                 │          │     └ group y, turn 410  head w3        two lookups, however many
 *                 │          └ 50 ── …                                 items wait
 *                 └ shape B ── 90 ── group y, turn 410  head w2
 * ```
 *
 * Turns are tracked per queue, group and priority. Items without a group key form one group in their queue. Finding an
 * item costs O(distinct shapes · log n). Granting it updates one row for each shape in which its group waits at this
 * priority. The number of shapes is not capped, and it grows if items exclude or target different nodes.
 */
import { z } from 'zod';
import {
  AFTER_NUMBER,
  compareKeys,
  type IndexKey,
  type ReadonlyOrderedIndex,
} from '../../tables/ordered-index.ts';
import type { ReadonlyTables, WritableTables } from '../../state-machine/projection.ts';
import { defineTable } from '../../tables/define-table.ts';
import { type GroupFields, groupOf } from '../items/pending-items.ts';
import {
  type Claimer,
  type Demand,
  demandOf,
  fits,
  vetoOf,
  subtractDemand,
} from '../items/shape.ts';
import { beginWaiting, type ClaimPosition, markIdle, servedAt, type Turn, TURNS } from './turns.ts';
import { WORK, type WorkRow, workRow } from '../items/work-table.ts';
import { WORK_ID } from '../items/work-item.ts';
import { WORK_COLUMNS } from '../items/work-row.ts';

const COLUMNS = {
  ...TURNS.schema.pick({ queue: true, priority: true, group_key: true }).shape,
  shape: WORK_COLUMNS.shape,
  target: z.string().describe('The target node; empty if any node may claim the items.'),
  served: TURNS.schema.shape.served,
  work_id: WORK_ID.describe('The first item of the lane.'),
  added_index: WORK_COLUMNS.added_index,
  position: WORK_COLUMNS.position,
};
type LaneRow = Readonly<z.output<z.ZodObject<typeof COLUMNS>>>;

/** The lanes that are not empty. */
export const LANES = defineTable({
  name: 'work_lanes',
  key: (row) => laneKey(row, row),
  columns: COLUMNS,
  indexes: {
    order: (row) => [[row.queue, row.target, row.shape, ...rankOf(row)]],
    by_group: (row) => [[row.queue, row.priority, row.group_key]],
  },
});

/** Returns a lane's sort key in claim order. Smaller keys come first. */
function rankOf(lane: LaneRow): IndexKey {
  return [-lane.priority, lane.served, lane.added_index, lane.position, lane.work_id];
}

/** The index prefix of the lanes of one shape. */
interface ShapeAt {
  readonly queue: string;
  readonly target: string;
  readonly shape: string;
}

/** Yields the distinct pending shapes of a queue: first the untargeted shapes, then those that target `node_id`. */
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

/** Returns the lane of these shapes whose head is first in claim order, or undefined if they have no lanes. */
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

type LaneOf = GroupFields & Pick<WorkRow, 'shape'>;
type TurnOf = Pick<Turn, 'queue' | 'priority' | 'group_key'>;

/** Adds an item that became pending to its lane. Updates the lane's row only if the item is the new head. */
export function joinLane(tables: WritableTables, row: WorkRow): void {
  const turn = turnOf(row);
  const lane = tables.of(LANES).get(laneKey(turn, row));
  if (lane === undefined || compareKeys(arrivalOf(row), arrivalOf(lane)) < 0)
    tables.of(LANES).put(laneOf(tables, turn, row));
}

/** Removes an item that is no longer pending from its lane. If the item was the head, the next item replaces it. */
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

function laneKey(group: GroupFields, { shape }: Pick<LaneRow, 'shape'>): string {
  return `${groupOf(group)} ${shape}`;
}

/** Returns an item's sort key within its lane. */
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

/**
 * Records a group's turn in all its lanes. If the turn is later evicted, a lane keeps the value until its head changes.
 */
export function serveLanes(tables: WritableTables, row: LaneOf, at: ClaimPosition): void {
  const served = servedAt(at);
  markIdle(tables, row, served);
  const { queue, priority, group_key } = turnOf(row);
  const lanes = tables.of(LANES);
  // Copy the rows first, because an index must not change during iteration.
  const ofGroup = [...lanes.select('by_group', [queue, priority, group_key])];
  for (const lane of ofGroup) lanes.put({ ...lane, served });
}

/** Converts lanes into waiting groups. This migration runs when rules version 2 takes effect. */
export function turnLanesIntoGroups(tables: WritableTables): void {
  const lanes = [...tables.of(LANES).rows()];
  // Sort by arrival, so that a group's `waits_since` is the arrival of its earliest lane head.
  lanes.sort((one, other) => compareKeys(arrivalOf(one), arrivalOf(other)));
  for (const lane of lanes) {
    beginWaiting(tables, lane);
    tables.of(LANES).remove(laneKey(lane, lane));
  }
}

/** A shape that the claimer is eligible for, ignoring free resources. */
interface Offer extends ShapeAt {
  readonly demand: Demand;
}

/** Yields the items to grant. The caller must grant each item before it reads the next. */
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
    free = subtractDemand(free, next.demand);
  }
}

/** Returns the pending shapes that the claimer is eligible for, keyed by shape string. */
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
