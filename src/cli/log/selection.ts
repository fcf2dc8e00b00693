/** Selects entries by index range, time, type, fact, subject, actor and count. */
import type { z } from 'zod';
import { findFirst } from '../../base/binary-search.ts';
import type { AuditRecord } from '../../log/format/audit-record.ts';
import { timestampOf } from '../../log/format/frame.ts';
import type { Progress } from '../../projections/history/audit-source.ts';
import { createEntryMatcher, type EntryCriteria } from '../../projections/history/entry-matcher.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import type { SearchFlags } from './search-options.ts';
import type { Records } from './sources/source.ts';

export interface Selection extends Pick<SearchFlags, 'fact' | 'subject' | 'actor'> {
  readonly from: number;
  readonly to: number;
  /** A comma-separated list of entry types, with `*` as a wildcard. */
  readonly type: string;
  readonly limit: number;
}

/** Yields the selected entries in order. Damage records within the range are yielded regardless of the filters. */
export async function* selectEntries(
  evidence: Records,
  selection: Selection,
  onProgress?: Progress,
): AsyncGenerator<AuditRecord> {
  const { from, to } = selection;
  const isMeant = await createFilter(selection);
  let left = selection.limit;
  for await (const records of evidence.read(Math.max(from, evidence.first))) {
    const meant = records.filter((seen) => seen.index <= to && isMeant(seen)).slice(0, left);
    yield* meant;
    left -= meant.length;
    const reached = records.reduce((highest, { index }) => Math.max(highest, index), from - 1);
    if (Math.min(left, to - reached) <= 0) return;
    onProgress?.(reached);
  }
}

/** Returns the range that is left of `from` and `to` between two times. */
export async function narrowByTime(
  evidence: Records,
  { from, to, since, until }: Pick<Selection, 'from' | 'to'> & SearchFlags,
): Promise<Pick<Selection, 'from' | 'to'>> {
  const firstAfter = (time: number): Promise<number> =>
    findFirst(
      evidence.first,
      evidence.last,
      async (index) => (await timeFrom(evidence, index)) > time,
    );
  return {
    from: since === undefined ? from : Math.max(from, await firstAfter(since - 1)),
    to: until === undefined ? to : Math.min(to, (await firstAfter(until)) - 1),
  };
}

/** Returns the timestamp of the first intact entry from `index` on. */
export async function timeFrom(evidence: Records, index: number): Promise<number> {
  for await (const records of evidence.read(index)) {
    const entry = records.find((seen) => seen.kind === 'entry');
    if (entry !== undefined) return timestampOf(entry.frame);
  }
  return Infinity;
}

async function createFilter({
  type,
  fact,
  subject: subjects,
  actor,
}: Selection): Promise<(seen: AuditRecord) => boolean> {
  const names = { type: await parseTypes(type), facts: await parseFacts(fact) };
  const matches = createEntryMatcher({ ...names, subjects, actor });
  return (seen) => seen.kind === 'damage' || matches(seen);
}

const ANYTHING = '*';

// These two filters load all rules, to check that each pattern matches a name.
async function parseTypes(list: string): Promise<EntryCriteria['type']> {
  if (list === ANYTHING) return undefined;
  const { TYPE_FILTER } = await import('../../api/validation/type-filter.ts');
  return valueOf('--type', TYPE_FILTER.safeParse(list)).matches;
}

async function parseFacts(patterns: Selection['fact']): Promise<EntryCriteria['facts']> {
  if (patterns === undefined) return undefined;
  const { FACT_FILTER } = await import('../../api/validation/fact-filter.ts');
  return valueOf('--fact', FACT_FILTER.safeParse(patterns.join(',')));
}

function valueOf<Value>(option: string, parsed: z.ZodSafeParseResult<Value>): Value {
  if (parsed.success) return parsed.data;
  throw new CommandError(EXIT.usage, `${option}: ${parsed.error.issues[0]?.message}`);
}
