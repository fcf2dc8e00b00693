/**
 * What the rows of a table weigh, kept in step with every change: whoever asks walks nothing.
 *
 * ```
 *  all rows     rows · (ROW_BYTES + COLUMN_BYTES · columns) + columns of any size      what they take in memory, roughly
 *  of any size  config, result, …                                                      as many bytes as their text has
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

/** How much a value says: the length of its texts and names, and a place for each value. */
export function bytesOf(value: unknown): number {
  if (typeof value === 'string') return VALUE_BYTES + Buffer.byteLength(value);
  return typeof value === 'object' && value !== null ? bytesIn(value) : VALUE_BYTES;
}

function bytesIn(members: object): number {
  let bytes = 0;
  if (Array.isArray(members)) for (const item of members) bytes += bytesOf(item);
  else for (const name in members) bytes += name.length + bytesOf(valueIn(members, name));
  return bytes;
}

/** What of a table has no size of its own. */
export interface Heavy<Row> {
  /** Columns that callers may fill with whatever they like. */
  readonly columns: readonly (keyof Row & string)[];
  /** Whether a row is only kept to be asked about: of those there may be fewer when they say much. */
  readonly isOver: (row: Row) => boolean;
}

const NONE: Heavy<unknown> = { columns: [], isOver: () => false };

interface Over {
  readonly rows: number;
  /** By their heavy columns. */
  readonly said: number;
}

const NOTHING: Over = { rows: 0, said: 0 };

export class RowBytes<Row> {
  readonly #rowBytes: number;
  readonly #heavy: Heavy<Row>;
  #bytes = 0;
  #over = NOTHING;
  #planned = 0;
  #plannedOver = NOTHING;

  constructor(columns: number, heavy: Heavy<Row> = NONE) {
    this.#rowBytes = ROW_BYTES + COLUMN_BYTES * columns;
    this.#heavy = heavy;
  }

  /** What so many rows take in memory, roughly. */
  of(rows: number): number {
    return rows * this.#rowBytes + this.#bytes;
  }

  /** What rows that are over take of it. */
  get ofOver(): number {
    return this.#over.rows * this.#rowBytes + this.#over.said;
  }

  /** What the heavy columns of rows that are over say. Rules ask for it: to count otherwise needs a rules version. */
  get saidOver(): number {
    return this.#over.said;
  }

  plan(before: Row | undefined, after: Row | undefined): void {
    const { columns } = this.#heavy;
    this.#planned = addedBy(columns, before, after);
    const from = this.#overIn(before);
    const to = this.#overIn(after);
    this.#plannedOver = { rows: to.rows - from.rows, said: to.said - from.said };
  }

  move(): void {
    this.#bytes += this.#planned;
    const { rows, said } = this.#plannedOver;
    if (rows !== 0 || said !== 0)
      this.#over = { rows: this.#over.rows + rows, said: this.#over.said + said };
  }

  #overIn(row: Row | undefined): Over {
    const { columns, isOver } = this.#heavy;
    if (row === undefined || !isOver(row)) return NOTHING;
    return { rows: 1, said: addedBy(columns, undefined, row) };
  }
}

/** By how much these columns of `after` weigh more than those of `before`. */
export function addedBy(columns: readonly string[], before: unknown, after: unknown): number {
  let bytes = 0;
  for (const name of columns) {
    const old = valueIn(before, name);
    const now = valueIn(after, name);
    if (old !== now) bytes += bytesOf(now) - bytesOf(old);
  }
  return bytes;
}

function valueIn(row: unknown, name: string): unknown {
  return row === undefined ? undefined : (row as Readonly<Record<string, unknown>>)[name];
}
