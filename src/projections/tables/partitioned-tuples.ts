/**
 * Sorted tuples, partitioned by their first part. The first part must have few distinct values, like a status.
 *
 * Rows mostly pass through a status in FIFO order. In a single sorted list, those insertions and removals fall in the
 * middle and each takes about twenty string comparisons. In a partition they fall at the ends, which `SortedTuples`
 * checks first.
 */
import { SortedTuples, type Tuple } from './sorted-tuples.ts';

export type Tuples = Pick<SortedTuples, keyof SortedTuples>;

export class PartitionedTuples implements Tuples {
  /** The partitions, sorted by their first part. Empty partitions are not removed. */
  #partitions = new Map<unknown, SortedTuples>();
  #first: SortedTuples | undefined;

  get size(): number {
    return [...this.#partitions.values()].reduce((sum, { size }) => sum + size, 0);
  }

  fits(tuple: Tuple): boolean {
    return this.#first?.fits(tuple) ?? true;
  }

  add(tuple: Tuple, key: string): boolean {
    return (this.#partitions.get(tuple[0]) ?? this.#begin(tuple[0])).add(tuple, key);
  }

  delete(tuple: Tuple, key: string): boolean {
    return this.#partitions.get(tuple[0])?.delete(tuple, key) ?? false;
  }

  above(bound: Tuple): Tuple | undefined {
    const [first] = this.behind(bound);
    return first;
  }

  below(bound: Tuple): Tuple | undefined {
    for (const partition of [...this.#partitions.values()].reverse()) {
      const found = partition.below(bound);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  *from(bound: Tuple): Generator<Tuple> {
    for (const partition of this.#partitions.values()) yield* partition.from(bound);
  }

  *behind(bound: Tuple): Generator<Tuple> {
    for (const partition of this.#partitions.values()) yield* partition.behind(bound);
  }

  #begin(word: unknown): SortedTuples {
    const partition = new SortedTuples();
    const all = [...this.#partitions, [word, partition] as const];
    this.#partitions = new Map(
      all.sort(([one], [other]) => (String(one) < String(other) ? -1 : 1)),
    );
    this.#first ??= partition;
    return partition;
  }
}
