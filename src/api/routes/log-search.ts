/** Works out the part of the log that a search has to read. */
import type { z } from 'zod';
import type { Group } from '../../protocols/group/group.ts';
import { lastBefore } from '../../protocols/group/history-search.ts';
import type { IndexRange } from '../../protocols/group/history.ts';
import { ENTRY_QUERY } from '../endpoint/entry-query.ts';
import { PAST_TIME, resolveTime } from '../endpoint/time-field.ts';

export const SEARCH = {
  ...ENTRY_QUERY,
  until: PAST_TIME.optional().describe(
    'Only entries at or before this time, in the forms of `since`.',
  ),
};

type Search = z.output<z.ZodObject<typeof SEARCH>> & { readonly after: number };

export function isSearch({ fact, subject, actor, since, until }: Search): boolean {
  return [fact, subject, actor, since, until].some((value) => value !== undefined);
}

/** The entries to search. No entry after `last` up to `end` can match. */
export interface SearchRange extends IndexRange {
  readonly end: number;
  /** Whether the range leaves out trimmed entries that might have matched. */
  readonly isTrimmed: boolean;
}

/**
 * Narrows the range by time. A search without a cursor starts at the oldest kept entry. A trimmed cursor is kept, so
 * that the gap is reported.
 */
export async function searchRange(
  group: Group,
  { after, since, until }: Search,
): Promise<SearchRange> {
  const { history } = group;
  const now = group.now();
  const { first: oldest, last: end } = await history.applied();
  const before = since === undefined ? 0 : await lastBefore(history, resolveTime(since, now));
  const last = until === undefined ? end : await history.indexAt(resolveTime(until, now));
  return { ...startOf(Math.max(after, before), oldest), last: Math.min(last, end), end };
}

function startOf(after: number, oldest: number): Pick<SearchRange, 'first' | 'isTrimmed'> {
  return after === 0
    ? { first: oldest, isTrimmed: oldest > 1 }
    : { first: after + 1, isTrimmed: false };
}
