/**
 * Counts the items that a machine would be granted before a pending item, in the order of `claim-order.ts`. Items that
 * the machine cannot run do not count.
 *
 * If n items of its own group arrived earlier, the item is granted in round n + 1. By then, each other group of its
 * priority has had n turns, or n + 1 if that group comes first.
 */
import type { ReadonlyTables } from '../state-machine/projection.ts';
import { ClaimSearch } from '../work-queue/scheduling/claim-search.ts';
import {
  ANY_NODE,
  arrivalOf,
  type ItemTree,
  PENDING,
  type PriorityLevel,
  type WaitingGroup,
} from '../work-queue/items/pending-items.ts';
import { openQueues, queueRow } from '../work-queue/items/queues.ts';
import type { Claimer } from '../work-queue/items/shape.ts';
import { turnOrderOf } from '../work-queue/scheduling/turns.ts';
import { WORK, type WorkRow } from '../work-queue/items/work-table.ts';

/** The maximum number of items that one count examines. It runs in one turn of the event loop. */
export const EXAMINED_MAX = 10_000;

export interface ItemsAhead {
  readonly higher_priority: number;
  /** The items with the same queue, priority and group key that arrived earlier. */
  readonly earlier: number;
  /** The items with the same priority and another group key or queue, whose turns come first. */
  readonly other_groups: number;
  /** True if the counts are lower bounds, because `EXAMINED_MAX` was reached. */
  readonly is_partial: boolean;
}

/** Reports whether a claim reaches the pending item `one` before `other`. */
export function isOfferedBefore(tables: ReadonlyTables, one: WorkRow, other: WorkRow): boolean {
  if (queueRow(tables, one.queue).paused) return false;
  const lead =
    one.priority - other.priority ||
    Number(turnOrderOf(tables, other)) - Number(turnOrderOf(tables, one)) ||
    arrivalOf(other) - arrivalOf(one);
  return lead > 0;
}

/** Returns undefined before rules version 2, which has another order. */
export function countItemsAhead(
  tables: ReadonlyTables,
  row: WorkRow,
  claimer: Claimer,
): ItemsAhead | undefined {
  const order = turnOrderOf(tables, row);
  if (order === undefined) return undefined;
  const pending = tables.of(WORK).own(PENDING);
  const queues = new Set([row.queue, ...openQueues(tables, claimer.queues)]);
  const levels = [...queues].flatMap((queue) => pending.prioritiesOf(queue));
  const counter = new Counter(claimer);
  const higher = levels.filter(({ priority }) => priority > row.priority);
  const same = levels.filter(({ priority }) => priority === row.priority);
  const higher_priority = counter.sum(higher, (group) => counter.count(group, Infinity, Infinity));
  const earlier = counter.sum(same, (group) =>
    group.order === order ? counter.count(group, Infinity, arrivalOf(row)) : 0,
  );
  const other_groups = counter.sum(same, (group) =>
    group.order === order
      ? 0
      : counter.count(group, earlier + Number(group.order < order), Infinity),
  );
  return { higher_priority, earlier, other_groups, is_partial: counter.isExhausted };
}

/** Walks the trees of pending items, and skips the subtrees that a claim would skip. */
class Counter {
  readonly #search: ClaimSearch;
  readonly #mayFind: ClaimSearch['mayFind'];
  #examined = 0;

  constructor(claimer: Claimer) {
    this.#search = new ClaimSearch(claimer);
    this.#mayFind = (least) => this.#search.mayFind(least);
  }

  get isExhausted(): boolean {
    return this.#examined > EXAMINED_MAX;
  }

  sum(levels: readonly PriorityLevel[], countOf: (group: WaitingGroup) => number): number {
    let sum = 0;
    const isFound = (group: WaitingGroup): boolean => {
      sum += countOf(group);
      return this.isExhausted;
    };
    for (const { groups } of levels) groups.first({ mayFind: this.#mayFind, isFound });
    return sum;
  }

  /** Counts up to `most` items of a group that arrived before the arrival number `before`. */
  count({ targets }: WaitingGroup, most: number, before: number): number {
    const forAny = this.#countIn(targets.get(ANY_NODE), most, before);
    return forAny + this.#countIn(targets.get(this.#search.claimer.node_id), most - forAny, before);
  }

  #countIn(items: ItemTree | undefined, most: number, before: number): number {
    if (items === undefined || most === 0) return 0;
    let count = 0;
    const isFound = (row: WorkRow): boolean => {
      if (arrivalOf(row) >= before || ++this.#examined > EXAMINED_MAX) return true;
      count += Number(this.#search.isFound(row));
      return count === most;
    };
    items.first({ mayFind: this.#mayFind, isFound });
    return count;
  }
}
