/**
 * Keeps a Bloom filter of subjects and actors for each stretch of a log, so that a search reads only a few stretches.
 *
 * ```
 *  log       ├─ trimmed ─┼──────┬──────┬──────┼───────────┼──────┬──────┼─ tail ─┤
 *  filters               │ file: 3 stretches  │ none yet  │ file        │ none yet
 * ```
 *
 * A filter can only exclude entries, and whatever has no filter is read. A filter is used only while the log has the
 * outcome digest that the filter was built with. Digests are chained, so the last stretch of a file vouches for the file.
 */
import { hashKey, MATCH_ALL, mayContain } from '../../log/format/bloom-filter.ts';
import { storedChecksumOf } from '../../log/format/checked-value.ts';
import { firstOfPage, PAGE_ENTRIES, pageOf } from '../../log/format/outcome-page.ts';
import type { FilterFiles, StretchFilter } from '../../log/store/filter-files.ts';
import type { History, IndexRange, RecordedEntry, SearchFilters } from './history.ts';
import type { LogConsumer } from './log-feed.ts';
import { StretchBuilder } from './stretch-builder.ts';

/** A new file is started once the current one has this many stretches, or this many bytes. */
const FILE_STRETCHES = 128;
const FILE_BYTES = 1024 * 1024;
/** The filters in memory, enough for 40 million keys. Beyond it, the oldest stretches are read in every search. */
const MEMORY_BYTES_MAX = 128 * 1024 * 1024;

/** The consecutive stretches of one file. There is at least one. */
interface Segment {
  readonly first: number;
  stretches: StretchFilter[];
}

export class SubjectFilters implements LogConsumer, SearchFilters {
  readonly #history: History;
  readonly #files: FilterFiles;
  /** In ascending order, without overlaps. */
  #segments: Segment[] = [];
  #builder: StretchBuilder | undefined;
  /** False until the files are loaded, and after the log turned out to differ from the filters. */
  #isLoaded = false;
  /** Whether the newest stretch has been compared with the log since it was built. */
  #isChecked = true;

  constructor(history: History, files: FilterFiles) {
    this.#history = history;
    this.#files = files;
  }

  async candidates(
    range: IndexRange,
    keys: readonly (readonly string[])[],
  ): Promise<readonly IndexRange[]> {
    const stretches = this.#segments.flatMap((segment) => segment.stretches);
    if (!this.#isLoaded || !(await this.#confirm(stretches.at(-1)))) return [range];
    const hashes = keys.map((list) => list.map((key) => hashKey(key)));
    const excluded = stretches.filter(
      ({ bits }) => !hashes.every((list) => list.some((hash) => mayContain(bits, hash))),
    );
    return subtract(range, excluded);
  }

  async next(stored: IndexRange): Promise<number | undefined> {
    if (!this.#isChecked) await this.#confirm(this.#segments.map(lastOf).at(-1));
    this.#isChecked = true;
    if (!this.#isLoaded) await this.#load(stored);
    await this.#dropBelow(stored.first);
    const first = this.#uncoveredFrom(firstOfPage(pageOf(stored.first + PAGE_ENTRIES - 1)));
    return this.#resume(first);
  }

  async consume(entries: readonly RecordedEntry[]): Promise<void> {
    for (const entry of entries) {
      this.#builder ??= await this.#begin(entry.index);
      const finished = this.#add(entry);
      if (finished !== undefined) await this.#store(finished);
    }
  }

  close(): Promise<void> {
    return this.#files.close();
  }

  #add(entry: RecordedEntry): StretchFilter | undefined {
    return this.#builder?.add(entry);
  }

  /** Continues the unfinished stretch if it starts at `first`, and otherwise discards it. */
  #resume(first: number): number {
    if (this.#builder?.first === first) return this.#builder.next;
    this.#builder = undefined;
    return first;
  }

  #uncoveredFrom(index: number): number {
    let next = index;
    for (const segment of this.#segments)
      if (segment.first <= next) next = Math.max(next, lastOf(segment).last + 1);
    return next;
  }

  /** Returns undefined if no stretch can start at this index, because it is inside a page or has a filter. */
  async #begin(first: number): Promise<StretchBuilder | undefined> {
    if (first % PAGE_ENTRIES !== 1 || this.#uncoveredFrom(first) !== first) return undefined;
    const digest = await this.#digestBefore(first);
    const following = this.#segments.find((segment) => segment.first > first);
    return new StretchBuilder(
      first,
      digest,
      following === undefined ? Infinity : following.first - 1,
    );
  }

  /** Prefers the digest of the preceding filter, so that a filter of wrong outcomes invalidates those after it. */
  async #digestBefore(first: number): Promise<Buffer> {
    const preceding = this.#endingBefore(first);
    if (preceding !== undefined) return lastOf(preceding).digest;
    const digest = await this.#history.digestBefore(pageOf(first));
    if (digest === undefined) throw new Error(`the outcome page of entry ${first} is not recorded`);
    return Buffer.from(digest);
  }

  #endingBefore(index: number): Segment | undefined {
    return this.#segments.findLast((segment) => lastOf(segment).last === index - 1);
  }

