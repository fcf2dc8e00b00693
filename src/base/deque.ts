/**
 * A double-ended queue whose `shift` takes amortized constant time, unlike `Array.shift`. The reference to a removed
 * item is cleared immediately. If it were kept until the next compaction, the item and everything it refers to would be
 * promoted to the old generation of the heap.
 */

/** The minimum number of unused slots at the front that makes a compaction worthwhile. */
const COMPACT_FROM = 64;

export class Deque<Item> {
  #items: (Item | undefined)[] = [];
  #head = 0;

  get length(): number {
    return this.#items.length - this.#head;
  }

  /** Returns the item at `position`. A negative position counts from the back. */
  at(position: number): Item | undefined {
    if (position < 0) return this.length + position < 0 ? undefined : this.#items.at(position);
    return this.#items[this.#head + position];
  }

  /** Replaces the existing item at `position`, counted from the front. */
  set(position: number, item: Item): void {
    this.#items[this.#head + position] = item;
  }

  push(item: Item): void {
    this.#items.push(item);
  }

  pop(): Item | undefined {
    return this.length === 0 ? undefined : this.#items.pop();
  }

  shift(): Item | undefined {
    if (this.length === 0) return undefined;
    const item = this.#items[this.#head];
    this.#items[this.#head] = undefined;
    this.#head += 1;
    this.#compact();
    return item;
  }

  clear(): void {
    this.#items = [];
    this.#head = 0;
  }

  /** Drops the unused slots at the front once they make up at least half of the array. */
  #compact(): void {
    if (this.#head < COMPACT_FROM || this.#head * 2 < this.#items.length) return;
    this.#items = this.#items.slice(this.#head);
    this.#head = 0;
  }
}
