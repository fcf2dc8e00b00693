/** `quorate log verify` cross-checks the frames, digests, snapshots and agreed roots of a log. */
import { verify, type VerifyResult } from '../../projections/history/verify.ts';
import type { Finding } from '../../projections/history/audit-source.ts';
import { EXIT } from '../terminal/exit.ts';
import type { Invocation } from '../terminal/screen.ts';
import { formatColumns, formatCount } from '../terminal/layout.ts';
import { MultiPassProgress } from '../terminal/progress.ts';
import type { Report } from '../terminal/report.ts';
import { storeFindings, withLog } from './sources/open-log.ts';
import { REPAIR_ADVICE, formatFindings } from './findings.ts';
import type { LogSource } from './sources/source.ts';
import {
  type CheckpointResult,
  prepareAudit,
  type VerifyOptions,
} from './proofs/verify-checkpoint.ts';

export async function logVerify(invocation: Invocation, options: VerifyOptions): Promise<Report> {
  if ((options.checkpoint ?? options.keys) === undefined)
    return withLog(invocation, options, (source) => reportOn(invocation, source));
  const audit = await prepareAudit(invocation, options);
  return withLog(invocation, audit.options, async (source) => {
    const compared = await audit.run(source);
    return withCheckpoint(await reportOn(invocation, source, 'silent'), compared);
  });
}

interface VerifyReport extends Report {
  readonly data: object;
  readonly rows: readonly object[];
}

/** @param success `silent` omits the line for a log without faults, because another verdict follows. */
async function reportOn(
  invocation: Invocation,
  source: LogSource,
  success?: 'silent',
): Promise<VerifyReport> {
  const verified = await verifySource(invocation, source);
  const findings = [...storeFindings(source), ...verified.findings];
  const lines = linesOf(invocation, { source, verified, findings });
  const isFine = findings.length === 0;
  return {
    exit: isFine ? EXIT.fine : EXIT.corrupt,
    data: dataOf(source, verified, findings),
    rows: findings,
    lines: isFine && success === 'silent' ? lines.slice(0, -1) : lines,
  };
}

function withCheckpoint(report: VerifyReport, { exit, data, lines }: CheckpointResult): Report {
  return {
    exit: report.exit === EXIT.fine ? exit : report.exit,
    data: { ...report.data, checkpoint: data },
    rows:
      exit === EXIT.fine
        ? report.rows
        : [...report.rows, { where: 'checkpoint', problem: data.detail }],
    lines: [...report.lines, '', ...lines],
  };
}

async function verifySource(
  { screen }: Invocation,
  { evidence }: LogSource,
): Promise<VerifyResult> {
  const span = { from: evidence.first - 1, to: evidence.last };
  const courses = new MultiPassProgress(screen, span);
  try {
    return await verify(evidence, {
      surveying: (index) => courses.at('looking', index),
      replaying: (index) => courses.at('replaying', index),
    });
  } finally {
    courses.end();
  }
}

function dataOf(source: LogSource, verified: VerifyResult, findings: readonly Finding[]) {
  const { evidence, name } = source;
  return {
    log: name,
    group: evidence.group.id,
    oldest: evidence.first,
    last: evidence.last,
    entries: verified.survey.counts.entries,
    snapshots: verified.snapshots,
    roots_compared: verified.compared,
    replayed: verified.replayed,
    unrecorded_outcomes: verified.survey.counts.unrecorded,
    finding_count: source.storeFaults.length + verified.finding_count,
    findings,
  };
}

interface VerifyOutput {
  readonly source: LogSource;
  readonly verified: VerifyResult;
  readonly findings: readonly Finding[];
}

function linesOf(
  { screen }: Invocation,
  { source, verified, findings }: VerifyOutput,
): readonly string[] {
  const { survey, snapshots, compared, replayed } = verified;
  const ranges = replayed.map(({ after, index }) => `${after + 1} to ${index}`);
  const facts = formatColumns([
    ['log', `${source.name}, group ${source.evidence.group.id}`],
    ['read', formatCount(survey.counts.entries, 'entry')],
    ['replayed', ranges.length === 0 ? 'nothing' : ranges.join(', ')],
    [
      'compared',
      `${formatCount(compared, 'root')} of the state, ${formatCount(snapshots, 'snapshot')} read`,
    ],
  ]);
  if (findings.length === 0) return [...facts, screen.paint('green', 'no faults found')];
  const verdict = screen.paint('red', `${formatCount(findings.length, 'fault')}; ${REPAIR_ADVICE}`);
  return [...facts, '', ...formatFindings(screen, findings), '', verdict];
}
