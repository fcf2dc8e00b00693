/**
 * Entries for one answer: as many as fit into it, as JSON or as stored bytes.
 *
 * ```
 *  a range   entry entry entry │ the next would be too much: `covered` says where to go on
 *  a page    all 256 of them: whole ones, then what can be said in short of those that do not fit
 * ```
 */
import { setImmediate as turn } from 'node:timers/promises';
import { decodeEntry } from '../../log/format/command.ts';
import { PAGE_ENTRIES } from '../../log/format/outcome-page.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { RecordedEntry } from '../../protocols/group/history.ts';
import type { Matches } from '../validation/glob.ts';
import { entryText, ledOf, wholeText } from '../endpoint/entry-text.ts';

/** Bytes at which an answer ends, whatever its limit; it always holds one entry. */
export const ANSWER_BYTES_MAX = 4 * 1024 * 1024;
/** Of a page: half of its bytes are for whole entries, the others for those in short. */
const WHOLE_BYTES_MAX = ANSWER_BYTES_MAX / 2;
const SHORT_BYTES_MAX = WHOLE_BYTES_MAX / PAGE_ENTRIES;
/** Entries looked at for a filter before the answer says how far it came. */
const SCANNED_MAX = 10_000;
/** Recent entries come from memory without a pause. A leader has to send its heartbeats between so many bytes of them. */
const SLICE_BYTES = 64 * 1024;

/** An entry as an answer holds it. */
type Form = (entry: RecordedEntry) => string | Buffer;

export function textOf(recorded: RecordedEntry): string {
  return wholeText(ledOf(recorded));
}

export function bytesOf({ frame, outcome }: RecordedEntry): Buffer {
  return Buffer.concat([...counted(frame), ...counted(outcome)]);
}

function counted(bytes: Uint8Array): readonly Uint8Array[] {
  const length = Buffer.allocUnsafe(4);
  length.writeUInt32BE(bytes.length);
  return [length, bytes];
}

interface Scan {
  readonly after: number;
  readonly limit: number;
  readonly type?: Matches | undefined;
}

/** What a scan found, and how far it came. */
export interface Found {
  readonly entries: readonly Buffer[];
  readonly covered: number;
}

export async function scan(group: Group, { after, limit, type }: Scan, form: Form): Promise<Found> {
  const basket = new Basket({ limit, type, form });
  const range = { to: after + SCANNED_MAX, bytes: SLICE_BYTES };
  for await (const chunk of group.history.read(after + 1, range)) {
    if (!chunk.every((entry) => basket.take(entry))) break;
    await turn();
  }
  return { entries: basket.entries, covered: Math.max(after, basket.covered) };
}

interface BasketOptions extends Pick<Scan, 'limit' | 'type'> {
  readonly form: Form;
}

/** Gathers what matches, until it is full. */
class Basket {
  /** Outside the heap: many readers gather at once. */
  readonly entries: Buffer[] = [];
  covered = 0;
  readonly #options: BasketOptions;
  #bytes = 0;

  constructor(options: BasketOptions) {
    this.#options = options;
  }

  /** @returns whether there is room for more */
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
    if (this.entries.length > 0 && this.#bytes > ANSWER_BYTES_MAX) return false;
    this.entries.push(Buffer.from(form));
    return true;
  }
}

/** The entries of a page, as texts. */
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
  return entryText({ ...ledOf(recorded), group: id.id }, bytes);
}
