/**
 * An index of a table's rows: where each row stands in it, worked out from the row and kept up when the
 * row is replaced.
 *
 * It moves in two steps: `plan` works out what a replacement means and throws whatever a definition may
 * throw, while nothing has changed; `move` cannot fail. So rollback is always whole.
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

/** A column that holds text or numbers, or what makes them of a row. */
export type PartOf<Row> = (keyof Row & string) | ((row: Row) => IndexPart);

/**
 * An index: the parts of the one tuple that every row has, or what maps a row to the tuples it appears
 * under (none, one or several), or to one at most, or a number of the row that mostly rises when it is replaced
 * (`rising-index.ts`). The row's key is appended, so the order is total.
 */
export type IndexOf<Row> =
  readonly PartOf<Row>[] | ((row: Row) => readonly IndexKey[]) | Single<Row> | Rising<Row>;

/** Cheaper than a list of tuples: for tables that every command changes. */
interface Single<Row> {
  /** Undefined: the row is not in the index. */
  readonly tuple: (row: Row) => IndexKey | undefined;
  /** Whether the first part is one of a few words (`partitioned-tuples.ts`). */
  readonly isPartitioned?: boolean;
}

interface Rising<Row> {
  readonly rising: (row: Row) => number;
}

/** What is kept up with the rows. A projection may have indexes of its own making: it asks them in their own words. */
export interface OwnIndex<Row> {
  plan(before: Row | undefined, after: Row | undefined): void;
  /** @param key of the row that was planned last */
  move(key: string): void;
}

/** Gives all tables of a machine the same instance of a class: for an index that several tables keep up. */
export type Shared = <Instance>(kind: new () => Instance) => Instance;

export interface RowIndex<Row> extends OwnIndex<Row> {
  readonly ordered: ReadonlyOrderedIndex;
}

export function rowIndex<Row>(index: IndexOf<Row>): RowIndex<Row> {
  if (typeof index === 'function') return new MappedIndex(index);
  if ('tuple' in index) return new SingleIndex(index);
  return 'rising' in index ? new RisingIndex(index.rising) : new PartsIndex(index);
}

function partOf<Row>(part: PartOf<Row>, row: Row): IndexPart {
  return typeof part === 'function' ? part(row) : (row[part] as IndexPart);
}

/** Every row has one tuple: it is read into the same array each time, and mostly did not change. */
class PartsIndex<Row> implements RowIndex<Row> {
  readonly ordered = new OrderedIndex();
  readonly #parts: readonly PartOf<Row>[];
  // Texts at first, so that numbers that come later are not kept unboxed and boxed at every look.
  readonly #from: IndexPart[];
  readonly #to: IndexPart[];
  #had = false;
  #has = false;
  #isMoved = false;

  constructor(parts: readonly PartOf<Row>[]) {
    this.#parts = parts;
    this.#from = parts.map(() => '');
    this.#to = parts.map(() => '');
  }

  plan(before: Row | undefined, after: Row | undefined): void {
    this.#had = this.#read(before, this.#from);
    this.#has = this.#read(after, this.#to);
    this.#isMoved = this.#had !== this.#has || !areEqual(this.#from, this.#to);
    if (this.#isMoved && this.#has) this.ordered.assertPlaced(this.#to);
  }

  move(key: string): void {
    if (!this.#isMoved) return;
    if (this.#had) this.ordered.take(this.#from, key);
    if (this.#has) this.ordered.put(this.#to, key);
  }

  /** @returns whether there is a row */
  #read(row: Row | undefined, into: IndexPart[]): boolean {
    if (row === undefined) return false;
    for (let part = 0; part < into.length; part++)
      into[part] = partOf(this.#parts[part] as PartOf<Row>, row);
    return true;
  }
}

function areEqual(one: IndexKey, other: IndexKey): boolean {
  for (let part = 0; part < one.length; part++) if (one[part] !== other[part]) return false;
  return true;
}

/** A row has one tuple, or none. */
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
    if (to !== undefined) this.ordered.assertPlaced(to);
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

/** A row has as many tuples as it says. */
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
    for (const tuple of to) this.ordered.assertPlaced(tuple);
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

/** Whether they are the same tuples in the same order. */
function areSame(these: readonly IndexKey[], those: readonly IndexKey[]): boolean {
  if (these.length !== those.length) return false;
  return these.every((tuple, place) => isSame(tuple, those[place] as IndexKey));
}

function isSame(one: IndexKey, other: IndexKey): boolean {
  return one.length === other.length && areEqual(one, other);
}

/* Indexes that hold few rows of their table, behind one common test: an ordinary row pays for none of them. */

export interface Sparse<Row> {
  /** Must be true of each row that has a tuple in any of the indexes. */
  readonly applies: (row: Row) => boolean;
  readonly indexes: Readonly<Record<string, IndexOf<Row>>>;
}

export class SparseIndexes<Row> implements OwnIndex<Row> {
  readonly named: readonly (readonly [name: string, index: RowIndex<Row>])[];
  readonly #applies: Sparse<Row>['applies'];
  #isPlanned = false;

  private constructor({ applies, indexes }: Sparse<Row>) {
    this.#applies = applies;
    this.named = Object.entries(indexes).map(([name, index]) => [name, rowIndex(index)]);
  }

  /** One, or none if the table declares none. */
  static of<Row>(sparse: Sparse<Row> | undefined): readonly SparseIndexes<Row>[] {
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
