/** The search parameters of the routes that list entries, and the part of the log that a request has to read. */
import { z } from 'zod';
import { parseSubjects, SUBJECT_SYNTAX } from '../../base/subject.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { IndexRange } from '../../protocols/group/history.ts';
import { PAST_TIME, resolveTime, TIME_FORMS } from '../endpoint/time-field.ts';

export const SEARCH = {
  subject: z
    .string()
    .refine((text) => parseSubjects(text) !== undefined, `send ${SUBJECT_SYNTAX}`)
    .transform((text) => parseSubjects(text) ?? z.NEVER)
    .optional()
    .describe(`Only entries whose command or outcome names one of these: ${SUBJECT_SYNTAX}.`),
  actor: z.string().min(1).max(255).optional().describe('Only entries of this caller.'),
  since: PAST_TIME.optional().describe(`Only entries at or after this time: ${TIME_FORMS}.`),
  until: PAST_TIME.optional().describe(
    'Only entries at or before this time, in the forms of `since`.',
  ),
};

type Search = z.output<z.ZodObject<typeof SEARCH>> & { readonly after: number };

export function isSearch({ subject, actor, since, until }: Search): boolean {
  return [subject, actor, since, until].some((value) => value !== undefined);
}

/** The entries to search. No entry after `last` up to `end` can match. */
export interface SearchRange extends IndexRange {
  readonly end: number;
}

/** Narrows the range by time. A search without a cursor starts at the oldest kept entry. */
export async function searchRange(
  group: Group,
  { after, since, until }: Search,
): Promise<SearchRange> {
  const { history } = group;
  const now = group.now();
  const { first: oldest, last: end } = await history.applied();
  const before =
    since === undefined ? oldest - 1 : await history.indexAt(resolveTime(since, now) - 1);
  const last = until === undefined ? end : await history.indexAt(resolveTime(until, now));
  return { first: startOf(after, before, oldest), last: Math.min(last, end), end };
}

/** A trimmed cursor is kept, so that the gap is reported, unless a kept entry is still before `since`. */
function startOf(after: number, before: number, oldest: number): number {
  return (after === 0 || before >= oldest ? Math.max(after, before) : after) + 1;
}
