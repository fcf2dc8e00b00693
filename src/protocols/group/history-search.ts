/** Searches the applied entries of a group by the criteria of `entry-matcher.ts`. It reads only what the history's filters leave. */
import type { Milliseconds } from '../../base/time.ts';
import { decodeEntry, type Entry } from '../../log/format/command.ts';
import {
  createEntryMatcher,
  type EntryCriteria,
  type EntryMatcher,
} from '../../projections/history/entry-matcher.ts';
import type { Outcome } from '../../projections/state-machine/outcome.ts';
import { decodeOutcome } from '../../projections/state-machine/stored-outcome.ts';
import type { History, IndexRange, RecordedEntry } from './history.ts';

export interface HistoryQuery extends EntryCriteria {
  /** The first index. Default: the oldest kept entry. */
  readonly from?: number | undefined;
  /** The last index. Default: the last applied entry. */
  readonly to?: number | undefined;
  readonly newestFirst?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Yields to the event loop between chunks. */
  readonly yieldTurn: () => Promise<void>;
}

export interface SearchStep {
  /** The matches since the previous step, in the order of the search. There may be none. */
  readonly entries: readonly RecordedEntry[];
  /** The search has passed this index: upwards, or downwards if it runs newest first. */
  readonly covered: number;
  /** The number of entries that this step read. */
  readonly scanned: number;
}

/** Bytes to process per event-loop turn. Cached entries are read without I/O, and would otherwise delay heartbeats. */
const SLICE_BYTES = 64 * 1024;
/** A backward search reads this many entries forwards at a time, and holds their matches. It is one outcome page. */
const WINDOW_ENTRIES = 256;

/** The key under which filters know an actor. `actor` is no kind of subject, so it cannot collide with one. */
export function actorKey(actor: string): string {
  return `actor:${actor}`;
}

/**
 * Yields the matching entries in steps. The last step covers the end of the range, unless a snapshot is being installed.
 * @throws Compacted if `from` was trimmed, or if trimming overtakes the search.
 * @throws the reason of `signal`.
 */
export async function* searchHistory(
  history: History,
  query: HistoryQuery,
): AsyncGenerator<SearchStep> {
  const range = await rangeOf(history, query);
  if (range.first > range.last) return;
  const parts = await candidatesIn(history, range, query);
  const scan = { history, query, matches: createEntryMatcher(query) };
  yield* query.newestFirst === true
    ? searchBackwards(scan, parts, range)
    : searchForwards(scan, parts, range);
}

/** Returns the index of the last kept entry before a time, or 0 if no kept entry is that old. */
export async function lastBefore(history: History, time: Milliseconds): Promise<number> {
  const index = await history.indexAt(time - 1);
  return index < history.stored.first ? 0 : index;
}

export interface FoundEntry {
  readonly entry: Entry;
  readonly outcome: Outcome;
}

/** Like `searchHistory`, but yields each match, decoded. */
export async function* findEntries(
  history: History,
  query: HistoryQuery,
): AsyncGenerator<FoundEntry> {
  for await (const { entries } of searchHistory(history, query))
    for (const { frame, outcome } of entries) {
      const entry = decodeEntry(frame);
      yield { entry, outcome: decodeOutcome(outcome, entry.data) };
    }
}

async function rangeOf(
  history: History,
  { from, to = Infinity }: HistoryQuery,
): Promise<IndexRange> {
  const { first, last } = to > history.stored.last ? await history.applied() : history.stored;
  return { first: Math.max(from ?? first, 1), last: Math.min(to, last) };
}

async function candidatesIn(
  { filters, stored }: History,
  range: IndexRange,
  criteria: EntryCriteria,
): Promise<readonly IndexRange[]> {
  const keys = keysOf(criteria);
  // Filters could skip a trimmed start, which must be reported.
  const mustRead = keys.length === 0 || range.first < stored.first;
  return mustRead || filters === undefined ? [range] : filters.candidates(range, keys);
}

function keysOf({ subjects, actor }: EntryCriteria): readonly (readonly string[])[] {
  const actors = actor === undefined ? undefined : [actorKey(actor)];
  return [subjects, actors].filter((list) => list !== undefined);
}

interface Scan {
  readonly history: History;
  readonly query: HistoryQuery;
  readonly matches: EntryMatcher;
}

async function* searchForwards(
  scan: Scan,
  parts: readonly IndexRange[],
  range: IndexRange,
): AsyncGenerator<SearchStep> {
  for (const part of parts) if ((yield* scanRange(scan, part)) < part.last) return;
  yield { entries: [], covered: range.last, scanned: 0 };
}

async function* searchBackwards(
  scan: Scan,
  parts: readonly IndexRange[],
  range: IndexRange,
): AsyncGenerator<SearchStep> {
  for (const part of parts.toReversed())
    for (const window of windowsDownwards(part)) yield await scanWindow(scan, window);
  yield { entries: [], covered: range.first, scanned: 0 };
}

function* windowsDownwards({ first, last }: IndexRange): Generator<IndexRange> {
  for (let end = last; end >= first;) {
    const start = Math.max(first, end - ((end - 1) % WINDOW_ENTRIES));
    yield { first: start, last: end };
    end = start - 1;
  }
}

async function scanWindow(scan: Scan, window: IndexRange): Promise<SearchStep> {
  const entries: RecordedEntry[] = [];
  for await (const step of scanRange(scan, window)) entries.push(...step.entries);
  return {
    entries: entries.toReversed(),
    covered: window.first,
    scanned: window.last - window.first + 1,
  };
}

/** Returns the last index that was read. */
async function* scanRange(
  { history, query, matches }: Scan,
  { first, last }: IndexRange,
): AsyncGenerator<SearchStep, number> {
  let covered = first - 1;
  for await (const chunk of history.read(first, { to: last, bytes: SLICE_BYTES })) {
    query.signal?.throwIfAborted();
    covered += chunk.length;
    yield { entries: chunk.filter(matches), covered, scanned: chunk.length };
    await query.yieldTurn();
  }
  return covered;
}
