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
import { Machine } from '../machine/machine.ts';
import { restoreSnapshot, type SnapshotRoots } from '../machine/snapshot.ts';
import type { AgreedRoot } from './agreed-root.ts';
import type { Evidence, Finding, Findings, Progress, SnapshotEvidence } from './evidence.ts';
import { AUDIT, replay, type Replayed, stateRoots, type Stop } from './replay.ts';
import { type Survey, survey } from './survey.ts';

export interface Verified {
  readonly survey: Survey;
  readonly snapshots: number;
  /** Number of agreed roots and snapshots that were compared with a replay. */
  readonly compared: number;
  /** The replayed index ranges, each as (after, index]. */
  readonly replayed: readonly Pick<Replayed, 'after' | 'index'>[];
  readonly findings: readonly Finding[];
  /** Total number of findings. In a badly damaged log, it exceeds the number of listed findings. */
  readonly finding_count: number;
}

/** The roots that a snapshot or an entry records for the state at an index. */
interface Claim {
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
  evidence: Evidence,
  { surveying, replaying }: VerifyProgress,
): Promise<Verified> {
  const looked = await survey(evidence, surveying);
  const { findings } = looked;
  const sealed = await sealedRoots(evidence, findings);
  const claims = [...looked.agreed.slice(-CLAIMS_MAX).map(claimOf), ...sealed];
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

function claimOf({ said_at: index, at_index, digest, roots }: AgreedRoot): Claim {
  return { at_index, says: { digest, roots }, where: `state_root entry ${index}`, index };
}

/**
 * Returns the roots of each snapshot that is intact and whose rows match its roots. Adds a finding for every other
 * snapshot.
 */
async function sealedRoots(evidence: Evidence, findings: Findings): Promise<readonly Claim[]> {
  const claims: Claim[] = [];
  for (const snapshot of evidence.snapshots) {
    const { index, where } = snapshot;
    try {
      claims.push({ at_index: index, says: await rootsBorneOut(evidence, snapshot), where, index });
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
export async function rootsBorneOut(
  { projections }: Pick<Evidence, 'projections'>,
  snapshot: SnapshotEvidence,
): Promise<SnapshotRoots> {
  const machine = new Machine({ projections, ...AUDIT });
  const { manifest, sealed } = await restoreSnapshot(machine, snapshot.content());
  if (manifest.position.index !== snapshot.index)
    throw new Error(`it holds the state at ${manifest.position.index}, not at ${snapshot.index}`);
  const [different] = differences(sealed, stateRoots(machine));
  if (different !== undefined) throw new Error(`its rows do not match its ${different}`);
  return sealed;
}

/** Replays as much of the log as possible. After a break, resumes from the next snapshot. */
async function replayAll(
  evidence: Evidence,
  claims: readonly Claim[],
  progress: Progress,
): Promise<readonly Replayed[]> {
  const checkpoints = new Set(claims.map(({ at_index }) => at_index));
  const usable = evidence.snapshots.filter(({ where }) => claims.some((it) => it.where === where));
  const until = Number.MAX_SAFE_INTEGER;
  const runs: Replayed[] = [];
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
    start = startBehind(run, usable);
  }
  return runs;
}

interface Start {
  /** The snapshot to start from, or undefined to start at the first entry. */
  readonly snapshot: SnapshotEvidence | undefined;
}

function startAt(snapshot: SnapshotEvidence | undefined): Start | undefined {
  return snapshot === undefined ? undefined : { snapshot };
}

/**
 * Returns the earliest starting point for a replay. Returns undefined if the start of the log was trimmed and no
 * snapshot covers it.
 */
export function firstStart(
  { first }: Pick<Evidence, 'first'>,
  snapshots: readonly SnapshotEvidence[],
): Start | undefined {
  if (first === 1) return { snapshot: undefined };
  return startAt(snapshots.find(({ index }) => index >= first - 1));
}

function startBehind(run: Replayed, usable: readonly SnapshotEvidence[]): Start | undefined {
  if (run.stop === undefined) return undefined;
  return startAt(usable.find(({ index }) => index > run.index));
}

/**
 * Compares the recorded roots with the replayed roots, and adds a finding for each difference.
 * @returns the number of recorded roots that a replay reached
 */
function compare(claims: readonly Claim[], runs: readonly Replayed[], findings: Findings): number {
  let compared = 0;
  for (const { at_index, says, where, index } of claims) {
    const found = runs.flatMap(({ checkpoints }) => checkpoints.get(at_index) ?? []).slice(0, 1);
    compared += found.length;
    for (const what of found.flatMap((roots) => differences(says, roots)))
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
export function differences(says: SnapshotRoots, found: SnapshotRoots): readonly string[] {
  const roots = Object.entries(says.roots)
    .filter(([name, root]) => found.roots[name] !== root)
    .map(([name]) => `root of ${name}`);
  return says.digest === found.digest ? roots : ['digest', ...roots];
}

/**
 * Adds findings for problems that stopped a replay but that the survey cannot detect, such as an outcome that cannot be
 * folded.
 */
function reportUnfoldable(runs: readonly Replayed[], findings: Findings): void {
  for (const { index, problem } of runs.flatMap(({ stop }) => brokenAt(stop)))
    if (!findings.speaksOf(index)) findings.add({ index, where: 'replay', offset: 0, problem });
}

function brokenAt(stop: Stop | undefined): readonly Extract<Stop, { kind: 'broken' }>[] {
  return stop?.kind === 'broken' ? [stop] : [];
}
