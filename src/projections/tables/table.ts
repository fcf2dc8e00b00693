/**
 * The basic data structure of all projections: a table of immutable rows by key.
 *
 * A row is never modified, only replaced. Each replacement is recorded in the undo ring together with the previous row.
 * That record supports rollback, the change feed, reads at a recent index and the snapshot cut. Secondary indexes and
 * counters are derived from the rows and are never stored.
 */
import { assert } from '../../base/assert.ts';
import { type StoredRow, RowStore, type Packing } from './row-store.ts';
import type { IndexKey, ReadonlyOrderedIndex } from './ordered-index.ts';
import { RisingIndex } from './rising-index.ts';
import {
  type IndexDefinition,
  type CustomIndex,
  createRowIndex,
  type RowIndex,
  type SharedInstances,
  type SparseDefinition,
  SparseIndexes,
} from './row-index.ts';
import { type HeavyColumns, RowBytes } from './row-bytes.ts';

/**
 * A column that a later rules version added. Until that version is in force, every row holds `before`. The column is
 * then neither hashed nor written to snapshots, because older builds must be able to read them.
 */
export interface LaterColumn {
  readonly since: number;
  readonly before: unknown;
}

/** The module-level definition of a table. The state machine of each group creates its own table from it. */
export interface TableDefinition<Row> {
  /** Name of the table. It is unique within the state machine and part of the canonical encoding. */
  readonly name: string;
  readonly key: (row: Row) => string;
  /** The columns in encoding order. Must list every column of Row exactly once. */
  readonly columns: readonly (keyof Row & string)[];
  /** The rules version that introduced the table. The table is empty until that version is in force. Default: 1. */
  readonly since?: number;
  /** Columns that were added after the table was introduced, by name. */
  readonly later?: Readonly<Record<string, LaterColumn>>;
  readonly indexes?: Readonly<Record<string, IndexDefinition<Row>>>;
  /**
   * Additional indexes that contain only the rows for which `applies` is true. Changes to other rows skip all of them
   * with one check.
   */
  readonly sparse?: SparseDefinition<Row>;
  /** Factories of custom indexes. Each table creates its own instances. */
  readonly own?: readonly ((shared: SharedInstances) => CustomIndex<Row>)[];
  /** Each counter counts the rows per label. Rows without a label are not counted. */
  readonly counters?: Readonly<Record<string, (row: Row) => string | undefined>>;
  /** Packs rows into strings. Useful for tables that retain many rarely read rows. */
  readonly packing?: Packing<Row>;
  /** The variable-size columns. Omit this field if all rows are small. */
  readonly heavy?: HeavyColumns<Row>;
  /**
   * Returns an equal Row that takes as little memory as a row created by the rules. Applied to rows loaded from a
   * snapshot.
   */
  readonly compact?: (row: Row) => unknown;
}

/** The read-only view of a table that rules and queries use. */
export interface ReadonlyTable<Row> {
  readonly definition: TableDefinition<Row>;
  readonly size: number;
  /** Bytes in the heavy columns of ended rows. */
  readonly endedPayloadBytes: number;
  get(key: string): Row | undefined;
  has(key: string): boolean;
  /** Returns all rows in unspecified order. Use it for snapshots and statistics, never for decisions. */
  rows(): IterableIterator<Row>;
  index(name: string): ReadonlyOrderedIndex;
  /** Returns the custom index that the factory `make` created for this table. */
  own<Index>(make: (shared: SharedInstances) => Index): Index;
  /** Returns the row that an index tuple refers to. */
  at(tuple: IndexKey): Row;
  /** Yields the rows whose tuples in the index begin with `prefix`, in index order. */
  select(index: string, prefix: IndexKey): Generator<Row>;
  /** Yields the rows whose number in a rising index is at most `at`, in order. */
  passed(index: string, at: number): Generator<Row>;
  /**
   * Returns a lower bound on the smallest number above `at` in a rising index, or undefined if no number is above `at`.
   */
  soonest(index: string, at: number): number | undefined;
  count(counter: string, label: string): number;
  counts(counter: string): ReadonlyMap<string, number>;
}

/** The writable view of a table that folds use. */
export interface WritableTable<Row> extends ReadonlyTable<Row> {
  /** Inserts or replaces a row. */
  put(row: Row): void;
  /** Removes a row if it exists. */
  remove(key: string): void;
}

/**
 * Callback for every row change. `before` is undefined for an insertion, and `after` is undefined for a removal.
 * `before` is in stored form (see `Table.read`).
 */
export type ChangeRecorder = (
  table: Table<unknown>,
  key: string,
  before: unknown,
  after: unknown,
) => void;

/** Counts rows per label. A label is removed when its count reaches zero. */
class RowCounter<Row> {
  readonly counts = new Map<string, number>();
  readonly #label: (row: Row) => string | undefined;
  #from: string | undefined;
  #to: string | undefined;

  constructor(label: (row: Row) => string | undefined) {
    this.#label = label;
  }

  count(label: string): number {
    return this.counts.get(label) ?? 0;
  }

  plan(before: Row | undefined, after: Row | undefined): void {
    const from = this.#labelOf(before);
    this.#to = this.#labelOf(after);
    this.#from = from;
  }

  move(): void {
    if (this.#from === this.#to) return;
    this.#shift(this.#from, -1);
    this.#shift(this.#to, 1);
  }

  #labelOf(row: Row | undefined): string | undefined {
    return row === undefined ? undefined : this.#label(row);
  }

  #shift(label: string | undefined, by: 1 | -1): void {
    if (label === undefined) return;
    const count = this.count(label) + by;
    if (count === 0) this.counts.delete(label);
    else this.counts.set(label, count);
  }
}