  /** Adds a filter. It is used even if it cannot be written. */
  async #store(stretch: StretchFilter): Promise<void> {
    this.#builder = undefined;
    this.#isChecked = false;
    const preceding = this.#endingBefore(stretch.first);
    if (preceding !== undefined && this.#hasRoom(preceding)) preceding.stretches.push(stretch);
    else await this.#startSegment(stretch);
    await this.#files.append([stretch]);
  }

  #hasRoom(segment: Segment): boolean {
    const isOpen = this.#files.appending === segment.first;
    return isOpen && segment.stretches.length < FILE_STRETCHES && bytesOf(segment) < FILE_BYTES;
  }

  async #startSegment(stretch: StretchFilter): Promise<void> {
    const segments = [...this.#segments, { first: stretch.first, stretches: [stretch] }];
    this.#segments = segments.toSorted((one, other) => one.first - other.first);
    let room = MEMORY_BYTES_MAX;
    for (const segment of this.#segments.toReversed()) room = keepWithin(room, segment);
    await this.#files.create(stretch.first);
  }

  /** Loads the files that belong to this log, newest first, and deletes the rest. */
  async #load(stored: IndexRange): Promise<void> {
    this.#segments = [];
    this.#builder = undefined;
    const segments: Segment[] = [];
    let room = MEMORY_BYTES_MAX;
    let { last } = stored;
    for (const first of (await this.#files.list()).toReversed()) {
      const segment = await this.#loadSegment(first, last);
      if (segment === undefined) continue;
      segments.push(segment);
      room = keepWithin(room, segment);
      last = first - 1;
    }
    await this.#files.close();
    this.#segments = segments.toReversed();
    this.#isLoaded = true;
  }

  /** Loads the stretches of a file up to `last`, and removes the others from the file. */
  async #loadSegment(first: number, last: number): Promise<Segment | undefined> {
    const all = await this.#files.read(first);
    const stretches = all.filter((stretch) => stretch.last <= last);
    const newest = stretches.at(-1);
    if (newest === undefined || !(await this.#belongsToLog(newest))) {
      await this.#files.remove(first);
      return undefined;
    }
    if (stretches.length < all.length) {
      await this.#files.create(first);
      await this.#files.append(stretches);
    }
    return { first, stretches };
  }

  async #dropBelow(index: number): Promise<void> {
    const trimmed = this.#segments.filter((segment) => lastOf(segment).last < index);
    this.#segments = this.#segments.slice(trimmed.length);
    for (const { first } of trimmed) await this.#files.remove(first);
  }

  /** Reports whether the filters up to `newest` may be used. If not, the next round checks every file. */
  async #confirm(newest: StretchFilter | undefined): Promise<boolean> {
    if (newest === undefined || (await this.#belongsToLog(newest))) return true;
    this.#isLoaded = false;
    return false;
  }

  #belongsToLog(stretch: StretchFilter): Promise<boolean> {
    // If the entry was trimmed or cannot be read, a search that reaches it reports that.
    return isBuiltFrom(this.#history, stretch).catch(() => false);
  }
}

async function isBuiltFrom(
  history: History,
  { last, digest, frameChecksum }: StretchFilter,
): Promise<boolean> {
  const [entry, logged] = await Promise.all([
    history.entry(last),
    history.digestBefore(pageOf(last + 1)),
  ]);
  if (entry === undefined || logged === undefined) return false;
  return storedChecksumOf(entry.frame) === frameChecksum && digest.equals(logged);
}

function lastOf({ stretches }: Segment): StretchFilter {
  return stretches.at(-1) as StretchFilter;
}

function bytesOf({ stretches }: Segment): number {
  return stretches.reduce((sum, { bits }) => sum + bits.length, 0);
}

/** Releases the filters of a segment if they exceed `room`. Returns the room that is left. */
function keepWithin(room: number, segment: Segment): number {
  const left = room - bytesOf(segment);
  if (left < 0)
    segment.stretches = segment.stretches.map((stretch) => ({
      ...stretch,
      digest: Buffer.from(stretch.digest),
      bits: MATCH_ALL,
    }));
  return left;
}

/** Returns the parts of `range` outside `holes`, which must be in ascending order. */
function subtract(range: IndexRange, holes: readonly IndexRange[]): readonly IndexRange[] {
  const parts: IndexRange[] = [];
  let next = range.first;
  for (const hole of [...holes, { first: Infinity, last: Infinity }]) {
    const last = Math.min(hole.first - 1, range.last);
    if (next <= last) parts.push({ first: next, last });
    next = Math.max(next, hole.last + 1);
  }
  return parts;
}
