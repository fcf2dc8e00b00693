/**
 * The newest changes of one list of one group, shared by all its watches whatever their filters.
 *
 * ```
 *  undo ring ── extendTo ──▶ floor [ changes of entries … ] ◀── each applied entry
 *                              └─ trim: a watch behind the floor needs the undo ring or the past
 * ```
 */
import type { ByteBudget } from '../../base/byte-budget.ts';
import { Deque } from '../../base/deque.ts';
import { EarlierState, type EntryUndo } from '../../projections/history/earlier-state.ts';
import type { AppliedEntry, Position } from '../../projections/state-machine/state-machine.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { FilteredList } from '../endpoint/list-query.ts';
import type { ListSource } from '../endpoint/list-source.ts';
import { Pin } from './pin.ts';
import { type EntryChanges, type RowChange, tablesOf, takeBack } from './row-changes.ts';
import { runInSlices, type Slices } from './slices.ts';

/** The memory of a feed while a watch is behind, and while none is. */
const BYTES_MAX = 32 * 1024 * 1024;
const BYTES_KEPT = 4 * 1024 * 1024;

interface Stored extends EntryChanges {
  readonly bytes: number;
}

export interface FeedOptions {
  readonly group: Group;
  readonly source: ListSource;
  readonly feeds: ByteBudget;
  readonly pins: ByteBudget;
  readonly slices: Slices;
  /** Called after each entry. */
  readonly onEntry: () => void;
}

export class Feed {
  readonly #options: FeedOptions;
  readonly #unlisten: () => void;
  #entries = new Deque<Stored>();
  #bytes = 0;
  #position: Position;
  /** The feed has the changes of all entries after this index. */
  #floor: number;
  /** The feed cannot be extended below this index. */
  #lowest = 0;
  #extending: Promise<void> | undefined;
  #failure: { readonly error: unknown } | undefined;
  /** The newest entry that affected too many rows, or 0. */
  tooLarge = 0;

