/**
 * The undo ring stores the rows that the newest entries replaced, so that recent states can be reconstructed without a
 * replay.
 *
 * ```
 *   oldest ──────────────────────────────────────────────▶ head
 *   [index 17: work w1 before→after] [17: queues default …] [18: …] …
 * ```
 *
 * It supports the rollback of an entry whose rule refused or threw, the change feed, and reads at a recent index. It is
 * bounded by the number of entries and by the memory of the replaced rows. At either limit the records of the oldest
 * entry are dropped, and reads before that entry need a snapshot.
 */
import { memoryOf } from './row-bytes.ts';
import type { Table } from './table.ts';

export interface Change {
  readonly table: Table<unknown>;
  readonly key: string;
  /** The previous row, in stored form (see `Table.read`). */
  readonly before: unknown;
  readonly after: unknown;
}

/** A row as it was before an entry. */
export type ReplacedRow = Omit<Change, 'after'>;

/** The log time of a state. Lists depend on it as they depend on rows, because leases end with it. */
export interface LogTime<Term> {
  readonly at: number;
  readonly term_start: Term;
}

/** The rows that one entry replaced, in the order of replacement, and the log time before the entry. */
export interface Changes<Term = unknown> {
  readonly index: number;
  readonly changes: readonly ReplacedRow[];
  readonly previous: LogTime<Term>;
}

export interface UndoLimits {
  readonly entries: number;
  readonly bytes: number;
}

export const UNDO_LIMITS: UndoLimits = { entries: 50_000, bytes: 8 * 1024 * 1024 };

/** Bytes that an entry and a change occupy in the arrays of a Segment. */
const ENTRY_BYTES = 40;
const CHANGE_BYTES = 24;
/** Measured bytes of a row object, and of one column with the number or string that it refers to. */
const ROW_BYTES = 24;
const COLUMN_BYTES = 11;

/**
 * Estimates the memory of the rows that an entry replaced. A heavy column counts only if the new row does not share its
 * value.
 */
export function undoBytesOf(changes: readonly Change[]): number {
  let bytes = ENTRY_BYTES;
  for (const change of changes) bytes += CHANGE_BYTES + rowBytes(change);
  return bytes;
}

function rowBytes(change: Change): number {
  const { before } = change;
  if (before === undefined) return 0;
  return ROW_BYTES + (typeof before === 'string' ? before.length : columnBytes(change));
}

function columnBytes({ table: { definition }, before, after }: Change): number {
  const { columns, heavy } = definition;
  const shared = isUnpacked(definition, after) ? after : undefined;
  const alone =
    heavy === undefined
      ? 0
      : unsharedBytes(heavy.columns, before as Row, shared as Row | undefined);
  return COLUMN_BYTES * columns.length + alone;
}

type Row = Readonly<Record<string, unknown>>;

/**
 * Returns the memory of the column values that were replaced. Each counts in full, because only the ring still
 * references it.
 */
function unsharedBytes(columns: readonly string[], before: Row, after: Row | undefined): number {
  let bytes = 0;
  for (const name of columns) if (before[name] !== after?.[name]) bytes += memoryOf(before[name]);
  return bytes;
}

/** Reports whether a row exists and is stored as an object. A packed row is a separate string and shares no values. */
function isUnpacked({ packing }: Table<unknown>['definition'], row: unknown): boolean {
  return row !== undefined && !(packing !== undefined && packing.shouldPack(row));
}

/** Number of entries in a segment. Segments are released as a unit, so dropping an entry costs O(1). */
const SEGMENT_ENTRIES = 1024;

/**
 * A segment of the ring, stored as parallel arrays. One object per change would take most of the ring's memory, and the
 * garbage collector would have to trace every object.
 *
 * ```
 *  entries   index  17        18   19
 *            end     2         2    3        end offset of the entry's changes in the arrays below
 *            bytes 480       200  260        likewise for the log time
 *  changes   table  work queues    work      likewise for key and before
 * ```
 */
class Segment<Term> {
  readonly #indices: number[] = [];
  readonly #ends: number[] = [];
  readonly #bytes: number[] = [];
  readonly #times: number[] = [];
  readonly #terms: Term[] = [];
  readonly #tables: Table<unknown>[] = [];
  readonly #keys: string[] = [];
  readonly #befores: unknown[] = [];
  /** Number of leading entries that have been dropped. */
  #dropped = 0;

  get size(): number {
    return this.#indices.length - this.#dropped;
  }

  get isFull(): boolean {
    return this.#indices.length >= SEGMENT_ENTRIES;
  }

  get oldest(): number | undefined {
    return this.#indices[this.#dropped];
  }

  push(index: number, bytes: number, changes: readonly Change[], previous: LogTime<Term>): void {
    for (const { table, key, before } of changes) {
      this.#tables.push(table);
      this.#keys.push(key);
      this.#befores.push(before);
    }
    this.#indices.push(index);
    this.#bytes.push(bytes);
    this.#times.push(previous.at);
    this.#terms.push(previous.term_start);
    this.#ends.push(this.#keys.length);
  }

