/**
 * Who is next. Items are given in this order, and what a claimer may not have is passed over:
 *
 * ```
 *  priority, high to low
 *  the turn of the item's group at this priority     (turns.ts)
 *  arrival: entry index · place in the batch         (pending-items.ts)
 * ```
 *
 * A claim searches the groups that wait. A group that was served comes again behind the others of its priority, so the search
 * goes round them by itself. What a claimer cannot have now it cannot have later in the same claim, when less is free: so each
 * group is searched from where the last search ended, and a claim looks at each item once at most, however many it is given.
 */
import { compareKeys, type IndexKey } from '../tables/ordered-index.ts';
import type { Moment, ReadonlyTables, WritableTables } from '../machine/projection.ts';
import { isDrained } from '../nodes/node-table.ts';
import { ClaimSearch } from './claim-search.ts';
import type { Search } from './first-fit.ts';
import { itemsByLane, joinLane, leaveLane, serveLanes } from './lanes.ts';
import type { LeastDemand } from './least-demand.ts';
import {
  ANY_NODE,
  arrivalOf,
  type Items,
  PENDING,
  type Priority,
  type WaitingGroup,
} from './pending-items.ts';
import { openQueues } from './queues.ts';
import type { Claimer } from './shape.ts';
import { beginWaiting, endWaiting, type Place, servedAt, serveGroup } from './turns.ts';
import { WORK, type WorkRow } from './work-table.ts';

type InForce = Pick<Moment, 'rules'>;

/** Notes an item that became pending. */
export function joinOrder(tables: WritableTables, row: WorkRow, { rules }: InForce): void {
  if (rules < 2) joinLane(tables, row);
  else beginWaiting(tables, row);
}

/** Notes an item that is not pending any more, but was as `row` says. If it was claimed, `serve` notes the rest. */
export function leaveOrder(
  tables: WritableTables,
  row: WorkRow,
  { rules, isClaimed }: InForce & { readonly isClaimed: boolean },
): void {
  if (rules < 2) leaveLane(tables, row);
  else if (!isClaimed) endWaiting(tables, row);
}

/** Notes that an item was claimed. */
export function serve(tables: WritableTables, row: WorkRow, at: Place & InForce): void {
  if (at.rules < 2) serveLanes(tables, row, at);
  else serveGroup(tables, row, servedAt(at));
}

/** The items that a claimer may have, best first. Each is granted before the next is asked for. */
export function inClaimOrder(
  tables: ReadonlyTables,
  claimer: Claimer,
  { rules }: InForce,
): Iterable<WorkRow> {
  if (isDrained(tables, claimer.node_id)) return [];
  const queues = openQueues(tables, claimer.queues);
  return rules < 2 ? itemsByLane(tables, claimer, queues) : itemsInTurn(tables, claimer, queues);
}

function* itemsInTurn(
  tables: ReadonlyTables,
  claimer: Claimer,
  queues: readonly string[],
): Generator<WorkRow> {
  const search = new ClaimSearch(claimer);
  const walks = queues.map((queue) => new QueueWalk(tables, queue, search));
  for (;;) {
    const next = walks.reduce<Offer | undefined>(
      (best, walk) => earlier(best, walk.next()),
      undefined,
    );
    if (next === undefined) return;
    yield next.row;
    search.spend(next.row);
  }
}

interface Offer {
  readonly row: WorkRow;
  /** What claim order compares, smallest first. */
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

/** Goes round the groups of one queue. */
class QueueWalk implements Search<WaitingGroup> {
  readonly #tables: ReadonlyTables;
  readonly #search: ClaimSearch;
  /** A claim makes no item pending, so no priority joins them. */
  readonly #priorities: readonly Priority[];
  /** Where the walk stands: the place among the priorities, and the order of the group. */
  #place = 0;
  #order = 0;
  /** Where to go on in the items of a group. */
  readonly #from = new Map<Items, number>();
  /** The first item that the claimer may have of the group that was looked at last. */
  #row: WorkRow | undefined;
  #offer: Offer | undefined;

  constructor(tables: ReadonlyTables, queue: string, search: ClaimSearch) {
    this.#tables = tables;
    this.#search = search;
    this.#priorities = tables.of(WORK).own(PENDING).prioritiesOf(queue);
  }

  /** The best item of the queue that the claimer may have now. */
  next(): Offer | undefined {
    if (this.#offer === undefined || !this.#isOpen(this.#offer)) this.#offer = this.#found();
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

  /** Whether nobody was given it since, and there is still room for it. */
  #isOpen({ row }: Offer): boolean {
    return this.#tables.of(WORK).get(row.work_id) === row && this.#search.isFound(row);
  }

  #found(): Offer | undefined {
    for (; this.#place < this.#priorities.length; this.#place++) {
      const { priority, groups } = this.#priorities[this.#place] as Priority;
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

  #firstIn(items: Items | undefined): WorkRow | undefined {
    if (items === undefined || !this.mayFind(items.least)) return undefined;
    const row = items.first(this.#search, this.#from.get(items));
    this.#from.set(items, row === undefined ? Number.MAX_SAFE_INTEGER : arrivalOf(row));
    return row;
  }
}
