/**
 * Collects as many log entries as fit into one response, as JSON or as stored bytes.
 *
 * ```
 *  range   ends before the first entry that does not fit; `covered` is the index to resume after
 *  page    has all 256 entries; once the size budget is spent, long entries are shortened
 * ```
 */
import { setImmediate as turn } from 'node:timers/promises';
import { decodeEntry } from '../../log/format/command.ts';
import { PAGE_ENTRIES } from '../../log/format/outcome-page.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { RecordedEntry } from '../../protocols/group/history.ts';
import type { NameMatcher } from '../validation/glob.ts';
import { entryText, decodeRecordedEntry, fullEntryText } from '../endpoint/entry-text.ts';

/** The maximum size of a response, regardless of `limit`. The first entry is included even if it is larger. */
export const RESPONSE_BYTES_MAX = 4 * 1024 * 1024;
/** Half of a page's size is for complete entries. The other half is reserved for shortened entries. */
const WHOLE_BYTES_MAX = RESPONSE_BYTES_MAX / 2;
const SHORT_BYTES_MAX = WHOLE_BYTES_MAX / PAGE_ENTRIES;
/** The maximum number of entries that one request scans for matches. */
const SCANNED_MAX = 10_000;
/** Bytes to process per event-loop turn. Cached entries are read without I/O, and would otherwise delay heartbeats. */
const SLICE_BYTES = 64 * 1024;

/** Encodes an entry for the response. */
type EntryEncoder = (entry: RecordedEntry) => string | Buffer;

export function textOf(recorded: RecordedEntry): string {
  return fullEntryText(decodeRecordedEntry(recorded));
}

export function bytesOf({ frame, outcome }: RecordedEntry): Buffer {
  return Buffer.concat([...lengthPrefixed(frame), ...lengthPrefixed(outcome)]);
}

function lengthPrefixed(bytes: Uint8Array): readonly Uint8Array[] {
  const length = Buffer.allocUnsafe(4);
  length.writeUInt32BE(bytes.length);
  return [length, bytes];
}

interface Scan {
  readonly after: number;
  readonly limit: number;
  readonly type?: NameMatcher | undefined;
}

/** The entries that a scan matched, and the last index that it covered. */
export interface ScanResult {
  readonly entries: readonly Buffer[];
  readonly covered: number;
}

export async function scan(
  group: Group,
  { after, limit, type }: Scan,
  form: EntryEncoder,
): Promise<ScanResult> {
  const basket = new EntryCollector({ limit, type, form });
  const range = { to: after + SCANNED_MAX, bytes: SLICE_BYTES };
  for await (const chunk of group.history.read(after + 1, range)) {
    if (!chunk.every((entry) => basket.take(entry))) break;
    await turn();
  }
  return { entries: basket.entries, covered: Math.max(after, basket.covered) };
}

interface EntryCollectorOptions extends Pick<Scan, 'limit' | 'type'> {
  readonly form: EntryEncoder;
}

/** Collects matching entries up to the count and size limits. */
class EntryCollector {
  /** The encoded entries. Buffers keep them off the heap, because many scans can run at once. */
  readonly entries: Buffer[] = [];
  covered = 0;
  readonly #options: EntryCollectorOptions;
  #bytes = 0;

  constructor(options: EntryCollectorOptions) {
    this.#options = options;
  }

  /** Adds the entry if it matches. Returns whether there is room for more entries. */
  take(entry: RecordedEntry): boolean {
    if (this.#wants(entry) && !this.#keep(this.#options.form(entry))) return false;
    this.covered = entry.index;
    return this.entries.length < this.#options.limit;
  }

  #wants({ frame }: RecordedEntry): boolean {
    const { type } = this.#options;
    return type === undefined || type(decodeEntry(frame).type);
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
