/** A sorted map from string keys to bytes, with range queries. */
export class SortedBytes {
  readonly #values: Map<string, Buffer>;
  readonly #keys: string[];

  constructor(values: ReadonlyMap<string, Buffer> = new Map()) {
    this.#values = new Map(values);
    this.#keys = [...values.keys()].sort();
  }

  /** All pairs, unsorted. */
  get all(): ReadonlyMap<string, Buffer> {
    return this.#values;
  }

  get(key: string): Buffer | undefined {
    return this.#values.get(key);
  }

  set(key: string, value: Buffer): void {
    if (!this.#values.has(key)) this.#keys.splice(this.#lowerBound(key), 0, key);
    this.#values.set(key, value);
  }

  delete(key: string): void {
    if (this.#values.delete(key)) this.#keys.splice(this.#lowerBound(key), 1);
  }

  /** Returns the keys in [from, to], in order. */
  within(from: string, to: string): readonly string[] {
    const begin = this.#lowerBound(from);
    let end = begin;
    while (end < this.#keys.length && this.#keys[end]! <= to) end += 1;
    return this.#keys.slice(begin, end);
  }

  first(from: string, to: string): string | undefined {
    const key = this.#keys[this.#lowerBound(from)];
    return key !== undefined && key <= to ? key : undefined;
  }

  last(from: string, to: string): string | undefined {
    const place = this.#lowerBound(to);
    const key = this.#keys[place] === to ? to : this.#keys[place - 1];
    return key !== undefined && key >= from ? key : undefined;
  }

  /** Returns the position of the first key that is not less than `key`. */
  #lowerBound(key: string): number {
    let [low, high] = [0, this.#keys.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#keys[middle]! < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
