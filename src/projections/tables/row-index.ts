/**
 * Secondary indexes of a table. The tuples of a row are derived from the row and updated when the row is replaced.
 *
 * An update has two steps. `plan` computes the change without modifying the index, and throws if the index definition
 * throws. `move` applies the change and cannot fail. A rollback therefore never meets a partial update.
 */
import {
  distinct,
  type IndexKey,
  type IndexPart,
  OrderedIndex,
  type ReadonlyOrderedIndex,
} from './ordered-index.ts';
import { PartitionedTuples } from './partitioned-tuples.ts';
import { RisingIndex } from './rising-index.ts';

/** One part of an index tuple: a string or number column, or a function that computes the part from a row. */
export type PartDefinition<Row> = (keyof Row & string) | ((row: Row) => IndexPart);

/**
 * The definition of an index, in one of four forms:
 *
 * ```
 * parts      every row has exactly one tuple, made of these parts
 * function   maps a row to any number of tuples
 * Single     maps a row to at most one tuple
 * Rising     maps a row to a number that usually increases (`rising-index.ts`)
 * ```
 *
 * The row's key is appended to each tuple, so the order is total.
 */
export type IndexDefinition<Row> =
  readonly PartDefinition<Row>[] | ((row: Row) => readonly IndexKey[]) | Single<Row> | Rising<Row>;

/**
 * An index with at most one tuple per row. It is cheaper than a list of tuples, and suits tables that every command
 * changes.
 */
interface Single<Row> {
  /** Returns the tuple of a row, or undefined if the row is not in the index. */
  readonly tuple: (row: Row) => IndexKey | undefined;
  /** Whether the first part has few distinct values (`partitioned-tuples.ts`). */
  readonly isPartitioned?: boolean;
}

interface Rising<Row> {
  readonly rising: (row: Row) => number;
}

/**
 * A structure that is updated on every row change. A projection can implement it as a custom index with its own query
 * methods.
 */
export interface CustomIndex<Row> {
  plan(before: Row | undefined, after: Row | undefined): void;
  /**
   * Applies the change that was planned last.
   * @param key the key of the changed row
   */
  move(key: string): void;
}

/**
 * Returns the instance of a class that all tables of a state machine share. Used for an index that several tables
 * update.
 */
export type SharedInstances = <Instance>(kind: new () => Instance) => Instance;

export interface RowIndex<Row> extends CustomIndex<Row> {
  readonly ordered: ReadonlyOrderedIndex;
}

export function createRowIndex<Row>(index: IndexDefinition<Row>): RowIndex<Row> {
  if (typeof index === 'function') return new MappedIndex(index);
  if ('tuple' in index) return new SingleIndex(index);
  return 'rising' in index ? new RisingIndex(index.rising) : new PartsIndex(index);
}

function partOf<Row>(part: PartDefinition<Row>, row: Row): IndexPart {
  return typeof part === 'function' ? part(row) : (row[part] as IndexPart);
}

/**
 * An index with exactly one tuple per row. Tuples are read into reused arrays, because most writes do not change them.
 */
class PartsIndex<Row> implements RowIndex<Row> {
  readonly ordered = new OrderedIndex();
  readonly #parts: readonly PartDefinition<Row>[];
  // Initialized with strings, so that V8 does not store later numbers unboxed and box them on every read.
  readonly #from: IndexPart[];
  readonly #to: IndexPart[];
  #had = false;
  #has = false;
  #isMoved = false;

  constructor(parts: readonly PartDefinition<Row>[]) {
    this.#parts = parts;
    this.#from = parts.map(() => '');
    this.#to = parts.map(() => '');
  }

