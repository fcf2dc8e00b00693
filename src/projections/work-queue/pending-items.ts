/**
 * The pending items, arranged so that a claim passes over thousands that it cannot have at one look.
 *
 * ```
 *  queue ── priority ── groups, in the order of their turns ── target node ── items, in the order of arrival
 *                       └─────────── first-fit.ts ────────┘                   └─────── first-fit.ts ───────┘
 * ```
 *
 * A group is the items of one queue, priority and group key. Two tables keep this up: the table of work brings the items, and
 * the table of turns the order of the groups. A snapshot or a rollback restores their rows in any order, so a group may lack
 * either for a moment.
 */
import type { OwnIndex, Shared } from '../tables/row-index.ts';
import { FirstFit, type Ordering } from './first-fit.ts';
import { joined } from './joined-names.ts';
import { demandOfItem, include, type LeastDemand, noDemand } from './least-demand.ts';
import type { WorkRow } from './work-table.ts';

/** Places in one entry: above the most items of a batch. */
const PLACES_PER_ENTRY = 1024;

/** Where items wait that any node may have. */
export const ANY_NODE = '';

export type Grouped = Pick<WorkRow, 'queue' | 'priority' | 'group_key'>;

/** The name of a group; items without a key are together a group of their queue and priority. */
export function groupOf({ queue, priority, group_key }: Grouped): string {
  return joined(joined(queue, priority), group_key ?? '');
}

/** Where an item stands in the order of arrival: no two items have the same number. */
export function arrivalOf({
  added_index,
  position,
}: Pick<WorkRow, 'added_index' | 'position'>): number {
  return added_index * PLACES_PER_ENTRY + position;
}

export type Items = FirstFit<WorkRow>;

export const BY_ARRIVAL: Ordering<WorkRow> = { orderOf: arrivalOf, demandOf: demandOfItem };

export interface WaitingGroup {
  /** Its items, by the node that they are for. */
  readonly targets: Map<string, Items>;
  /** Of all items since the group began to wait. It may be too small, and then a claim looks at the group in vain. */
  readonly least: LeastDemand;
  /** Where it stands among the groups of its priority; undefined: nowhere. */
  priority: Priority | undefined;
  order: number;
}

const BY_TURN: Ordering<WaitingGroup> = {
  orderOf: ({ order }) => order,
  demandOf: ({ least }) => least,
};

/** The groups that wait at one priority of a queue. */
export interface Priority {
  readonly priority: number;
  readonly groups: FirstFit<WaitingGroup>;
}

function ifPending(row: WorkRow | undefined): WorkRow | undefined {
  return row?.status === 'pending' ? row : undefined;
}

export class PendingItems implements OwnIndex<WorkRow> {
  /** As many as there are items, at most: what is empty goes. */
  readonly #groups = new Map<string, WaitingGroup>();
  /** By queue, the highest first. Likewise. */
  readonly #priorities = new Map<string, readonly Priority[]>();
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

  /** Whether an item of the group waits, for whichever node. */
  has(group: string): boolean {
    return (this.#groups.get(group)?.targets.size ?? 0) > 0;
  }

  /** The priorities at which groups wait, the highest first. */
  prioritiesOf(queue: string): readonly Priority[] {
    return this.#priorities.get(queue) ?? [];
  }

  /** Gives a group its place among those of its priority, or another one. */
  place(grouped: Grouped, order: number): void {
    const group = this.#group(groupOf(grouped));
    group.priority?.groups.take(group);
    group.priority ??= this.#priority(grouped);
    group.order = order;
    group.priority.groups.put(group);
  }

  /** Takes the place of a group away. */
  displace(grouped: Grouped): void {
    const name = groupOf(grouped);
    const group = this.#group(name);
    group.priority?.groups.take(group);
    group.priority = undefined;
    this.#dropIfEmpty(name, group);
    const left = this.prioritiesOf(grouped.queue).filter(({ groups }) => !groups.isEmpty);
    if (left.length === 0) this.#priorities.delete(grouped.queue);
    else this.#priorities.set(grouped.queue, left);
  }

  #priority({ queue, priority }: Grouped): Priority {
    const all = this.prioritiesOf(queue);
    const known = all.find((other) => other.priority === priority);
    if (known !== undefined) return known;
    const added = { priority, groups: new FirstFit(BY_TURN) };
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
    include(group.least, items.least);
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

function itemsFor({ targets }: WaitingGroup, { target_node }: WorkRow): Items {
  const target = target_node ?? ANY_NODE;
  let items = targets.get(target);
  if (items === undefined) targets.set(target, (items = new FirstFit(BY_ARRIVAL)));
  return items;
}

/** An index of the table of work; `own` finds it there. */
export const PENDING = (shared: Shared): PendingItems => shared(PendingItems);