  /**
   * Drops the oldest entry and releases its rows.
   * @returns the estimated bytes of the entry
   */
  drop(): number {
    const entry = this.#dropped;
    // Use a loop, because most entries have one change and `fill` calls out of optimized code.
    const end = this.#ends[entry] as number;
    for (let at = this.#start(entry); at < end; at++) this.#befores[at] = undefined;
    this.#dropped += 1;
    return this.#bytes[entry] as number;
  }

  /** Yields the changes of the retained entries above `index`, newest first. */
  *above(index: number): Generator<Changes<Term>> {
    for (let entry = this.#indices.length - 1; entry >= this.#dropped; entry--) {
      const at = this.#indices[entry] as number;
      if (at <= index) return;
      const previous = { at: this.#times[entry] as number, term_start: this.#terms[entry] as Term };
      yield { index: at, changes: this.#changesOf(entry), previous };
    }
  }

  /** Returns the offset of the first change of an entry. */
  #start(entry: number): number {
    return entry === 0 ? 0 : (this.#ends[entry - 1] as number);
  }

  #changesOf(entry: number): readonly ReplacedRow[] {
    const changes: ReplacedRow[] = [];
    for (let at = this.#start(entry); at < (this.#ends[entry] as number); at++)
      changes.push({
        table: this.#tables[at] as Table<unknown>,
        key: this.#keys[at] as string,
        before: this.#befores[at],
      });
    return changes;
  }
}

export class UndoRing<Term = unknown> {
  readonly #limits: UndoLimits;
  /** The segments, oldest first. Only the newest segment can be empty. */
  #stretches: Segment<Term>[] = [];
  #newest = new Segment<Term>();
  #size = 0;
  #bytes = 0;
  #open: Change[] = [];
  /** Entries below this index are not retained. */
  #from = 0;

  constructor(limits: UndoLimits = UNDO_LIMITS) {
    this.#limits = limits;
    if (limits.entries === 0) this.#from = Number.POSITIVE_INFINITY;
    this.clear();
  }

  /** The lowest index whose state can be reconstructed, which is the index before the oldest retained entry. */
  get floor(): number | undefined {
    const oldest = this.#stretches[0]?.oldest;
    return oldest === undefined ? undefined : oldest - 1;
  }

  get size(): number {
    return this.#size;
  }

  /**
   * Prepares for a replay up to `index`. Entries that would be dropped again before the replay ends are not retained at
   * all.
   */
  replayTo(index: number): void {
    this.#from = Math.max(this.#from, index - this.#limits.entries + 1);
  }

  /** Reports whether the changes of an entry are retained. Otherwise they are discarded when the entry is committed. */
  keeps(index: number): boolean {
    return index >= this.#from;
  }

  /** The changes that the entry being applied has made so far. */
  get open(): readonly Change[] {
    return this.#open;
  }

  /** Records a change of the entry being applied. */
  record(change: Change): void {
    // Most entries change one row, and a push onto an empty array would allocate 17 slots.
    if (this.#open.length === 0) this.#open = [change];
    else this.#open.push(change);
  }

  /** Reverts all changes of the open entry, newest first. */
  rollback(): void {
    for (const change of this.#open.reverse()) change.table.restore(change.key, change.before);
    this.#open = [];
  }

  /** Closes the open entry and returns its changes. */
  commit(index: number, bytes: number, previous: LogTime<Term>): readonly Change[] {
    const changes = this.#open;
    this.#open = [];
    if (!this.keeps(index)) return changes;
    if (this.#newest.isFull) this.#begin();
    this.#newest.push(index, bytes, changes, previous);
    this.#size += 1;
    this.#bytes += bytes;
    this.#trim();
    return changes;
  }

  /** Yields the changes of the retained entries above `index`, newest first. */
  *above(index: number): Generator<Changes<Term>> {
    for (const stretch of this.#stretches.toReversed()) yield* stretch.above(index);
  }

  /** Discards all records. Called after the contents of all tables were replaced. */
  clear(): void {
    this.#stretches = [];
    this.#begin();
    this.#size = 0;
    this.#bytes = 0;
    this.#open = [];
  }

  #begin(): void {
    this.#newest = new Segment();
    this.#stretches = [...this.#stretches.filter(({ size }) => size > 0), this.#newest];
  }

  #trim(): void {
    while (this.#size > this.#limits.entries || this.#bytes > this.#limits.bytes) this.#drop();
  }

  #drop(): void {
    const oldest = this.#stretches[0] as Segment<Term>;
    this.#bytes -= oldest.drop();
    this.#size -= 1;
    if (oldest.size === 0 && oldest !== this.#newest) this.#stretches.shift();
  }
}
