/**
 * A table as it was at an earlier index, without a copy of it.
 *
 * ```
 *  the live table, without the rows that have changed since   +   the earlier values of those rows
 * ```
 *
 * The cost depends only on the number of changed rows. An index or counter of those rows is built on first use.
 */
import { assert } from '../../base/assert.ts';
import {
  compareKeys,
  type IndexKey,
  type OrderedIndex,
  type ReadonlyOrderedIndex,
} from './ordered-index.ts';
import { createRowIndex, type RowIndex } from './row-index.ts';
import { type StoredRow, unpackRow } from './row-store.ts';
import type { ReadonlyTable, TableDefinition } from './table.ts';

/** The reads that lists use. */
type ListedTable<Row> = Pick<
  ReadonlyTable<Row>,
  'definition' | 'get' | 'has' | 'rows' | 'index' | 'at' | 'select' | 'count'
>;

/** The difference between the earlier and the live value of a counter. */
class CounterOffset<Row> {
  readonly #label: (row: Row) => string | undefined;
  readonly #offsets = new Map<string | undefined, number>();

  constructor(label: (row: Row) => string | undefined) {
    this.#label = label;
  }

  of(label: string | undefined): number {
    return this.#offsets.get(label) ?? 0;
  }

  replace(from: Row | undefined, to: Row | undefined): void {
    this.#shift(from, -1);
    this.#shift(to, 1);
  }

  #shift(row: Row | undefined, by: number): void {
    if (row === undefined) return;
    const label = this.#label(row);
    this.#offsets.set(label, this.of(label) + by);
  }
}

export class EarlierTable<Row> implements ListedTable<Row> {
  readonly definition: TableDefinition<Row>;
  readonly #live: ReadonlyTable<Row>;
  /** The earlier rows by key. Undefined stands for a row that did not exist. */
  readonly #earlier = new Map<string, StoredRow<Row> | undefined>();
  readonly #indexes = new Map<string, RowIndex<Row>>();
  readonly #counters = new Map<string, CounterOffset<Row>>();

  constructor(live: ReadonlyTable<Row>) {
    this.definition = live.definition;
    this.#live = live;
  }

  /** Takes back one change. Changes must be taken back newest first. */
  undo(key: string, before: StoredRow<Row> | undefined): void {
    for (const counter of this.#counters.values())
      counter.replace(this.get(key), this.#read(key, before));
    this.#keep(key, before);
  }

  /**
   * Hides a change that the live table has just made. All changes must be hidden, in order, before the next read.
   * @returns whether the replaced row had to be kept
   */
  hide(key: string, before: StoredRow<Row> | undefined, after: Row | undefined): boolean {
    for (const counter of this.#counters.values()) counter.replace(after, this.#read(key, before));
    if (this.#earlier.has(key)) return false;
    this.#keep(key, before);
    return true;
  }

  get(key: string): Row | undefined {
    return this.#earlier.has(key) ? this.#read(key, this.#earlier.get(key)) : this.#live.get(key);
  }

  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  *rows(): IterableIterator<Row> {
    for (const row of this.#live.rows())
      if (!this.#earlier.has(this.definition.key(row))) yield row;
    yield* [...this.#earlier].flatMap(([key, kept]) => this.#read(key, kept) ?? []);
  }

  /** The result is valid until the next change. */
  index(name: string): ReadonlyOrderedIndex {
    const live = this.#live.index(name);
    if (this.#earlier.size === 0) return live;
    const earlier = this.#indexes.get(name) ?? this.#buildIndex(name);
    return new MergedIndex(live, earlier.ordered, this.#earlier);
  }

  at(tuple: IndexKey): Row {
    return this.get(tuple.at(-1) as string) as Row;
  }

  *select(index: string, prefix: IndexKey): Generator<Row> {
    for (const tuple of this.index(index).scan(prefix)) yield this.at(tuple);
  }

  count(counter: string, label: string): number {
    const live = this.#live.count(counter, label);
    return live + (this.#counters.get(counter) ?? this.#buildCounter(counter)).of(label);
  }

  #read(key: string, kept: StoredRow<Row> | undefined): Row | undefined {
    return kept === undefined ? undefined : unpackRow(this.definition.packing, key, kept);
  }

  #keep(key: string, kept: StoredRow<Row> | undefined): void {
    for (const index of this.#indexes.values()) {
      index.plan(this.#read(key, this.#earlier.get(key)), this.#read(key, kept));
      index.move(key);
    }
    this.#earlier.set(key, kept);
  }

  #buildIndex(name: string): RowIndex<Row> {
    const { indexes, sparse } = this.definition;
    const definition = { ...indexes, ...sparse?.indexes }[name];
    assert(definition !== undefined, 'the table declares the index', name);
    const index = createRowIndex(definition);
    for (const [key, kept] of this.#earlier) {
      index.plan(undefined, this.#read(key, kept));
      index.move(key);
    }
    this.#indexes.set(name, index);
    return index;
  }

  #buildCounter(name: string): CounterOffset<Row> {
    const label = this.definition.counters?.[name];
    assert(label !== undefined, 'the table declares the counter', name);
    const counter = new CounterOffset(label);
    for (const key of this.#earlier.keys()) counter.replace(this.#live.get(key), this.get(key));
    this.#counters.set(name, counter);
    return counter;
  }
}

type Step = 'next' | 'previous';
const SIGN: Readonly<Record<Step, number>> = { next: 1, previous: -1 };

/** The tuples of the live index whose rows are unchanged, merged with those of the earlier rows. */
class MergedIndex implements ReadonlyOrderedIndex {
  // The casts in the constructor are safe because `previous` is called only on indexes that have it.
  readonly #live: OrderedIndex;
  readonly #earlier: OrderedIndex;
  readonly #changed: ReadonlyMap<string, unknown>;

  constructor(
    live: ReadonlyOrderedIndex,
    earlier: ReadonlyOrderedIndex,
    changed: ReadonlyMap<string, unknown>,
  ) {
    this.#live = live as OrderedIndex;
    this.#earlier = earlier as OrderedIndex;
    this.#changed = changed;
  }

  get size(): number {
    return [...this.scan([])].length;
  }

  first(prefix: IndexKey): IndexKey | undefined {
    return this.next(prefix, prefix);
  }

  next(bound: IndexKey, prefix: IndexKey): IndexKey | undefined {
    return this.#nearest('next', bound, prefix);
  }

  previous(bound: IndexKey, prefix: IndexKey): IndexKey | undefined {
    return this.#nearest('previous', bound, prefix);
  }

  *scan(prefix: IndexKey, behind = prefix): Generator<IndexKey> {
    for (let at = this.next(behind, prefix); at !== undefined; at = this.next(at, prefix)) yield at;
  }

  /** Stops skipping changed rows at the nearest earlier tuple, so that a whole scan skips each of them once. */
  #nearest(step: Step, bound: IndexKey, prefix: IndexKey): IndexKey | undefined {
    const earlier = this.#earlier[step](bound, prefix);
    const isNearer = (tuple: IndexKey | undefined): tuple is IndexKey =>
      tuple !== undefined &&
      (earlier === undefined || SIGN[step] * compareKeys(tuple, earlier) < 0);
    let live = this.#live[step](bound, prefix);
    for (; isNearer(live); live = this.#live[step](live, prefix))
      if (!this.#changed.has(live.at(-1) as string)) return live;
    return earlier;
  }
}