export class Table<Row> implements WritableTable<Row> {
  readonly definition: TableDefinition<Row>;
  readonly #rows: RowStore<Row>;
  readonly #indexes: ReadonlyMap<string, RowIndex<Row>>;
  readonly #own: ReadonlyMap<unknown, CustomIndex<Row>>;
  readonly #counters: ReadonlyMap<string, RowCounter<Row>>;
  readonly #bytes: RowBytes<Row>;
  readonly #derived: readonly CustomIndex<Row>[];
  readonly #record: ChangeRecorder;

  /** @param shared may be omitted if the table shares no index with other tables */
  constructor(
    definition: TableDefinition<Row>,
    record: ChangeRecorder,
    shared: SharedInstances = (kind) => new kind(),
  ) {
    this.definition = definition;
    this.#record = record;
    this.#rows = new RowStore(definition.packing);
    const dense = mapValues(definition.indexes, (index) => createRowIndex(index));
    const sparse = SparseIndexes.of(definition.sparse);
    this.#indexes = new Map([...dense, ...sparse.flatMap(({ named }) => named)]);
    this.#counters = mapValues(definition.counters, (label) => new RowCounter(label));
    this.#own = new Map((definition.own ?? []).map((make) => [make, make(shared)]));
    this.#bytes = new RowBytes(
      definition.columns.length,
      definition.packing !== undefined,
      definition.heavy,
    );
    this.#derived = [
      ...dense.values(),
      ...sparse,
      ...this.#own.values(),
      ...this.#counters.values(),
      ...(definition.heavy === undefined ? [] : [this.#bytes]),
    ];
  }

  /** The rising indexes of the table, which advance with log time. */
  get rising(): readonly RisingIndex<Row>[] {
    return [...this.#indexes.values()].filter((index) => index instanceof RisingIndex);
  }

  get size(): number {
    return this.#rows.size;
  }

  /** Estimated memory of all rows, in bytes. */
  get bytes(): number {
    return this.#bytes.of(this.size);
  }

  /** Estimated memory of the ended rows, in bytes. */
  get endedBytes(): number {
    return this.#bytes.endedBytes;
  }

  get endedPayloadBytes(): number {
    return this.#bytes.endedPayloadBytes;
  }

  get(key: string): Row | undefined {
    return this.#rows.get(key);
  }

  has(key: string): boolean {
    return this.#rows.has(key);
  }

  rows(): IterableIterator<Row> {
    return this.#rows.rows();
  }

  /** Returns all keys and stored rows, so that a snapshot can encode them in slices. */
  all(): ReturnType<RowStore<Row>['all']> {
    return this.#rows.all();
  }

  /** Converts a row from its stored form to an object. */
  read(key: string, kept: StoredRow<Row>): Row {
    return this.#rows.read(key, kept);
  }

  index(name: string): ReadonlyOrderedIndex {
    const found = this.#indexes.get(name);
    assert(found !== undefined, 'the table declares the index', name);
    return found.ordered;
  }

  own<Index>(make: (shared: SharedInstances) => Index): Index {
    const found = this.#own.get(make);
    assert(found !== undefined, 'the table declares the index');
    // The map pairs each factory with the index that it created.
    return found as Index;
  }

  at(tuple: IndexKey): Row {
    const row = this.#rows.get(tuple.at(-1) as string);
    assert(row !== undefined, 'an index tuple ends in the key of a row');
    return row;
  }

  *select(index: string, prefix: IndexKey): Generator<Row> {
    for (const tuple of this.index(index).scan(prefix)) yield this.at(tuple);
  }

  *passed(index: string, at: number): Generator<Row> {
    for (const tuple of this.#risingOf(index).upTo(at)) yield this.at(tuple);
  }

  soonest(index: string, at: number): number | undefined {
    return this.#risingOf(index).soonest(at);
  }

  count(counter: string, label: string): number {
    return this.counts(counter).get(label) ?? 0;
  }

  counts(counter: string): ReadonlyMap<string, number> {
    const found = this.#counters.get(counter);
    assert(found !== undefined, 'the table declares the counter', counter);
    return found.counts;
  }

  put(row: Row): void {
    this.replace(this.definition.key(row), row);
  }

  remove(key: string): void {
    if (this.#rows.has(key)) this.replace(key, undefined);
  }

  /**
   * Replaces a row and records the change. All writes by folds go through this method. If it throws, the table is
   * unchanged.
   */
  replace(key: string, after: Row | undefined): void {
    const kept = this.#rows.kept(key);
    this.#plan(this.#row(key, kept), after);
    this.#record(this as Table<unknown>, key, kept, after);
    this.#move(key, after);
  }

  /** Restores a row without recording the change. Only for rollback and for loading snapshots. */
  restore(key: string, kept: StoredRow<Row> | undefined): void {
    const row = this.#row(key, kept);
    this.#plan(this.#rows.get(key), row);
    this.#move(key, row);
  }

  #risingOf(name: string): RisingIndex<Row> {
    const found = this.#indexes.get(name);
    assert(found instanceof RisingIndex, 'the table declares the rising index', name);
    return found;
  }

  #row(key: string, kept: StoredRow<Row> | undefined): Row | undefined {
    return kept === undefined ? undefined : this.read(key, kept);
  }

  #plan(before: Row | undefined, after: Row | undefined): void {
    for (const derived of this.#derived) derived.plan(before, after);
  }

  #move(key: string, row: Row | undefined): void {
    if (row === undefined) this.#rows.delete(key);
    else this.#rows.set(key, row);
    for (const derived of this.#derived) derived.move(key);
  }
}

function mapValues<From, To>(
  record: Readonly<Record<string, From>> | undefined,
  make: (value: From) => To,
): ReadonlyMap<string, To> {
  return new Map(Object.entries(record ?? {}).map(([name, value]) => [name, make(value)]));
}