  plan(before: Row | undefined, after: Row | undefined): void {
    this.#had = this.#read(before, this.#from);
    this.#has = this.#read(after, this.#to);
    this.#isMoved = this.#had !== this.#has || !areEqual(this.#from, this.#to);
    if (this.#isMoved && this.#has) this.ordered.assertValid(this.#to);
  }

  move(key: string): void {
    if (!this.#isMoved) return;
    if (this.#had) this.ordered.take(this.#from, key);
    if (this.#has) this.ordered.put(this.#to, key);
  }

  /** Reads the tuple of a row into `into`. Returns false if there is no row. */
  #read(row: Row | undefined, into: IndexPart[]): boolean {
    if (row === undefined) return false;
    for (let part = 0; part < into.length; part++)
      into[part] = partOf(this.#parts[part] as PartDefinition<Row>, row);
    return true;
  }
}

function areEqual(one: IndexKey, other: IndexKey): boolean {
  for (let part = 0; part < one.length; part++) if (one[part] !== other[part]) return false;
  return true;
}

/** An index with at most one tuple per row. */
class SingleIndex<Row> implements RowIndex<Row> {
  readonly ordered: OrderedIndex;
  readonly #tuple: Single<Row>['tuple'];
  #from: IndexKey | undefined;
  #to: IndexKey | undefined;
  #isMoved = false;

  constructor({ tuple, isPartitioned = false }: Single<Row>) {
    this.#tuple = tuple;
    this.ordered = new OrderedIndex(isPartitioned ? new PartitionedTuples() : undefined);
  }

  plan(before: Row | undefined, after: Row | undefined): void {
    const from = this.#tupleOf(before);
    const to = this.#tupleOf(after);
    this.#isMoved = differ(from, to);
    if (!this.#isMoved) return;
    if (to !== undefined) this.ordered.assertValid(to);
    this.#from = from;
    this.#to = to;
  }

  move(key: string): void {
    if (!this.#isMoved) return;
    if (this.#from !== undefined) this.ordered.take(this.#from, key);
    if (this.#to !== undefined) this.ordered.put(this.#to, key);
  }

  #tupleOf(row: Row | undefined): IndexKey | undefined {
    return row === undefined ? undefined : this.#tuple(row);
  }
}

function differ(one: IndexKey | undefined, other: IndexKey | undefined): boolean {
  return one === undefined || other === undefined ? one !== other : !isSame(one, other);
}

const NO_TUPLES: readonly IndexKey[] = [];

/** An index with any number of tuples per row. */
class MappedIndex<Row> implements RowIndex<Row> {
  readonly ordered = new OrderedIndex();
  readonly #tuples: (row: Row) => readonly IndexKey[];
  #isMoved = false;
  #from = NO_TUPLES;
  #to = NO_TUPLES;

  constructor(tuples: (row: Row) => readonly IndexKey[]) {
    this.#tuples = tuples;
  }

  plan(before: Row | undefined, after: Row | undefined): void {
    const from = this.#tuplesOf(before);
    const to = this.#tuplesOf(after);
    this.#isMoved = !areSame(from, to);
    if (!this.#isMoved) return;
    for (const tuple of to) this.ordered.assertValid(tuple);
    this.#from = distinct(from);
    this.#to = distinct(to);
  }

  move(key: string): void {
    if (this.#isMoved) this.ordered.move(key, this.#from, this.#to);
  }

  #tuplesOf(row: Row | undefined): readonly IndexKey[] {
    return row === undefined ? NO_TUPLES : this.#tuples(row);
  }
}

/** Reports whether two lists contain the same tuples in the same order. */
function areSame(these: readonly IndexKey[], those: readonly IndexKey[]): boolean {
  if (these.length !== those.length) return false;
  return these.every((tuple, place) => isSame(tuple, those[place] as IndexKey));
}

function isSame(one: IndexKey, other: IndexKey): boolean {
  return one.length === other.length && areEqual(one, other);
}

// Sparse indexes contain few rows of their table. They share one predicate, so other rows skip all of them with one
// check.

export interface SparseDefinition<Row> {
  /** Must return true for every row that has a tuple in any of the indexes. */
  readonly applies: (row: Row) => boolean;
  readonly indexes: Readonly<Record<string, IndexDefinition<Row>>>;
}

export class SparseIndexes<Row> implements CustomIndex<Row> {
  readonly named: readonly (readonly [name: string, index: RowIndex<Row>])[];
  readonly #applies: SparseDefinition<Row>['applies'];
  #isPlanned = false;

  private constructor({ applies, indexes }: SparseDefinition<Row>) {
    this.#applies = applies;
    this.named = Object.entries(indexes).map(([name, index]) => [name, createRowIndex(index)]);
  }

  /** Returns a list with one instance, or an empty list if the table declares no sparse indexes. */
  static of<Row>(sparse: SparseDefinition<Row> | undefined): readonly SparseIndexes<Row>[] {
    return sparse === undefined ? [] : [new SparseIndexes(sparse)];
  }

  plan(before: Row | undefined, after: Row | undefined): void {
    this.#isPlanned = this.#mayHold(before) || this.#mayHold(after);
    if (this.#isPlanned) for (const [, index] of this.named) index.plan(before, after);
  }

  move(key: string): void {
    if (this.#isPlanned) for (const [, index] of this.named) index.move(key);
  }

  #mayHold(row: Row | undefined): boolean {
    return row !== undefined && this.#applies(row);
  }
}
