/**
 * `quorate log replay` folds a log from its beginning, and prints the resulting digest and roots. With `--redecide`, it
 * decides every entry again and compares each outcome with the recorded one.
 */
import { performance } from 'node:perf_hooks';
import { replay, type ReplayResult, type ReplayStop } from '../../projections/history/replay.ts';
import { firstStart } from '../../projections/history/verify.ts';
import type { AuditSnapshot } from '../../projections/history/audit-source.ts';
import { CommandError, EXIT, type Exit } from '../terminal/exit.ts';
import type { Invocation } from '../terminal/screen.ts';
import { formatColumns, formatNumber, formatSeconds } from '../terminal/layout.ts';
import { createProgress } from '../terminal/progress.ts';
import type { Report } from '../terminal/report.ts';
import { storeFindings, withLog, type LogOptions } from './sources/open-log.ts';
import { formatJson } from '../../base/terminal-text.ts';
import { type Comparison, compareReplay } from './comparisons.ts';
import { REPAIR_ADVICE } from './findings.ts';
import type { LogSource } from './sources/source.ts';

export interface ReplayCommandOptions extends LogOptions {
  /** The last index to fold. It is capped at the end of the log. */
  readonly until: number;
  readonly redecide: boolean;
}

interface Run {
  readonly source: LogSource;
  readonly replayed: ReplayResult;
  readonly seconds: number;
  readonly comparisons: readonly Comparison[];
  readonly redecided: boolean;
}

export function logReplay(invocation: Invocation, options: ReplayCommandOptions): Promise<Report> {
  return withLog(invocation, options, async (source) => {
    const run = await runReplay(invocation, source, options);
    return { exit: exitOf(run), data: dataOf(run), lines: linesOf(invocation, run) };
  });
}

async function runReplay(
  { screen }: Invocation,
  source: LogSource,
  options: ReplayCommandOptions,
): Promise<Run> {
  const { redecide } = options;
  const until = Math.min(options.until, source.evidence.last);
  const { snapshot: start } = startOf(source);
  const course = createProgress(screen, { what: 'replaying', from: start?.index ?? 0, to: until });
  const checkpoints = new Set(source.snapshotIndices);
  const progress = (index: number): void => course.at(index);
  const began = performance.now();
  const replayed = await replay(source.evidence, { start, until, redecide, checkpoints, progress });
  const took = (performance.now() - began) / 1000;
  course.end();
  const comparisons = await compareReplay(source, replayed);
  return { source, replayed, seconds: took, comparisons, redecided: redecide };
}

function startOf({ evidence }: LogSource): { readonly snapshot: AuditSnapshot | undefined } {
  const start = firstStart(evidence, evidence.snapshots);
  if (start !== undefined) return start;
  throw new CommandError(
    EXIT.finding,
    `the log begins at entry ${evidence.first} and there is no snapshot to start from; ` +
      'stop the node and replay its directory with --data-dir',
  );
}

/** Failure conditions with their exit codes, most severe first. */
const FAILURE_CONDITIONS: readonly (readonly [(run: Run) => boolean, Exit])[] = [
  [({ source }) => storeFindings(source).length > 0, EXIT.corrupt],
  [({ replayed }) => replayed.stop?.kind === 'broken', EXIT.corrupt],
  [({ replayed }) => replayed.stop?.kind === 'difference', EXIT.finding],
  [({ comparisons }) => comparisons.some(({ differs }) => differs.length > 0), EXIT.finding],
];

function exitOf(run: Run): Exit {
  const [, exit] = FAILURE_CONDITIONS.find(([shows]) => shows(run)) ?? [undefined, EXIT.fine];
  return exit;
}

function dataOf({ source, replayed, seconds: took, comparisons, redecided }: Run) {
  const { after, index, entries, decided, skipped, faults, state, stop } = replayed;
  return {
    log: source.name,
    group: source.evidence.group.id,
    after,
    index,
    entries,
    seconds: Number(took.toFixed(3)),
    entries_per_second: Math.round(entries / Math.max(took, 1e-6)),
    redecided,
    decided,
    unknown_entries: skipped,
    rule_faults: faults,
    digest: state.digest,
    roots: state.roots,
    comparisons: comparisons.map((it) => ({ ...it, equal: it.differs.length === 0 })),
    store_faults: source.storeFaults,
    stop: stop ?? null,
  };
}

function linesOf({ screen }: Invocation, run: Run): readonly string[] {
  const { source, replayed, seconds: took, comparisons, redecided } = run;
  const { after, index, entries, decided, state } = replayed;
  const how = redecided ? 'decided again and compared' : 'folded as recorded';
  const rate = formatNumber(entries / Math.max(took, 1e-6));
  const facts = formatColumns([
    ['log', `${source.name}, group ${source.evidence.group.id}`],
    ['entries', `${formatNumber(entries)}, from ${after + 1} to ${index}, ${how}`],
    ['time', `${formatSeconds(took * 1000)}, ${rate} entries/s`],
    ['decided', formatDecided(decided, redecided)],
    ['digest', state.digest],
  ]);
  const roots = formatColumns(
    Object.entries(state.roots).map(([name, root]) => [`  ${name}`, root]),
  );
  const verdicts = comparisons.map((it) => verdict(screen, it));
  return [...facts, 'roots', ...roots, ...verdicts, ...stopLines(screen, run)];
}

function formatDecided(decided: number, redecided: boolean): string {
  if (redecided || decided === 0) return formatNumber(decided);
  return `${formatNumber(decided)}, whose outcomes were not recorded`;
}

function verdict(
  screen: Invocation['screen'],
  { with: other, index, differs }: Comparison,
): string {
  if (differs.length === 0) return screen.paint('green', `equal to ${other}, at ${index}`);
  return screen.paint('red', `different from ${other}, at ${index}: ${differs.join(', ')}`);
}

/** Formats the index at which the replay stopped early, with the reason and advice. */
function stopLines(screen: Invocation['screen'], { replayed: { stop } }: Run): readonly string[] {
  if (stop === undefined) return [];
  const lines = stop.kind === 'broken' ? brokenLines(stop) : differenceLines(stop);
  return lines.map((line) => screen.paint('red', line));
}

function brokenLines({
  index,
  problem,
}: Extract<ReplayStop, { kind: 'broken' }>): readonly string[] {
  return [
    `the replay stops before entry ${index}: ${problem}`,
    '`quorate log verify` lists every fault',
    REPAIR_ADVICE,
  ];
}

function differenceLines(stop: Extract<ReplayStop, { kind: 'difference' }>): readonly string[] {
  const { index, entry, recorded, decided } = stop;
  return [
    `entry ${index} (${entry.type}) is the first that this build decides differently`,
    `  recorded: ${formatJson(recorded)}`,
    `  decided:  ${formatJson(decided)}`,
    'either the recorded outcome was changed afterwards, or the build that wrote it had other rules',
  ];
}
