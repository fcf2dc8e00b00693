/**
 * Verifies the log of a group by running every available consistency check.
 *
 * ```
 *  frames, contiguity, terms, outcome pages        survey.ts
 *  each snapshot: it is intact, and its rows hash to its roots
 *  replay: the digest and roots match every snapshot and every agreed state root
 * ```
 *
 * If the log is broken, the replay resumes from the next snapshot after the break, so that all problems are found and
 * not only the first.
 */
import { StateMachine } from '../state-machine/state-machine.ts';
import { restoreSnapshot, type SnapshotRoots } from '../state-machine/snapshot.ts';
import type { AgreedRoot } from './agreed-root.ts';
import type { AuditSource, Finding, Findings, Progress, AuditSnapshot } from './audit-source.ts';
import { AUDIT_OPTIONS, replay, type ReplayResult, stateRoots, type ReplayStop } from './replay.ts';
import { type Survey, survey } from './survey.ts';

export interface VerifyResult {
  readonly survey: Survey;
  readonly snapshots: number;
  /** Number of agreed roots and snapshots that were compared with a replay. */
  readonly compared: number;
  /** The replayed index ranges, each as (after, index]. */
  readonly replayed: readonly Pick<ReplayResult, 'after' | 'index'>[];
  readonly findings: readonly Finding[];
  /** Total number of findings. In a badly damaged log, it exceeds the number of listed findings. */
  readonly finding_count: number;
}

/** The roots that a snapshot or an entry records for the state at an index. */
interface RecordedRoots {
  readonly at_index: number;
  readonly says: SnapshotRoots;
  /** The snapshot or entry that records the roots. */
  readonly where: string;
  readonly index: number;
}

/** Maximum number of agreed roots to compare with a replay. The newest are used. Each comparison hashes all rows. */
const CLAIMS_MAX = 1_000;

/** Progress callbacks for the two passes over the log. */
export interface VerifyProgress {
  readonly surveying: Progress;
  readonly replaying: Progress;
}

export async function verify(
  evidence: AuditSource,
  { surveying, replaying }: VerifyProgress,
): Promise<VerifyResult> {
  const looked = await survey(evidence, surveying);
  const { findings } = looked;
  const sealed = await verifySnapshots(evidence, findings);
  const claims = [...looked.agreed.slice(-CLAIMS_MAX).map(recordedRootsOf), ...sealed];
  const runs = await replayAll(evidence, claims, replaying);
  const compared = compare(claims, runs, findings);
  reportUnfoldable(runs, findings);
  return {
    survey: looked,
    snapshots: evidence.snapshots.length,
    compared,
    replayed: runs.map(({ after, index }) => ({ after, index })),
    findings: findings.listed,
    finding_count: findings.count,
  };
}

function recordedRootsOf({ said_at: index, at_index, digest, roots }: AgreedRoot): RecordedRoots {
  return { at_index, says: { digest, roots }, where: `state_root entry ${index}`, index };
}

/**
 * Returns the roots of each snapshot that is intact and whose rows match its roots. Adds a finding for every other
 * snapshot.
 */
async function verifySnapshots(
  evidence: AuditSource,
  findings: Findings,
): Promise<readonly RecordedRoots[]> {
  const claims: RecordedRoots[] = [];
  for (const snapshot of evidence.snapshots) {
    const { index, where } = snapshot;
    try {
      claims.push({
        at_index: index,
        says: await verifySnapshotRoots(evidence, snapshot),
        where,
        index,
      });
    } catch (error) {
      findings.add({ index, where, offset: 0, problem: (error as Error).message });
    }
  }
  return claims;
}

/**
 * Returns the roots stored in a snapshot.
 * @throws if the rows of the snapshot do not hash to these roots.
 */
