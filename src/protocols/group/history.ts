/** Reads committed entries and their outcomes in stored form, for streams, `GET /v1/log` and audits. */
import { findFirst } from '../../base/binary-search.ts';
import type { Milliseconds } from '../../base/time.ts';
import { decodeEntry, packr } from '../../log/format/command.ts';
import { Compacted } from '../../log/format/log-error.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import {
  decodeOutcomePage,
  firstOfPage,
  GENESIS_DIGEST,
  type OutcomePageRead,
  PAGE_ENTRIES,
  pageDigest,
  pageOf,
} from '../../log/format/outcome-page.ts';
import { indexOf, splitFrames, timestampOf } from '../../log/format/frame.ts';
import type { OutcomePageReader } from '../../log/read/outcome-page-reader.ts';
import type { StateMachine } from '../../projections/state-machine/state-machine.ts';
import type { Outcome } from '../../projections/state-machine/outcome.ts';
import {
  restoreRepeatedFields,
  needsCommandData,
} from '../../projections/state-machine/stored-outcome.ts';

/** One stored entry: the stamped frame and the encoded outcome. */
export interface RecordedEntry {
  readonly index: number;
  readonly frame: Buffer;
  readonly outcome: Uint8Array;
}

export interface HistoryRange {
  /** The last index to read. Default: the last applied index. */
  readonly to?: number;
  /** The size of each chunk, in bytes of frames. */
  readonly bytes?: number;
}

/** The entries from `first` to `last`, inclusive. The range is empty if `first` is greater. */
export interface IndexRange {
  readonly first: number;
  readonly last: number;
}

/** Rules out parts of a log for a search. */
export interface SearchFilters {
  /** Returns the parts of `range` that may hold a match, in order. A match has one key of each list. */
  candidates(
    range: IndexRange,
    keys: readonly (readonly string[])[],
  ): Promise<readonly IndexRange[]>;
}

export class History {
  /** Undefined if a search has to read every entry. */
  filters: SearchFilters | undefined;
  readonly #log: Log;
  readonly #group: GroupId;
  readonly #machine: StateMachine;

  constructor(log: Log, group: GroupId, machine: StateMachine) {
    this.#log = log;
    this.#group = group;
    this.#machine = machine;
  }

