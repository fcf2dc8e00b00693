/**
 * A batch: consecutive entries that match a filter, as JSON, encoded once however many subscribers get it.
 */
import type { Matches } from '../validation/glob.ts';
import { ENTRY_BYTES_MAX } from '../endpoint/entry-text.ts';

/** Bounds of one frame; a larger entry is a frame of its own where both would be too long for a client. */
export const BATCH_ENTRIES_MAX = 256;
export const BATCH_BYTES_MAX = 256 * 1024;

/** Which entries a subscriber wants. Equal texts mean equal filters. */
export interface Filter {
  readonly text: string;
  /** Undefined: all of them. */
  readonly matches: Matches | undefined;
}

/** An entry that can be put into a batch. */
export interface Item {
  readonly index: number;
  readonly at: number;
  readonly type: string;
  /** The entry as JSON, of ENTRY_BYTES_MAX at most. */
  json(): string;
}

export interface Batch {
  /** The last index looked at, whether it matched or not. */
  readonly covered: number;
  /** When that one was stamped. */
  readonly at: number;
  readonly count: number;
  /** The matching entries, separated by commas. */
  readonly items: Buffer;
}

const NO_ITEMS = Buffer.alloc(0);

/** Gathers entries until a frame is full. */
export class Gathering {
  readonly #matches: Matches | undefined;
  #texts: string[] = [];
  #bytes = 0;
  #covered = 0;
  #at = 0;

  constructor({ matches }: Filter) {
    this.#matches = matches;
  }

  /** @returns whether there was room; else the entry belongs into the next frame. An empty one takes any. */
  look(item: Item): boolean {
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

  #wants({ type }: Item): boolean {
    return this.#matches === undefined || this.#matches(type);
  }

  #keep(text: string): boolean {
    const bytes = this.#bytes + Buffer.byteLength(text) + 1;
    if (this.#texts.length > 0 && bytes > ENTRY_BYTES_MAX) return false;
    this.#texts.push(text);
    this.#bytes = bytes;
    return true;
  }
}
