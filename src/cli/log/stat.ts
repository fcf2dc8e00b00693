/** `quorate log stat` summarizes the contents of a log without folding it. */
import type { Entry } from '../../log/format/command.ts';
import type { AuditSource } from '../../projections/history/audit-source.ts';
import { survey, type Survey } from '../../projections/history/survey.ts';
import { EXIT } from '../terminal/exit.ts';
import type { Invocation } from '../terminal/screen.ts';
import { formatColumns, formatNumber, formatTime, formatSize } from '../terminal/layout.ts';
import { createProgress } from '../terminal/progress.ts';
import type { Report } from '../terminal/report.ts';
import { storeFindings, withLog, type LogOptions } from './sources/open-log.ts';
import type { LogSource } from './sources/source.ts';

export function logStat(invocation: Invocation, options: LogOptions): Promise<Report> {
  return withLog(invocation, options, async (source) => {
    const seen = await surveyLog(invocation, source.evidence);
    const faults = storeFindings(source).length + seen.findings.count;
    const data = dataOf(source, seen, faults);
    const exit = faults === 0 ? EXIT.fine : EXIT.corrupt;
    return { exit, data, lines: linesOf(invocation, data) };
  });
}

async function surveyLog({ screen }: Invocation, evidence: AuditSource): Promise<Survey> {
  const { first, last } = evidence;
  const course = createProgress(screen, { what: 'reading', from: first - 1, to: last });
  try {
    return await survey(evidence, (index) => course.at(index));
  } finally {
    course.end();
  }
}

type Stat = ReturnType<typeof dataOf>;

function dataOf({ name, evidence, snapshotIndices }: LogSource, seen: Survey, faults: number) {
  const { counts, agreed } = seen;
  const { entries, bytes, unrecorded, oldest, newest } = counts;
  return {
    log: name,
    group: evidence.group.id,
    oldest: evidence.first,
    last: evidence.last,
    entries,
    bytes,
    unrecorded_outcomes: unrecorded,
    first_at: stampOf(oldest),
    last_at: stampOf(newest),
    snapshots: snapshotIndices,
    agreed_roots: agreed.length,
    faults,
    terms: Object.fromEntries(counts.terms),
    types: Object.fromEntries([...counts.types].sort(byCount)),
  };
}

function stampOf(entry: Entry | undefined): number | null {
  return entry === undefined ? null : entry.at;
}

function byCount(one: readonly [string, number], other: readonly [string, number]): number {
  return other[1] - one[1];
}

function linesOf({ screen }: Invocation, stat: Stat): readonly string[] {
  const facts: readonly (readonly [string, string])[] = [
    ['log', `${stat.log}, group ${stat.group}`],
    ['entries', `${formatNumber(stat.entries)}, from ${stat.oldest} to ${stat.last}`],
    ['bytes', formatSize(stat.bytes)],
    ['time', `${formatTime(stat.first_at)} to ${formatTime(stat.last_at)}`],
    ['snapshots', stat.snapshots.length === 0 ? 'none' : `at ${stat.snapshots.join(', ')}`],
    ['agreed roots', formatNumber(stat.agreed_roots)],
    ['outcomes', formatOutcomes(stat.unrecorded_outcomes)],
    ['faults', formatErrorCount(stat.faults)],
  ];
  return [
    ...formatColumns(facts.map(([label, text]) => [screen.paint('dim', label), text])),
    ...tally(screen.paint('dim', 'TYPE'), stat.types),
    ...tally(screen.paint('dim', 'TERM'), stat.terms),
  ];
}

function formatOutcomes(unrecorded: number): string {
  if (unrecorded === 0) return 'all recorded';
  return `${formatNumber(unrecorded)} not recorded; they are computed again when needed`;
}

function formatErrorCount(faults: number): string {
  return faults === 0 ? 'none' : `${formatNumber(faults)}; \`quorate log verify\` lists them`;
}

function tally(title: string, counts: Readonly<Record<string, number>>): readonly string[] {
  const rows = Object.entries(counts).map(([name, count]) => [name, formatNumber(count)]);
  return ['', ...formatColumns([[title, ''], ...rows], ['left', 'right'])];
}
