/**
 * The rows of one table, by key. Rows that are rarely read again are packed into strings:
 *
 * ```
 *  active   key ─▶ { 34 columns }                 about 400 bytes in twenty objects
 *  packed   key ─▶ '["selfplay","bench",37,…]'    about 230 bytes in one string, with no pointers to trace
 * ```
 *
 * Tables retain 100,000 ended rows, which make up most of the memory of a busy node. With fewer objects to trace, the
 * garbage collector can also run more often. A row is packed when it is stored and unpacked on each read. Only the last
 * unpacked row is cached.
 *
 * Packing saves a third of the memory. The undo ring and snapshot cuts reference the packed string directly. Encodings,
 * roots and responses are the same as for unpacked rows.
 */

/** Converts rarely read rows to strings and back without loss. A table that never packs rows has no Packing. */
export interface Packing<Row> {
  readonly shouldPack: (row: Row) => boolean;
  readonly pack: (row: Row) => string;
  /**
   * Returns a Row. The declared type is `unknown` because tables are registered by the parameter types of their
   * functions.
   */
  readonly unpack: (key: string, text: string) => unknown;
}

/** A row in stored form: an object, or a string if the row is packed. */
export type StoredRow<Row> = Row | string;

/** Returns a stored row as an object, and unpacks it if necessary. */
export function unpackRow<Row>(
  packing: Packing<Row> | undefined,
  key: string,
  kept: StoredRow<Row>,
): Row {
  // Rows are objects, so a string can only be the output of this packing.
  if (typeof kept !== 'string' || packing === undefined) return kept as Row;
  return packing.unpack(key, kept) as Row;
}

function packRow<Row>(packing: Packing<Row> | undefined, row: Row): StoredRow<Row> {
  if (packing === undefined) return row;
  return packing.shouldPack(row) ? flattenString(packing.pack(row)) : row;
}

/**
 * Flattens a string. V8 represents a newly built string as a rope, and reading a character flattens it, which saves a
 * quarter of its size.
 */
function flattenString(text: string): string {
  text.charCodeAt(0);
  return text;
}

interface Read<Row> {
  readonly key: string;
  readonly text: string;
  readonly row: Row | undefined;
}

export class RowStore<Row> {
  readonly #kept = new Map<string, StoredRow<Row>>();
  readonly #packing: Packing<Row> | undefined;
  /** The last row that was unpacked. Callers usually read a row just before they remove it. */
  #newest: Read<Row> = { key: '', text: '', row: undefined };
  /** Cache of the last lookup. A command reads its row several times, and lookups in a large map miss the CPU cache. */
  #lastKey = '';
  #last: StoredRow<Row> | undefined;

  constructor(packing: Packing<Row> | undefined) {
    this.#packing = packing;
  }

  get size(): number {
    return this.#kept.size;
  }

  has(key: string): boolean {
    return this.kept(key) !== undefined;
  }

  get(key: string): Row | undefined {
    const kept = this.kept(key);
    return kept === undefined ? undefined : this.read(key, kept);
  }

  /** Converts a row from its stored form to an object. */
  read(key: string, kept: StoredRow<Row>): Row {
    if (typeof kept !== 'string') return kept;
    // Compare the key too, because rows with different keys can pack to the same string.
    if (this.#newest.text !== kept || this.#newest.key !== key)
      this.#newest = { key, text: kept, row: unpackRow(this.#packing, key, kept) };
    return this.#newest.row as Row;
  }

  /** Returns a row in stored form, without copying or unpacking it. */
  kept(key: string): StoredRow<Row> | undefined {
    if (key !== this.#lastKey) this.#remember(key, this.#kept.get(key));
    return this.#last;
  }

  set(key: string, row: Row): void {
    const kept = packRow(this.#packing, row);
    this.#kept.set(key, kept);
    this.#remember(key, kept);
  }

  delete(key: string): void {
    this.#kept.delete(key);
    this.#remember(key, undefined);
  }

  /** Returns all keys and their stored rows as parallel arrays. The rows are not copied. */
  all(): { readonly keys: readonly string[]; readonly kept: readonly StoredRow<Row>[] } {
    return { keys: [...this.#kept.keys()], kept: [...this.#kept.values()] };
  }

  *rows(): IterableIterator<Row> {
    for (const [key, kept] of this.#kept) yield unpackRow(this.#packing, key, kept);
  }

  #remember(key: string, kept: StoredRow<Row> | undefined): void {
    this.#lastKey = key;
    this.#last = kept;
  }
}
