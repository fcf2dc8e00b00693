/**
 * Selects the items for a claim. Items are granted in this order, skipping those that the claimer is not eligible for:
 *
 * ```
 *  priority, high to low
 *  the turn of the item's group at this priority     (turns.ts)
 *  arrival: entry index, then position in the batch  (pending-items.ts)
 * ```
 *
 * A claim searches the waiting groups. A served group moves behind the other groups of its priority, which makes the
 * search round-robin. Free resources only shrink during a claim, so a skipped item stays ineligible. The search of each
 * group therefore resumes where it stopped, and a claim scans each item at most once, however many items it is granted.
 */
import { compareKeys, type IndexKey } from '../../tables/ordered-index.ts';
import type { Moment, ReadonlyTables, WritableTables } from '../../state-machine/projection.ts';
import { isBarred } from '../../nodes/node-table.ts';
import type { ItemSearch } from './claim-search.ts';
import type { Search } from '../items/first-fit.ts';
import { itemsByLane, joinLane, leaveLane, serveLanes } from './lanes.ts';
import type { LeastDemand } from '../items/least-demand.ts';
import {
  ANY_NODE,
  arrivalOf,
  type ItemTree,
  PENDING,
  type PriorityLevel,
  type WaitingGroup,
} from '../items/pending-items.ts';
import { openQueues } from '../items/queues.ts';
import { removeReservation } from './reservation-table.ts';
import { beginWaiting, endWaiting, type ClaimPosition, servedAt, serveGroup } from './turns.ts';
import { WORK, type WorkRow } from '../items/work-table.ts';
import { FIRST_FIT_SINCE } from '../items/shape.ts';

type InForce = Pick<Moment, 'rules'>;

/** Adds an item that became pending to the claim order. */
export function joinOrder(tables: WritableTables, row: WorkRow, { rules }: InForce): void {
  if (rules < FIRST_FIT_SINCE) joinLane(tables, row);
  else beginWaiting(tables, row);
}

/**
 * Removes an item that is no longer pending from the claim order. `row` is the item before the change. For a claimed
 * item, `recordTurn` completes the update.
 */
export function leaveOrder(
  tables: WritableTables,
  row: WorkRow,
  { rules, isClaimed }: InForce & { readonly isClaimed: boolean },
): void {
  removeReservation(tables, row.work_id);
  if (rules < FIRST_FIT_SINCE) leaveLane(tables, row);
  else if (!isClaimed) endWaiting(tables, row);
}

/** Records that the group of a claimed item has had its turn. */
export function recordTurn(
  tables: WritableTables,
  row: WorkRow,
  at: ClaimPosition & InForce,
): void {
  if (at.rules < FIRST_FIT_SINCE) serveLanes(tables, row, at);
  else serveGroup(tables, row, servedAt(at));
}

/**
 * Yields the items that the claimer is eligible for, best first. The caller must grant each item before it reads the
 * next.
 */
export function inClaimOrder(
  tables: ReadonlyTables,
  search: ItemSearch,
  { rules }: InForce,
): Iterable<WorkRow> {
  const { claimer } = search;
  if (isBarred(tables, claimer.node_id, { rules })) return [];
  const queues = openQueues(tables, claimer.queues);
  return rules < FIRST_FIT_SINCE
    ? itemsByLane(tables, claimer, queues)
    : itemsInTurn(tables, search, queues);
}

function* itemsInTurn(
  tables: ReadonlyTables,
  search: ItemSearch,
  queues: readonly string[],
): Generator<WorkRow> {
  const walks = queues.map((queue) => new QueueWalk(tables, queue, search));
  for (;;) {
    const next = walks.reduce<Offer | undefined>(
      (best, walk) => earlier(best, walk.next()),
      undefined,
    );
    if (next === undefined) return;
    if (!search.accept(next.row)) continue;
    yield next.row;
    search.spend(next.row);
  }
}

interface Offer {
  readonly row: WorkRow;
  /** The sort key in claim order. Smaller keys come first. */
  readonly rank: IndexKey;
}

function earlier(one: Offer | undefined, other: Offer | undefined): Offer | undefined {
  if (one === undefined) return other;
  return other === undefined || compareKeys(one.rank, other.rank) < 0 ? one : other;
}

function sooner(one: WorkRow | undefined, other: WorkRow | undefined): WorkRow | undefined {
  if (one === undefined) return other;
  return other === undefined || arrivalOf(one) < arrivalOf(other) ? one : other;
}

/** Iterates round-robin over the groups of one queue. */
class QueueWalk implements Search<WaitingGroup> {
  readonly #tables: ReadonlyTables;
  readonly #search: ItemSearch;
  /** The queue's priorities. A claim makes no item pending, so no priority is added during the walk. */
  readonly #priorities: readonly PriorityLevel[];
  /** The current index into `#priorities`. `#order` is the order of the current group. */
  #place = 0;
  #order = 0;
  /** The arrival number at which to resume the search in each item tree. */
  readonly #from = new Map<ItemTree, number>();
  /** The first eligible item of the group that was examined last. */
  #row: WorkRow | undefined;
  #offer: Offer | undefined;

  constructor(tables: ReadonlyTables, queue: string, search: ItemSearch) {
    this.#tables = tables;
    this.#search = search;
    this.#priorities = tables.of(WORK).own(PENDING).prioritiesOf(queue);
  }

  /** Returns the best item of the queue that the claimer is currently eligible for. */
  next(): Offer | undefined {
    if (this.#offer === undefined || !this.#isOpen(this.#offer)) this.#offer = this.#findOffer();
    return this.#offer;
  }

  mayFind(least: LeastDemand): boolean {
    return this.#search.mayFind(least);
  }

  isFound({ least, targets }: WaitingGroup): boolean {
    if (!this.mayFind(least)) return false;
    const forAny = this.#firstIn(targets.get(ANY_NODE));
    const forIt = this.#firstIn(targets.get(this.#search.claimer.node_id));
    this.#row = sooner(forAny, forIt);
    return this.#row !== undefined;
  }

  /** Reports whether the offered item is still pending and still fits the claimer's free resources. */
  #isOpen({ row }: Offer): boolean {
    return this.#tables.of(WORK).get(row.work_id) === row && this.#search.isFound(row);
  }

  #findOffer(): Offer | undefined {
    for (; this.#place < this.#priorities.length; this.#place++) {
      const { priority, groups } = this.#priorities[this.#place] as PriorityLevel;
      const group = groups.first(this, this.#order);
      if (group !== undefined) return this.#offerOf(priority, group);
      this.#order = 0;
    }
    return undefined;
  }

  #offerOf(priority: number, { order }: WaitingGroup): Offer {
    this.#order = order;
    return { row: this.#row as WorkRow, rank: [-priority, order] };
  }

  #firstIn(items: ItemTree | undefined): WorkRow | undefined {
    if (items === undefined || !this.mayFind(items.least)) return undefined;
    const row = items.first(this.#search, this.#from.get(items));
    this.#from.set(items, row === undefined ? Number.MAX_SAFE_INTEGER : arrivalOf(row));
    return row;
  }
}
