/** The query parameters that select entries and their form. The stream and the log routes share them. */
import { z } from 'zod';
import { parseSubjects, SUBJECT_SYNTAX } from '../../base/subject.ts';
import type { EntryCriteria } from '../../projections/history/entry-matcher.ts';
import { FACT_FILTER } from '../validation/fact-filter.ts';
import { TYPE_FILTER } from '../validation/type-filter.ts';
import { PAST_TIME, TIME_FORMS } from './time-field.ts';

const ENTRIES_HEADER = 'quorate-entries';

export const ENTRY_QUERY = {
  fact: FACT_FILTER.optional().describe(
    'Only entries with one of these facts: a comma-separated list in which * stands for anything, such as `work_failed,lock_*`.',
  ),
  type: TYPE_FILTER.optional().describe(
    'Only these commands, whatever they led to: a comma-separated list in which * stands for anything.',
  ),
  subject: z
    .string()
    .refine((text) => parseSubjects(text) !== undefined, `send ${SUBJECT_SYNTAX}`)
    .transform((text) => parseSubjects(text) ?? z.NEVER)
    .optional()
    .describe(`Only entries whose command or outcome names one of these: ${SUBJECT_SYNTAX}.`),
  actor: z.string().min(1).max(255).optional().describe('Only entries of this caller.'),
  since: PAST_TIME.optional().describe(`Only entries at or after this time: ${TIME_FORMS}.`),
  entries: z
    .enum(['whole'])
    .optional()
    .describe('Never shorten an entry. The header `Quorate-Entries: whole` says the same.'),
};

export type EntryQuery = z.output<z.ZodObject<typeof ENTRY_QUERY>>;

/** Returns the criteria other than `since`, which selects a range of the log. */
export function criteriaOf({ fact, type, subject, actor }: EntryQuery): EntryCriteria {
  return { type: type?.matches, facts: fact, subjects: subject, actor };
}

export function wantsWholeEntries(
  { entries }: EntryQuery,
  headers: Readonly<Record<string, unknown>>,
): boolean {
  return (entries ?? headers[ENTRIES_HEADER]) === 'whole';
}
