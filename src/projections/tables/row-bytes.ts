/**
 * The estimated memory of a table. It is updated on each write, so reading it is O(1).
 *
 * ```
 *  total           rows · (ROW_BYTES + COLUMN_BYTES · columns) + heavy columns
 *  heavy columns   config, result, …    measured as objects, or as text if the row is packed
 * ```
 *
 * An unchanged column is the same object before and after a write, and is skipped. Caller-supplied data is therefore
 * measured only when it is added and when it is removed.
 */

/**
 * Estimated bytes of a row with its key and index entries, and of one column. Measured on waiting work items and
 * idempotency keys.
 */
const ROW_BYTES = 200;
const COLUMN_BYTES = 14;
/** Bytes of a number, or of a reference to a string, array or property value. */
const VALUE_BYTES = 8;

/**
 * Returns the payload size of a value: the length of its strings and property names, plus VALUE_BYTES for each value in
 * it.
 */
export function bytesOf(value: unknown): number {
  if (typeof value === 'string') return VALUE_BYTES + Buffer.byteLength(value);
  return typeof value === 'object' && value !== null ? bytesIn(value) : 0;
}

function bytesIn(members: object): number {
  let bytes = 0;
  if (Array.isArray(members)) for (const item of members) bytes += bytesOfMember(item);
  else for (const name in members) bytes += name.length + bytesOfMember(valueIn(members, name));
  return bytes;
}

/** Numbers, empty arrays and empty objects also count as VALUE_BYTES. */
function bytesOfMember(member: unknown): number {
  return Math.max(VALUE_BYTES, bytesOf(member));
}

/**
 * V8 overhead in bytes, excluding contents: of an object or array, of a property name with its dictionary slot, and of
 * a string header.
 */
const OBJECT_BYTES = 56;
const NAME_BYTES = 48;
const HEAD_BYTES = 16;

/** Estimates the heap memory of a value. As objects, `[{},{},…]` takes twenty times as much memory as its text. */
export function memoryOf(value: unknown): number {
  if (typeof value === 'string') return HEAD_BYTES + memoryOfText(value);
  return typeof value === 'object' && value !== null ? memoryIn(value) : 0;
}

/**
 * V8 uses two bytes per character if a string has any character beyond Latin-1. This estimate assumes so for all
 * non-ASCII strings.
 */
function memoryOfText(text: string): number {
  return Buffer.byteLength(text) === text.length ? text.length : 2 * text.length;
}

function memoryIn(members: object): number {
  let bytes = 0;
  if (Array.isArray(members)) for (const item of members) bytes += memoryOfMember(item);
  else
    for (const name in members)
      bytes += NAME_BYTES + name.length + memoryOfMember(valueIn(members, name));
  return bytes;
}

function memoryOfMember(member: unknown): number {
  return VALUE_BYTES + (typeof member === 'object' ? OBJECT_BYTES : 0) + memoryOf(member);
}

/** Describes the variable-size data of a table. */
export interface HeavyColumns<Row> {
  /** Columns that hold caller-supplied data of any size. */
  readonly columns: readonly (keyof Row & string)[];
  /** Returns additional bytes of a row, for columns that are usually small. */
  readonly extraBytes?: (row: Row) => number;
  /**
   * Reports whether a row has ended and is retained only for queries. Fewer such rows may be retained if they are
   * large.
   */
  readonly isEnded: (row: Row) => boolean;
}

const NONE: HeavyColumns<unknown> = { columns: [], isEnded: () => false };

type Measure = (value: unknown) => number;

export class RowBytes<Row> {
  readonly #rowBytes: number;
  readonly #heavy: HeavyColumns<Row>;
  readonly #measureOfOver: Measure;
  /** Bytes of the heavy columns of active rows and of ended rows, and the number of ended rows. */
  readonly #sums = { inUse: 0, over: 0, overRows: 0 };
  readonly #planned = { ...this.#sums };

  /** @param isPacked whether ended rows are stored as text */
  constructor(columns: number, isPacked: boolean, heavy: HeavyColumns<Row> = NONE) {
    this.#rowBytes = ROW_BYTES + COLUMN_BYTES * columns;
    this.#heavy = heavy;
    this.#measureOfOver = isPacked ? bytesOf : memoryOf;
  }

  /** Returns the estimated memory of the table in bytes, given its number of rows. */
  of(rows: number): number {
    return rows * this.#rowBytes + this.#sums.inUse + this.#sums.over;
  }

  /** Estimated memory of the ended rows, in bytes. */
  get endedBytes(): number {
    return this.#sums.overRows * this.#rowBytes + this.#sums.over;
  }

  /**
   * Bytes in the heavy columns of ended rows. Rules read this value, so changing how it is computed requires a new
   * rules version.
   */
  get endedPayloadBytes(): number {
    return this.#sums.over;
  }

  plan(before: Row | undefined, after: Row | undefined): void {
    const from = this.#ifOver(before);
    const to = this.#ifOver(after);
    this.#planned.inUse = this.#added(unless(from, before), unless(to, after), memoryOf);
    this.#planned.over = this.#added(from, to, this.#measureOfOver);
    this.#planned.overRows = Number(to !== undefined) - Number(from !== undefined);
  }

  move(): void {
    this.#sums.inUse += this.#planned.inUse;
    this.#sums.over += this.#planned.over;
    this.#sums.overRows += this.#planned.overRows;
  }

  #ifOver(row: Row | undefined): Row | undefined {
    return row !== undefined && this.#heavy.isEnded(row) ? row : undefined;
  }

  #added(before: Row | undefined, after: Row | undefined, measure: Measure): number {
    if (before === after) return 0;
    return (
      bytesAdded(this.#heavy.columns, before, after, measure) +
      this.#besides(after) -
      this.#besides(before)
    );
  }

  #besides(row: Row | undefined): number {
    const { extraBytes: besides } = this.#heavy;
    return row === undefined || besides === undefined ? 0 : besides(row);
  }
}

function unless<Row>(over: Row | undefined, row: Row | undefined): Row | undefined {
  return over === undefined ? row : undefined;
}

/** Returns how many more bytes these columns take in `after` than in `before`. */
export function bytesAdded(
  columns: readonly string[],
  before: unknown,
  after: unknown,
  measure: Measure = memoryOf,
): number {
  let bytes = 0;
  for (const name of columns) {
    const old = valueIn(before, name);
    const now = valueIn(after, name);
    if (old !== now) bytes += measure(now) - measure(old);
  }
  return bytes;
}

function valueIn(row: unknown, name: string): unknown {
  return row === undefined ? undefined : (row as Readonly<Record<string, unknown>>)[name];
}

/**
 * Declares columns whose length callers choose. They count against the node's memory limit until their row is deleted.
 */
export function countedColumns<const Column extends string>(
  ...columns: Column[]
): { readonly columns: readonly Column[]; readonly isEnded: () => boolean } {
  return { columns, isEnded: () => false };
}