export async function verifySnapshotRoots(
  { projections }: Pick<AuditSource, 'projections'>,
  snapshot: AuditSnapshot,
): Promise<SnapshotRoots> {
  const machine = new StateMachine({ projections, ...AUDIT_OPTIONS });
  const { manifest, sealed } = await restoreSnapshot(machine, snapshot.content());
  if (manifest.position.index !== snapshot.index)
    throw new Error(`it holds the state at ${manifest.position.index}, not at ${snapshot.index}`);
  const [different] = diffRoots(sealed, stateRoots(machine));
  if (different !== undefined) throw new Error(`its rows do not match its ${different}`);
  return sealed;
}

/** Replays as much of the log as possible. After a break, resumes from the next snapshot. */
async function replayAll(
  evidence: AuditSource,
  claims: readonly RecordedRoots[],
  progress: Progress,
): Promise<readonly ReplayResult[]> {
  const checkpoints = new Set(claims.map(({ at_index }) => at_index));
  const usable = evidence.snapshots.filter(({ where }) => claims.some((it) => it.where === where));
  const until = Number.MAX_SAFE_INTEGER;
  const runs: ReplayResult[] = [];
  let start = firstStart(evidence, usable);
  while (start !== undefined) {
    const run = await replay(evidence, {
      start: start.snapshot,
      until,
      redecide: false,
      checkpoints,
      progress,
    });
    runs.push(run);
    start = startAfter(run, usable);
  }
  return runs;
}

interface Start {
  /** The snapshot to start from, or undefined to start at the first entry. */
  readonly snapshot: AuditSnapshot | undefined;
}

function startAt(snapshot: AuditSnapshot | undefined): Start | undefined {
  return snapshot === undefined ? undefined : { snapshot };
}

/**
 * Returns the earliest starting point for a replay. Returns undefined if the start of the log was trimmed and no
 * snapshot covers it.
 */
export function firstStart(
  { first }: Pick<AuditSource, 'first'>,
  snapshots: readonly AuditSnapshot[],
): Start | undefined {
  if (first === 1) return { snapshot: undefined };
  return startAt(snapshots.find(({ index }) => index >= first - 1));
}

function startAfter(run: ReplayResult, usable: readonly AuditSnapshot[]): Start | undefined {
  if (run.stop === undefined) return undefined;
  return startAt(usable.find(({ index }) => index > run.index));
}

/**
 * Compares the recorded roots with the replayed roots, and adds a finding for each difference.
 * @returns the number of recorded roots that a replay reached
 */
function compare(
  claims: readonly RecordedRoots[],
  runs: readonly ReplayResult[],
  findings: Findings,
): number {
  let compared = 0;
  for (const { at_index, says, where, index } of claims) {
    const found = runs.flatMap(({ checkpoints }) => checkpoints.get(at_index) ?? []).slice(0, 1);
    compared += found.length;
    for (const what of found.flatMap((roots) => diffRoots(says, roots)))
      findings.add({
        index,
        where,
        offset: 0,
        problem: `by replay, the state at ${at_index} has another ${what}`,
      });
  }
  return compared;
}

/**
 * Returns the names of the hashes that differ, such as `digest` or `root of work_queue`. Projections that are absent
 * from `says` are not compared.
 */
export function diffRoots(says: SnapshotRoots, found: SnapshotRoots): readonly string[] {
  const roots = Object.entries(says.roots)
    .filter(([name, root]) => found.roots[name] !== root)
    .map(([name]) => `root of ${name}`);
  return says.digest === found.digest ? roots : ['digest', ...roots];
}

/**
 * Adds findings for problems that stopped a replay but that the survey cannot detect, such as an outcome that cannot be
 * folded.
 */
function reportUnfoldable(runs: readonly ReplayResult[], findings: Findings): void {
  for (const { index, problem } of runs.flatMap(({ stop }) => brokenAt(stop)))
    if (!findings.hasIndex(index)) findings.add({ index, where: 'replay', offset: 0, problem });
}

function brokenAt(
  stop: ReplayStop | undefined,
): readonly Extract<ReplayStop, { kind: 'broken' }>[] {
  return stop?.kind === 'broken' ? [stop] : [];
}
