/** Reads from a log the entries that a subscriber has yet to get. */
import { yieldTurn } from '../../../base/real-clock.ts';
import { lastBefore, searchHistory } from '../../../protocols/group/history-search.ts';
import type { History, RecordedEntry } from '../../../protocols/group/history.ts';
import type { Filter } from './filter.ts';

export interface BacklogStep {
  /** The entries since the previous step that meet the criteria of the filter. There may be none. */
  readonly entries: readonly RecordedEntry[];
  /** The last index examined. */
  readonly covered: number;
}

/** Returns the cursor, moved over the entries before `since`. Trimmed entries that may be later are not passed. */
export async function skipToSince(
  history: History,
  after: number,
  { since }: Filter,
): Promise<number> {
  return since === undefined ? after : Math.max(after, await lastBefore(history, since));
}

/**
 * Yields the entries after a cursor, up to the entry that was newest when the read began. A search yields to the event
 * loop by itself. Without criteria every entry is sent, so the client sets the pace.
 * @throws Compacted if the log no longer holds the next entry.
 */
export async function* readBacklog(
  history: History,
  after: number,
  { matches, criteria }: Filter,
): AsyncGenerator<BacklogStep> {
  if (matches !== undefined)
    return yield* searchHistory(history, { ...criteria, from: after + 1, yieldTurn });
  let covered = after;
  for await (const entries of history.read(after + 1, {}))
    yield { entries, covered: (covered += entries.length) };
}
