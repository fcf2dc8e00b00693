/** Orders the items of a file so that each follows those that it depends on, and otherwise as the file has them. */
import type { Faults } from './faults.ts';
import type { FileItem } from './items.ts';

export function dependenciesOf({ item }: FileItem): readonly string[] {
  return item.depends_on ?? [];
}

/** Adds a fault for each cycle. */
export function orderItems(items: readonly FileItem[], faults: Faults): readonly FileItem[] {
  const search = new OrderSearch(items, faults);
  for (const item of items) search.place(item);
  return [...search.placed];
}

/** Searches depth first with its own stack, because a chain can be as long as the file. */
class OrderSearch {
  readonly placed = new Set<FileItem>();
  readonly #byId: ReadonlyMap<string, FileItem>;
  readonly #faults: Faults;
  /** The items on the way from the start, each with the dependencies that are left to visit. */
  readonly #open = new Map<FileItem, FileItem[]>();
  readonly #stack: FileItem[] = [];

  constructor(items: readonly FileItem[], faults: Faults) {
    this.#byId = new Map(items.map((item) => [item.work_id, item]));
    this.#faults = faults;
  }

  place(start: FileItem): void {
    this.#enter(start);
    for (let item = this.#stack.at(-1); item !== undefined; item = this.#stack.at(-1)) {
      const next = (this.#open.get(item) as FileItem[]).shift();
      if (next === undefined) this.#leave(item);
      else if (this.#open.has(next)) this.#reportCycle(item, next);
      else this.#enter(next);
    }
  }

  #enter(item: FileItem): void {
    if (this.placed.has(item)) return;
    this.#stack.push(item);
    this.#open.set(
      item,
      dependenciesOf(item).flatMap((id) => this.#byId.get(id) ?? []),
    );
  }

  #leave(item: FileItem): void {
    this.#stack.pop();
    this.#open.delete(item);
    this.placed.add(item);
  }

  #reportCycle(item: FileItem, next: FileItem): void {
    const way =
      next === item ? 'itself' : `${next.work_id} (line ${next.line}), which waits for it`;
    this.#faults.add(item.line, `${item.work_id} waits for ${way}; remove a dependency`);
  }
}
