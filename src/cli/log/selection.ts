/** Selects entries by index range, time, type, subject, actor and count. */
import { findFirst } from '../../base/binary-search.ts';
import { decodeEntry } from '../../log/format/command.ts';
import type { AuditRecord } from '../../log/format/audit-record.ts';
import { timestampOf } from '../../log/format/frame.ts';
import type { Progress } from '../../projections/history/audit-source.ts';
import { createEntryMatcher } from '../../projections/history/entry-matcher.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import type { SearchFlags } from './search-options.ts';
import type { Records } from './sources/source.ts';

export interface Selection extends Pick<SearchFlags, 'subject' | 'actor'> {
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
  { from, to, since, until }: Selection & SearchFlags,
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
  subject: subjects,
  actor,
}: Selection): Promise<(seen: AuditRecord) => boolean> {
  const hasType = await createTypeFilter(type);
  const matches = createEntryMatcher({ subjects, actor });
  return (seen) => seen.kind === 'damage' || (matches(seen) && hasType(seen.frame));
}

const ANYTHING = '*';

async function createTypeFilter(list: string): Promise<(frame: Buffer) => boolean> {
  if (list === ANYTHING) return () => true;
  // The filter loads all rules, to check that each pattern matches a command.
  const { TYPE_FILTER } = await import('../../api/validation/type-filter.ts');
  const filter = TYPE_FILTER.safeParse(list);
  if (!filter.success)
    throw new CommandError(EXIT.usage, `--type: ${filter.error.issues[0]?.message}`);
  return (frame) => filter.data.matches(decodeEntry(frame).type);
}
