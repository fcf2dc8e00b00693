/**
 * What the rows of a table weigh, kept in step with every change: whoever asks walks nothing.
 *
 * ```
 *  all rows     rows · (ROW_BYTES + COLUMN_BYTES · columns) + columns of any size      what they take in memory, roughly
 *  of any size  config, result, …                                                      as objects; as text where rows are packed
 * ```
 *
 * A column that a change leaves as it was is the same object before and after, and is not looked at: what callers said is
 * measured when it comes and when it goes.
 */

/** A row with its key and its places in indexes, and one of its columns: as measured of waiting work and of keys. */
const ROW_BYTES = 200;
const COLUMN_BYTES = 14;
/** A number, or the place of a text, a list or a member. */
const VALUE_BYTES = 8;

/** How much a value says: the length of its texts and names, and a place for each value in it. */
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

/** Numbers, and empty lists and objects, take a place, too. */
function bytesOfMember(member: unknown): number {
  return Math.max(VALUE_BYTES, bytesOf(member));
}

/** In V8, besides what they hold: an object or a list; a member's name and its place in a dictionary; a text. */
const OBJECT_BYTES = 56;
const NAME_BYTES = 48;
const HEAD_BYTES = 16;

/** What a value takes in memory while it is objects: `[{},{},…]` takes twenty times as much as its text. */
export function memoryOf(value: unknown): number {
  if (typeof value === 'string') return HEAD_BYTES + memoryOfText(value);
  return typeof value === 'object' && value !== null ? memoryIn(value) : 0;
}

/** One character beyond Latin-1 makes each of them take two bytes. */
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

/** What of a table has no size of its own. */
export interface Heavy<Row> {
  /** Columns that callers may fill with whatever they like. */
  readonly columns: readonly (keyof Row & string)[];
  /** What a row weighs besides, where a column is mostly small. */
  readonly besides?: (row: Row) => number;
  /** Whether a row is only kept to be asked about: of those there may be fewer when they say much. */
  readonly isOver: (row: Row) => boolean;
}

const NONE: Heavy<unknown> = { columns: [], isOver: () => false };

type Measure = (value: unknown) => number;

export class RowBytes<Row> {
  readonly #rowBytes: number;
  readonly #heavy: Heavy<Row>;
  readonly #measureOfOver: Measure;
  /** Heavy columns of rows in use; of rows that are over; and how many of those there are. */
  readonly #sums = { inUse: 0, over: 0, overRows: 0 };
  readonly #planned = { ...this.#sums };

  /** @param isPacked whether rows that are over are kept as text */
  constructor(columns: number, isPacked: boolean, heavy: Heavy<Row> = NONE) {
    this.#rowBytes = ROW_BYTES + COLUMN_BYTES * columns;
    this.#heavy = heavy;
    this.#measureOfOver = isPacked ? bytesOf : memoryOf;
  }

  /** What so many rows take in memory, roughly. */
  of(rows: number): number {
    return rows * this.#rowBytes + this.#sums.inUse + this.#sums.over;
  }

  /** What rows that are over take of it. */
  get ofOver(): number {
    return this.#sums.overRows * this.#rowBytes + this.#sums.over;
  }

  /** What the heavy columns of rows that are over weigh. Rules ask for it: to count otherwise needs a rules version. */
  get saidOver(): number {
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
    return row !== undefined && this.#heavy.isOver(row) ? row : undefined;
  }

  #added(before: Row | undefined, after: Row | undefined, measure: Measure): number {
    if (before === after) return 0;
    return (
      addedBy(this.#heavy.columns, before, after, measure) +
      this.#besides(after) -
      this.#besides(before)
    );
  }

  #besides(row: Row | undefined): number {
    const { besides } = this.#heavy;
    return row === undefined || besides === undefined ? 0 : besides(row);
  }
}

function unless<Row>(over: Row | undefined, row: Row | undefined): Row | undefined {
  return over === undefined ? row : undefined;
}

/** By how much these columns of `after` weigh more than those of `before`. */
export function addedBy(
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

/** Columns whose length callers choose. They count against the memory limit of a node until their row is deleted. */
export function counted<Row>(...columns: readonly (keyof Row & string)[]): Heavy<Row> {
  return { columns, isOver: () => false };
}
