/**
 * A batch holds consecutive entries that match a filter. It is encoded as JSON once and shared by all its subscribers.
 */
import { decodeEntry, type Entry } from '../../../log/format/command.ts';
import { DecodedEntry, type DecodedMatcher } from '../../../projections/history/entry-matcher.ts';
import type { Outcome } from '../../../projections/state-machine/outcome.ts';
import { decodeOutcome } from '../../../projections/state-machine/stored-outcome.ts';
import type { RecordedEntry } from '../../../protocols/group/history.ts';
import { ENTRY_BYTES_MAX, entryText, wholeEntryText } from '../../endpoint/entry-text.ts';
import type { Filter } from './filter.ts';

/** The limits of one frame. An entry that would push a frame over the client's size limit starts a new frame. */
export const BATCH_ENTRIES_MAX = 256;
export const BATCH_BYTES_MAX = 256 * 1024;

/** An entry that can be put into a batch. */
export class Item extends DecodedEntry<Outcome> {
  readonly #group: string;

  constructor(group: string, entry: Entry, decode: () => Outcome) {
    super(entry, decode);
    this.#group = group;
  }

  /** Returns the entry as JSON, of at most ENTRY_BYTES_MAX bytes unless it must be whole. */
  json(isWhole: boolean): string {
    const sent = { entry: this.entry, outcome: this.outcome, group: this.#group };
    return isWhole ? wholeEntryText(sent) : entryText(sent);
  }
}

export function storedItem(group: string, { frame, outcome }: RecordedEntry): Item {
  const entry = decodeEntry(frame);
  return new Item(group, entry, () => decodeOutcome(outcome, entry.data));
}

export interface Batch {
  /** The last index examined, whether or not it matched. */
  readonly covered: number;
  /** The timestamp of the entry at `covered`. */
  readonly at: number;
  readonly count: number;
  /** The matching entries, separated by commas. */
  readonly items: Buffer;
}

export const NO_ITEMS = Buffer.alloc(0);

/** Collects entries until a frame is full. */
export class BatchBuilder {
  readonly #matches: DecodedMatcher | undefined;
  readonly #admits: DecodedMatcher;
  readonly #isWhole: boolean;
  /** The text that replaces the opening brace of each entry, if entries get further members. */
  readonly #opening: string | undefined;
  #texts: string[] = [];
  #bytes = 0;
  #covered = 0;
  #at = 0;

  constructor({ matches, admits = () => true, isWhole }: Filter, members?: object) {
    this.#opening = members && `${JSON.stringify(members).slice(0, -1)},`;
    this.#isWhole = isWhole === true;
    this.#admits = admits;
    this.#matches = matches;
  }

  /**
   * Adds the entry if it matches. Returns false if the entry belongs in the next frame. An empty batch accepts any
   * entry.
   */
  tryAdd(item: Item): boolean {
    if (this.#isFull || (this.#wants(item) && !this.#keep(this.#textOf(item)))) return false;
    this.#covered = item.entry.index;
    this.#at = item.entry.at;
    return true;
  }

  batch(): Batch {
    const count = this.#texts.length;
    const items = count === 0 ? NO_ITEMS : Buffer.from(this.#texts.join(','));
    return { covered: this.#covered, at: this.#at, count, items };
  }

  get #isFull(): boolean {
    return this.#texts.length >= BATCH_ENTRIES_MAX || this.#bytes >= BATCH_BYTES_MAX;
  }

  #wants(item: Item): boolean {
    return (this.#matches === undefined || this.#matches(item)) && this.#admits(item);
  }

  #textOf(item: Item): string {
    const text = item.json(this.#isWhole);
    return this.#opening === undefined ? text : this.#opening + text.slice(1);
  }

  #keep(text: string): boolean {
    const bytes = this.#bytes + Buffer.byteLength(text) + 1;
    if (this.#texts.length > 0 && bytes > ENTRY_BYTES_MAX) return false;
    this.#texts.push(text);
    this.#bytes = bytes;
    return true;
  }
}