  constructor(options: FeedOptions) {
    const { group } = options;
    this.#options = options;
    this.#position = group.machine.position;
    this.#floor = this.#position.index;
    this.#unlisten = group.onApplied(
      (applied) => this.#advance(() => this.#append(applied)),
      () => this.#advance(() => this.#restartAt(group.machine.position.index)),
    );
  }

  close(): void {
    this.#unlisten();
    this.#restartAt(Number.POSITIVE_INFINITY);
  }

  /** Reports whether the feed has the changes of all entries after an index. */
  covers(after: number): boolean {
    return after >= this.#floor;
  }

  /** @throws the error with which the source has failed. */
  assertIntact(): void {
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /** Returns the entries that changed a filtered list after one index and up to another. */
  between(after: number, upTo: number, filtered: FilteredList): readonly EntryChanges[] {
    const found: Stored[] = [];
    const concerns = (change: RowChange): boolean => change.concerns(filtered);
    for (let at = this.#countUpTo(after); this.#indexAt(at) <= upTo; at++) {
      const entry = this.#entries.at(at) as Stored;
      if (entry.changes.some(concerns)) found.push(entry);
    }
    return found;
  }

  /** Returns the first index at which the changes after `after` exceed `bytes`, or infinity. */
  reach(after: number, bytes: number): number {
    let at = this.#countUpTo(after);
    for (let left = bytes; at < this.#entries.length; at++) {
      left -= (this.#entries.at(at) as Stored).bytes;
      if (left < 0) break;
    }
    return this.#indexAt(at);
  }

  /** Whether `trim` is worth the search for watches that are behind. */
  get isLarge(): boolean {
    return this.#exceeds(2 * BYTES_KEPT);
  }

  /** Drops the oldest entries. Called when the watches have been offered all entries up to `offered`. */
  trim(offered: number, isAnyBehind: boolean): void {
    const limit = isAnyBehind ? BYTES_MAX : BYTES_KEPT;
    while (this.#indexAt(0) <= offered && this.#exceeds(limit)) this.#drop();
  }

  /** Adds the entries after an index from the undo ring, if that has them and they fit. */
  async extendTo(after: number): Promise<void> {
    while (this.#extending !== undefined) await this.#extending;
    if (this.covers(after) || !this.#canExtendTo(after)) return;
    const { group, source, pins, slices } = this.#options;
    const pin = new Pin(group, tablesOf(source), pins);
    const steps = this.#extend(pin, [...group.machine.undo.above(after)], after);
    this.#extending = runInSlices(steps, slices).finally(() => {
      pin.release();
      this.#extending = undefined;
    });
    await this.#extending;
  }

  #canExtendTo(after: number): boolean {
    const { floor = Number.POSITIVE_INFINITY } = this.#options.group.machine.undo;
    return after >= Math.max(floor, this.#lowest);
  }

  /** @param entries newest first */
  *#extend(pin: Pin, entries: readonly EntryUndo[], after: number): Generator<void> {
    const older: Stored[] = [];
    const extension = { floor: this.#floor, older, bytes: 0 };
    for (const entry of entries) {
      yield;
      if (!this.#isContinued(pin, extension)) return;
      if (!this.#takeBack(pin.state as EarlierState, entry, extension)) return;
    }
    this.#prepend(extension, after);
  }

  #isContinued(pin: Pin, { floor }: Extension): boolean {
    return pin.state !== undefined && floor === this.#floor;
  }

  /** Returns false if the entry does not fit. */
  #takeBack(state: EarlierState, entry: EntryUndo, extension: Extension): boolean {
    if (entry.index > extension.floor) {
      state.undo(entry);
      return true;
    }
    const changes = takeBack(this.#options.source, state, entry);
    if (changes !== undefined && this.#fitsInto(extension, stored(entry.index, changes)))
      return true;
    this.#lowest = entry.index;
    return false;
  }

  #fitsInto(extension: Extension, entry: Stored): boolean {
    const { limit, used } = this.#options.feeds;
    if (entry.changes.length > 0) extension.older.push(entry);
    extension.bytes += entry.bytes;
    return extension.bytes <= Math.min(BYTES_MAX - this.#bytes, limit - used);
  }

  #prepend({ older, bytes }: Extension, floor: number): void {
    const entries = new Deque<Stored>();
    for (const entry of older.toReversed()) entries.push(entry);
    while (this.#entries.length > 0) entries.push(this.#entries.shift() as Stored);
    this.#entries = entries;
    this.#floor = floor;
    this.#count(bytes);
  }

  /** An error must not reach the group, which would stop applying entries. */
  #advance(step: () => void): void {
    try {
      step();
    } catch (error) {
      this.#failure = { error };
      this.close();
    }
    this.#position = this.#options.group.machine.position;
    this.#options.onEntry();
  }

  #append({ entry: { index }, changes }: AppliedEntry): void {
    const { group, source } = this.#options;
    const state = new EarlierState(group.machine, tablesOf(source));
    const found = takeBack(source, state, { index, changes, previous: this.#position });
    if (found === undefined) {
      this.tooLarge = index;
      this.#restartAt(index);
    } else if (found.length > 0) this.#push(stored(index, found));
  }

  #push(entry: Stored): void {
    this.#entries.push(entry);
    this.#count(entry.bytes);
    while (this.#bytes > BYTES_MAX && this.#entries.length > 1) this.#drop();
  }

  #restartAt(index: number): void {
    this.#entries.clear();
    this.#count(-this.#bytes);
    this.#lowest = index;
    this.#floor = index;
  }

  #exceeds(limit: number): boolean {
    return this.#bytes > limit || this.#options.feeds.isFull;
  }

  #drop(): void {
    const { index, bytes } = this.#entries.shift() as Stored;
    this.#floor = index;
    this.#count(-bytes);
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.#options.feeds.take(bytes);
  }

  #indexAt(position: number): number {
    return this.#entries.at(position)?.index ?? Number.POSITIVE_INFINITY;
  }

  #countUpTo(index: number): number {
    let [low, high] = [0, this.#entries.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#indexAt(middle) <= index) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** The entries below `floor` that were taken from the undo ring so far, newest first. */
interface Extension {
  readonly floor: number;
  readonly older: Stored[];
  bytes: number;
}

function stored(index: number, changes: readonly RowChange[]): Stored {
  return { index, changes, bytes: changes.reduce((sum, { bytes }) => sum + bytes, 0) };
}
