/**
 * A batch holds consecutive entries that match a filter. It is encoded as JSON once and shared by all its subscribers.
 */
import type { NameMatcher } from '../validation/glob.ts';
import { ENTRY_BYTES_MAX } from '../endpoint/entry-text.ts';

/** The limits of one frame. An entry that would push a frame over the client's size limit starts a new frame. */
export const BATCH_ENTRIES_MAX = 256;
export const BATCH_BYTES_MAX = 256 * 1024;

/** Selects the entries for a subscriber. Filters with the same `text` are equivalent. */
export interface Filter {
  readonly text: string;
  /** The predicate on the entry type, or undefined to match all entries. */
  readonly matches: NameMatcher | undefined;
  /** Filters with the same `types` have the same `matches`. Default: `text`. */
  readonly types?: string;
  /** A further predicate on the entries whose type matches. */
  readonly admits?: (item: Item) => boolean;
}

export const EVERYTHING: Filter = { text: '*', matches: undefined };

/** An entry that can be put into a batch. */
export interface Item {
  readonly index: number;
  readonly at: number;
  readonly type: string;
  /** The item of work that the command names, if any. */
  readonly work_id?: string | undefined;
  /** Returns the entry as JSON of at most ENTRY_BYTES_MAX bytes. */
  json(): string;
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
  readonly #matches: NameMatcher | undefined;
  readonly #admits: (item: Item) => boolean;
  #texts: string[] = [];
  #bytes = 0;
  #covered = 0;
  #at = 0;

  constructor({ matches, admits = () => true }: Filter) {
    this.#admits = admits;
    this.#matches = matches;
  }

  /**
   * Adds the entry if it matches. Returns false if the entry belongs in the next frame. An empty batch accepts any
   * entry.
   */
  tryAdd(item: Item): boolean {
    if (this.#isFull || (this.#wants(item) && !this.#keep(item.json()))) return false;
    this.#covered = item.index;
    this.#at = item.at;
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
    return (this.#matches === undefined || this.#matches(item.type)) && this.#admits(item);
  }

  #keep(text: string): boolean {
    const bytes = this.#bytes + Buffer.byteLength(text) + 1;
    if (this.#texts.length > 0 && bytes > ENTRY_BYTES_MAX) return false;
    this.#texts.push(text);
    this.#bytes = bytes;
    return true;
  }
}
