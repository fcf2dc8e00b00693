/**
 * An index of pending items that lets a claim skip thousands of ineligible items with one comparison.
 *
 * ```
 *  queue ── priority ── groups, in the order of their turns ── target node ── items, in the order of arrival
 *                       └─────────── first-fit.ts ────────┘                   └─────── first-fit.ts ───────┘
 * ```
 *
 * A group consists of the items with the same queue, priority and group key. The work table supplies the items, and the
 * turns table supplies the order of the groups. A snapshot or a rollback restores rows in any order, so a group may
 * temporarily lack either.
 */
import type { CustomIndex, SharedInstances } from '../../tables/row-index.ts';
import { FirstFitTree, type Ordering } from './first-fit.ts';
import { internKey } from './interned-keys.ts';
import { demandOfItem, mergeDemand, type LeastDemand, noDemand } from './least-demand.ts';
import type { WorkRow } from './work-row.ts';

/** The arrival numbers reserved per entry. Must exceed the maximum batch size. */
const POSITIONS_PER_ENTRY = 1024;

/** The target key for items that any node may claim. */
export const ANY_NODE = '';

export type GroupFields = Pick<WorkRow, 'queue' | 'priority' | 'group_key'>;

/** Returns the name of an item's group. Items without a group key form one group per queue and priority. */
export function groupOf({ queue, priority, group_key }: GroupFields): string {
  return internKey(internKey(queue, priority), group_key ?? '');
}

/** Returns an item's arrival number, which is unique and increases in order of arrival. */
export function arrivalOf({
  added_index,
  position,
}: Pick<WorkRow, 'added_index' | 'position'>): number {
  return added_index * POSITIONS_PER_ENTRY + position;
}

export type ItemTree = FirstFitTree<WorkRow>;

export const BY_ARRIVAL: Ordering<WorkRow> = { orderOf: arrivalOf, demandOf: demandOfItem };

export interface WaitingGroup {
  /** The group's items, by target node. */
  readonly targets: Map<string, ItemTree>;
  /**
   * The least demand of all items since the group began to wait. It may be too low, which only causes a wasted search.
   */
  readonly least: LeastDemand;
  /** The priority level that contains the group, or undefined if the group is not in the turn order. */
  priority: PriorityLevel | undefined;
  order: number;
}

const BY_TURN: Ordering<WaitingGroup> = {
  orderOf: ({ order }) => order,
  demandOf: ({ least }) => least,
};

/** The groups that wait at one priority of a queue. */
export interface PriorityLevel {
  readonly priority: number;
  readonly groups: FirstFitTree<WaitingGroup>;
}

function ifPending(row: WorkRow | undefined): WorkRow | undefined {
  return row?.status === 'pending' ? row : undefined;
}

export class PendingItems implements CustomIndex<WorkRow> {
  /** The groups by name. Empty groups are removed, so there are no more groups than items. */
  readonly #groups = new Map<string, WaitingGroup>();
  /** The priority levels of each queue, highest first. Empty levels are removed. */
  readonly #priorities = new Map<string, readonly PriorityLevel[]>();
  #from: WorkRow | undefined;
  #to: WorkRow | undefined;

  plan(before: WorkRow | undefined, after: WorkRow | undefined): void {
    this.#from = ifPending(before);
    this.#to = ifPending(after);
  }

  move(): void {
    if (this.#from !== undefined) this.#take(this.#from);
    if (this.#to !== undefined) this.#put(this.#to);
    this.#from = undefined;
    this.#to = undefined;
  }

  /** Reports whether the group has a pending item for any target. */
  has(group: string): boolean {
    return (this.#groups.get(group)?.targets.size ?? 0) > 0;
  }

  /** Returns the priority levels of a queue that have waiting groups, highest first. */
  prioritiesOf(queue: string): readonly PriorityLevel[] {
    return this.#priorities.get(queue) ?? [];
  }

  /** Inserts a group into the turn order of its priority, or moves it to a new position. */
  place(grouped: GroupFields, order: number): void {
    const group = this.#group(groupOf(grouped));
    group.priority?.groups.take(group);
    group.priority ??= this.#priority(grouped);
    group.order = order;
    group.priority.groups.put(group);
  }

  /** Removes a group from the turn order. */
  removeFromOrder(grouped: GroupFields): void {
    const name = groupOf(grouped);
    const group = this.#group(name);
    group.priority?.groups.take(group);
    group.priority = undefined;
    this.#dropIfEmpty(name, group);
    const left = this.prioritiesOf(grouped.queue).filter(({ groups }) => !groups.isEmpty);
    if (left.length === 0) this.#priorities.delete(grouped.queue);
    else this.#priorities.set(grouped.queue, left);
  }

  #priority({ queue, priority }: GroupFields): PriorityLevel {
    const all = this.prioritiesOf(queue);
    const known = all.find((other) => other.priority === priority);
    if (known !== undefined) return known;
    const added = { priority, groups: new FirstFitTree(BY_TURN) };
    this.#priorities.set(
      queue,
      [...all, added].sort((one, other) => other.priority - one.priority),
    );
    return added;
  }

  #group(name: string): WaitingGroup {
    const known = this.#groups.get(name);
    if (known !== undefined) return known;
    const group: WaitingGroup = {
      targets: new Map(),
      least: noDemand(),
      priority: undefined,
      order: 0,
    };
    this.#groups.set(name, group);
    return group;
  }

  #put(row: WorkRow): void {
    const group = this.#group(groupOf(row));
    const items = itemsFor(group, row);
    items.put(row);
    mergeDemand(group.least, items.least);
    group.priority?.groups.lower(group);
  }

  #take(row: WorkRow): void {
    const name = groupOf(row);
    const group = this.#group(name);
    const items = itemsFor(group, row);
    items.take(row);
    if (items.isEmpty) group.targets.delete(row.target_node ?? ANY_NODE);
    this.#dropIfEmpty(name, group);
  }

  #dropIfEmpty(name: string, { targets, priority }: WaitingGroup): void {
    if (targets.size === 0 && priority === undefined) this.#groups.delete(name);
  }
}

function itemsFor({ targets }: WaitingGroup, { target_node }: WorkRow): ItemTree {
  const target = target_node ?? ANY_NODE;
  let items = targets.get(target);
  if (items === undefined) targets.set(target, (items = new FirstFitTree(BY_ARRIVAL)));
  return items;
}

/** The definition of this index on the work table. Pass it to `own` to get the instance. */
export const PENDING = (shared: SharedInstances): PendingItems => shared(PendingItems);