  /** The entries that are applied and on this node's disk. */
  get stored(): IndexRange {
    const { first, last } = this.#log.bounds(this.#group);
    return { first, last: Math.min(last, this.#machine.position.index) };
  }

  /** Returns `stored` after waiting for the entries that are applied but not yet on this node's disk. */
  async applied(): Promise<IndexRange> {
    if (this.stored.last < this.#machine.position.index) await this.#log.flush();
    return this.stored;
  }

  /**
   * Returns the index of the last applied entry with a timestamp at or before `time`. If every kept entry is later,
   * returns the index before the oldest kept entry, which is 0 unless the log was trimmed.
   */
  async indexAt(time: Milliseconds): Promise<number> {
    const { first, last } = await this.applied();
    const later = await findFirst(first, last, async (index) => {
      const frame = await this.#log.frame(this.#group, index);
      return frame !== undefined && timestampOf(frame) > time;
    });
    return later - 1;
  }

  /**
   * Yields chunks of applied entries, oldest first, from `from` to `to` or to the last applied index.
   * @throws Compacted if the log no longer holds `from`.
   */
  async *read(from: number, range: HistoryRange): AsyncGenerator<readonly RecordedEntry[]> {
    const to = this.#last(range);
    if (from > to) return;
    const outcomes = this.#outcomes();
    try {
      for await (const chunk of this.#log.read(this.#group, from, { ...range, to }))
        yield await outcomes.join(splitFrames(chunk.frames));
    } finally {
      await outcomes.close();
    }
  }

  /**
   * Returns one entry, or undefined if it is not applied yet. An entry that peers have committed may not be on this
   * node's disk yet. The log is then flushed, so that an acknowledged entry is always found.
   * @throws Compacted if the entry was trimmed.
   */
  async entry(index: number): Promise<RecordedEntry | undefined> {
    if (index > this.#machine.position.index) return undefined;
    return (await this.#stored(index)) ?? this.#log.flush().then(() => this.#stored(index));
  }

  async #stored(index: number): Promise<RecordedEntry | undefined> {
    for await (const [only] of this.read(index, { to: index })) return only;
    return undefined;
  }

  /** Limits the range to the last applied index, because later entries must not be visible yet. */
  #last({ to = Number.POSITIVE_INFINITY }: HistoryRange): number {
    return Math.min(to, this.#machine.position.index);
  }

  /** Returns the digest of all outcomes up to an applied index, in hex. Hashes at most one page. */
  async digestAt(index: number): Promise<string> {
    const outcomes = this.#outcomes();
    const cut: Uint8Array[] = [];
    for (let at = firstOfPage(pageOf(index)); at <= index; at++) cut.push(await outcomes.at(at));
    return pageDigest(await this.#digestBefore(pageOf(index)), cut).toString('hex');
  }

  /** Returns the previous digest that is stored in a page, or undefined if the page is missing. */
  async digestBefore(page: number): Promise<Buffer | undefined> {
    const { index, previous_digest: previous } = this.#machine.chainState();
    if (page === pageOf(index + 1)) return Buffer.from(previous);
    // The page may be finished but still waiting for the next write batch.
    await this.#log.flushOutcomes();
    return previousDigestIn(await this.#log.outcomePage(this.#group, page));
  }

  #outcomes(): OutcomeReader {
    return new OutcomeReader(this.#log, this.#group, this.#machine);
  }

  /** Returns the digest at the end of the previous page. */
  async #digestBefore(page: number): Promise<Buffer> {
    const { index, previous_digest: previous } = this.#machine.chainState();
    if (page === pageOf(index + 1)) return Buffer.from(previous);
    if (page === 0) return GENESIS_DIGEST;
    await this.#log.flushOutcomes();
    const before = await this.#log.outcomePage(this.#group, page - 1);
    if (before !== undefined) return decodeIntactPage(page - 1, before).digest;
    // The previous page was trimmed.
    return decodeIntactPage(page, await this.#log.outcomePage(this.#group, page)).previousDigest;
  }

  /**
   * Returns the complete outcome of an applied entry, including the fields that are stored only in the entry.
   * @throws Compacted if the entry was trimmed.
   */
  async fullOutcome(index: number): Promise<Outcome> {
    const outcome = packr.unpack(await this.outcome(index)) as Outcome;
    if (!needsCommandData(outcome)) return outcome;
    const entry = await this.entry(index);
    return entry === undefined
      ? outcome
      : restoreRepeatedFields(outcome, decodeEntry(entry.frame).data);
  }

  /**
   * Returns the encoded outcome of an applied entry.
   * @throws Compacted if the entry was trimmed.
   */
  async outcome(index: number): Promise<Uint8Array> {
    try {
      // A single page is read without an iterator, so the reader needs no closing.
      return await this.#outcomes().at(index);
    } catch (error) {
      const { first } = this.#log.bounds(this.#group);
      throw index < first ? new Compacted(first, undefined) : error;
    }
  }
}

type IntactPage = Extract<OutcomePageRead, { readonly kind: 'page' }>;

/** Reads recent outcomes from memory, and older outcomes page by page from the store. */
class OutcomeReader {
  readonly #log: Log;
  readonly #pages: OutcomePageReader;
  readonly #machine: StateMachine;
  #page = -1;
  #outcomes: readonly Uint8Array[] = [];

  constructor(log: Log, group: GroupId, machine: StateMachine) {
    this.#log = log;
    this.#pages = log.outcomePages(group);
    this.#machine = machine;
  }

  /** Pairs each frame with its outcome. */
  async join(frames: readonly Buffer[]): Promise<readonly RecordedEntry[]> {
    const entries: RecordedEntry[] = [];
    for (const frame of frames) {
      const index = indexOf(frame);
      entries.push({ index, frame, outcome: this.#known(index) ?? (await this.at(index)) });
    }
    return entries;
  }

  async at(index: number): Promise<Uint8Array> {
    if (this.#known(index) === undefined) await this.#load(pageOf(index));
    const outcome = this.#known(index);
    if (outcome === undefined) throw new Error(`the outcome of entry ${index} is not recorded`);
    return outcome;
  }

  /** Returns an outcome if it is available without a disk read. */
  #known(index: number): Uint8Array | undefined {
    const recent = this.#machine.outcomeBytes(index);
    if (recent !== undefined || pageOf(index) !== this.#page) return recent;
    return this.#outcomes[(index - 1) % PAGE_ENTRIES];
  }

  async #load(page: number): Promise<void> {
    const bytes = (await this.#pages.at(page)) ?? (await this.#afterFlush(page));
    this.#outcomes = decodeIntactPage(page, bytes).outcomes;
    this.#page = page;
  }

  /**
   * Flushes and reads a page again. A page that was just finished has left memory but may still be waiting for its
   * write batch.
   */
  async #afterFlush(page: number): Promise<Buffer | undefined> {
    await this.#log.flushOutcomes();
    return this.#pages.at(page);
  }

  close(): Promise<void> {
    return this.#pages.close();
  }
}

/**
 * Decodes and verifies a page, so that a flipped bit is not mistaken for a different outcome.
 * @throws if the page is missing or damaged.
 */
function decodeIntactPage(page: number, bytes: Buffer | undefined): IntactPage {
  if (bytes === undefined) throw new Error(`outcome page ${page} is not recorded`);
  const read = decodeOutcomePage(bytes);
  if (read.kind === 'page') return read;
  throw new Error(`outcome page ${page} is damaged: ${read.reason}`);
}

function previousDigestIn(encoded: Buffer | undefined): Buffer | undefined {
  if (encoded === undefined) return undefined;
  const read = decodeOutcomePage(encoded);
  return read.kind === 'page' ? read.previousDigest : undefined;
}
