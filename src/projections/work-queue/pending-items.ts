/**
 * The pending items, to be searched: by group (those of one queue, priority and group key), and within it by the node that
 * they are for, so that a claim does not look at work for other nodes.
 */
import type { OwnIndex } from '../machine/row-index.ts';
import { FirstFit } from './first-fit.ts';
import { joined } from './joined-names.ts';
import type { WorkRow } from './work-table.ts';

type GroupOf = Pick<WorkRow, 'queue' | 'priority' | 'group_key'>;

/** The name of a group; items without a key are together a group of their queue and priority. */
export function groupOf({ queue, priority, group_key }: GroupOf): string {
  return joined(joined(queue, priority), group_key ?? '');
}

/** Where items wait that any node may have. */
export const ANY_NODE = '';

function ifPending(row: WorkRow | undefined): WorkRow | undefined {
  return row?.status === 'pending' ? row : undefined;
}

type Targets = Map<string, FirstFit>;

export class PendingItems implements OwnIndex<WorkRow> {
  /** As many as there are items, at most: what is empty goes. */
  readonly #groups = new Map<string, Targets>();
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
    return this.#groups.has(group);
  }

  /** The items of a group that waits, by the node that they are for. */
  of(group: string): ReadonlyMap<string, FirstFit> | undefined {
    return this.#groups.get(group);
  }

  #put(row: WorkRow): void {
    const [group, target] = [groupOf(row), row.target_node ?? ANY_NODE];
    let targets = this.#groups.get(group);
    if (targets === undefined) this.#groups.set(group, (targets = new Map()));
    let items = targets.get(target);
    if (items === undefined) targets.set(target, (items = new FirstFit()));
    items.put(row);
  }

  #take(row: WorkRow): void {
    const [group, target] = [groupOf(row), row.target_node ?? ANY_NODE];
    // A pending item has its place.
    const targets = this.#groups.get(group) as Targets;
    const items = targets.get(target) as FirstFit;
    items.take(row);
    if (items.isEmpty) targets.delete(target);
    if (targets.size === 0) this.#groups.delete(group);
  }
}

/** Made by the table of work; `own` finds it there. */
export const PENDING = (): PendingItems => new PendingItems();
