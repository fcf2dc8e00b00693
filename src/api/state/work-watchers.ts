/** Tells parked reads about changes of the items that they wait for. It costs nothing while no read is parked. */
import type { AppliedEntry } from '../../projections/state-machine/state-machine.ts';
import { isAwaited } from '../../projections/work-queue/items/dependency-failures.ts';
import { isEnded, WORK, type WorkRow } from '../../projections/work-queue/items/work-table.ts';
import type { Group } from '../../protocols/group/group.ts';

export interface WorkWatcher {
  readonly work_ids: readonly string[];
  /** Called when a watched item changes. It is over if it has ended or was removed. */
  readonly onChange: (work_id: string, isOver: boolean) => void;
  /** Called when any item may have become blocked, and when a snapshot replaces the tables. */
  readonly onDoubt: () => void;
}

const WATCHERS = new WeakMap<Group, WorkWatchers>();

/** Starts to watch items, and returns a function that ends the watch. */
export function watchWork(group: Group, watcher: WorkWatcher): () => void {
  const watchers = WATCHERS.get(group) ?? new WorkWatchers(group);
  WATCHERS.set(group, watchers);
  watchers.add(watcher);
  return () => watchers.remove(watcher);
}

class WorkWatchers {
  readonly #group: Group;
  readonly #all = new Set<WorkWatcher>();
  readonly #byItem = new Map<string, Set<WorkWatcher>>();
  /** The watchers that have not been told of a doubt. Each is told once. */
  readonly #undoubting = new Set<WorkWatcher>();
  #unlisten: () => void = () => undefined;

  constructor(group: Group) {
    this.#group = group;
  }

  add(watcher: WorkWatcher): void {
    if (this.#all.size === 0)
      this.#unlisten = this.#group.onApplied(
        (applied) => this.#applied(applied),
        () => this.#doubt(),
      );
    this.#all.add(watcher);
    this.#undoubting.add(watcher);
    for (const id of watcher.work_ids)
      this.#byItem.set(id, (this.#byItem.get(id) ?? new Set()).add(watcher));
  }

  remove(watcher: WorkWatcher): void {
    this.#all.delete(watcher);
    this.#undoubting.delete(watcher);
    for (const id of watcher.work_ids) this.#unwatch(id, watcher);
    if (this.#all.size === 0) this.#unlisten();
  }

  #unwatch(work_id: string, watcher: WorkWatcher): void {
    const watchers = this.#byItem.get(work_id);
    watchers?.delete(watcher);
    if (watchers?.size === 0) this.#byItem.delete(work_id);
  }

  #applied({ changes }: AppliedEntry): void {
    for (const { table, key, after } of changes)
      if (table.definition === WORK) this.#changed(key, after as WorkRow | undefined);
  }

  #changed(work_id: string, row: WorkRow | undefined): void {
    const isOver = row === undefined || isEnded(row);
    this.#tell(work_id, isOver);
    // A completed item is not awaited any more.
    if (isOver && isAwaited(this.#group.machine.tables, work_id)) this.#doubt();
  }

  #tell(work_id: string, isOver: boolean): void {
    for (const watcher of this.#byItem.get(work_id) ?? []) watcher.onChange(work_id, isOver);
  }

  #doubt(): void {
    for (const watcher of this.#undoubting) watcher.onDoubt();
    this.#undoubting.clear();
  }
}
