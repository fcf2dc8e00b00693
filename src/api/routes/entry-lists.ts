/**
 * Collects as many log entries as fit into one response, as JSON or as stored bytes.
 *
 * ```
 *  range   ends before the first entry that does not fit; `covered` is the index to resume after
 *  page    has all 256 entries; once the size budget is spent, long entries are shortened
 * ```
 */
import { yieldTurn } from '../../base/real-clock.ts';
import { PAGE_ENTRIES } from '../../log/format/outcome-page.ts';
import type { EntryCriteria } from '../../projections/history/entry-matcher.ts';
import type { Group } from '../../protocols/group/group.ts';
import { searchHistory, type SearchStep } from '../../protocols/group/history-search.ts';
import type { IndexRange, RecordedEntry } from '../../protocols/group/history.ts';
import {
  entryText,
  decodeRecordedEntry,
  unrepeatedEntryText,
  wholeEntryText,
} from '../endpoint/entry-text.ts';

/** The maximum size of a response, regardless of `limit`. The first entry is included even if it is larger. */
export const RESPONSE_BYTES_MAX = 4 * 1024 * 1024;
/** Half of a page's size is for complete entries. The other half is reserved for shortened entries. */
const WHOLE_BYTES_MAX = RESPONSE_BYTES_MAX / 2;
const SHORT_BYTES_MAX = WHOLE_BYTES_MAX / PAGE_ENTRIES;
/** A search returns after reading about this many entries. Entries that filters exclude do not count. */
const SEARCHED_MAX = 50_000;

/** Encodes an entry for the response. */
export type EntryEncoder = (entry: RecordedEntry) => string | Buffer;

export function wholeTextOf(recorded: RecordedEntry): string {
  return wholeEntryText(decodeRecordedEntry(recorded));
}

export function unrepeatedTextIn({ id }: Group): EntryEncoder {
  return (recorded) => unrepeatedEntryText({ ...decodeRecordedEntry(recorded), group: id.id });
}

export function bytesOf({ frame, outcome }: RecordedEntry): Buffer {
  return Buffer.concat([...lengthPrefixed(frame), ...lengthPrefixed(outcome)]);
}

function lengthPrefixed(bytes: Uint8Array): readonly Uint8Array[] {
  const length = Buffer.allocUnsafe(4);
  length.writeUInt32BE(bytes.length);
  return [length, bytes];
}

interface Scan extends EntryCriteria, IndexRange {
  readonly limit: number;
  /** Ends the scan early, when nobody waits for the result any more. */
  readonly gone?: AbortSignal | undefined;
}

/** The entries that a scan matched, and the last index that it covered. */
export interface ScanResult {
  readonly entries: readonly Buffer[];
  readonly covered: number;
}

export async function scan(group: Group, asked: Scan, form: EntryEncoder): Promise<ScanResult> {
  const { first: from, last: to } = asked;
  const basket = new EntryCollector({ ...asked, form });
  for await (const step of searchHistory(group.history, { ...asked, from, to, yieldTurn }))
    if (!basket.takeAll(step)) break;
  return { entries: basket.entries, covered: Math.max(from - 1, basket.covered) };
}

interface EntryCollectorOptions extends Pick<Scan, 'limit' | 'gone'> {
  readonly form: EntryEncoder;
}

/** Collects matching entries up to the count and size limits. */
class EntryCollector {
  /** The encoded entries. Buffers keep them off the heap, because many scans can run at once. */
  readonly entries: Buffer[] = [];
  covered = 0;
  readonly #options: EntryCollectorOptions;
  #bytes = 0;
  #scanned = 0;

  constructor(options: EntryCollectorOptions) {
    this.#options = options;
  }

  /** Adds the matches of a step. Returns whether the scan may go on. */
  takeAll({ entries, covered, scanned }: SearchStep): boolean {
    if (!entries.every((entry) => this.#take(entry))) return false;
    this.covered = covered;
    this.#scanned += scanned;
    return this.#scanned < SEARCHED_MAX && this.#options.gone?.aborted !== true;
  }

  /** Adds the entry if it fits. Returns whether there is room for more entries. */
  #take(entry: RecordedEntry): boolean {
    if (!this.#keep(this.#options.form(entry))) return false;
    this.covered = entry.index;
    return this.entries.length < this.#options.limit;
  }

  #keep(form: string | Buffer): boolean {
    this.#bytes += Buffer.byteLength(form);
    if (this.entries.length > 0 && this.#bytes > RESPONSE_BYTES_MAX) return false;
    this.entries.push(Buffer.from(form));
    return true;
  }
}

/** Returns the entries of a page as JSON. */
export async function pageTexts(group: Group, first: number): Promise<readonly Buffer[]> {
  const texts: Buffer[] = [];
  let room = WHOLE_BYTES_MAX;
  for await (const chunk of group.history.read(first, { to: first + PAGE_ENTRIES - 1 }))
    for (const recorded of chunk) {
      const text = textWithin(Math.max(room, SHORT_BYTES_MAX), recorded, group);
      room -= Buffer.byteLength(text);
      texts.push(Buffer.from(text));
    }
  return texts;
}

function textWithin(bytes: number, recorded: RecordedEntry, { id }: Group): string {
  return entryText({ ...decodeRecordedEntry(recorded), group: id.id }, bytes);
}
