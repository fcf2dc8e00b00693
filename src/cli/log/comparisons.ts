/** Compares the result of a replay with the running node, the newest agreed root and the newest snapshot. */
import type { AuditSnapshot } from '../../projections/history/audit-source.ts';
import type { ReplayResult } from '../../projections/history/replay.ts';
import { diffRoots, verifySnapshotRoots } from '../../projections/history/verify.ts';
import type { SnapshotRoots } from '../../projections/state-machine/snapshot.ts';
import type { LogSource } from './sources/source.ts';

export interface Comparison {
  readonly with: string;
  readonly index: number;
  /** The differences found. Empty if both sides are equal. */
  readonly differs: readonly string[];
}

export async function compareReplay(
  source: LogSource,
  replayed: ReplayResult,
): Promise<readonly Comparison[]> {
  return [
    ...withNode(source, replayed),
    ...withAgreedRoot(replayed),
    ...(await withSnapshot(source, replayed)),
  ];
}

function withNode({ live }: LogSource, { index, state }: ReplayResult): readonly Comparison[] {
  if (live?.index !== index) return [];
  const differs = live.digest === state.digest ? [] : ['digest'];
  return [{ with: 'the node itself', index, differs }];
}

/** Compares with the newest agreed root for whose index the replay recorded a checkpoint. */
function withAgreedRoot({ agreed, checkpoints }: ReplayResult): readonly Comparison[] {
  const compared = agreed.flatMap((root) =>
    checkpointAt(checkpoints, root.at_index).map((found) => ({
      with: `the root agreed in entry ${root.said_at}`,
      index: root.at_index,
      differs: diffRoots(root, found),
    })),
  );
  return compared.slice(-1);
}

function checkpointAt(
  checkpoints: ReadonlyMap<number, SnapshotRoots>,
  index: number,
): readonly SnapshotRoots[] {
  const found = checkpoints.get(index);
  return found === undefined ? [] : [found];
}

/**
 * Compares with the newest snapshot that the replay passed. The starting snapshot is excluded, because it would be
 * compared with itself.
 */
async function withSnapshot(
  { evidence }: LogSource,
  { checkpoints, after }: ReplayResult,
): Promise<readonly Comparison[]> {
  const newest = evidence.snapshots
    .filter(({ index }) => index > after && checkpoints.has(index))
    .at(-1);
  if (newest === undefined) return [];
  const { index } = newest;
  const found = checkpointAt(checkpoints, index);
  const differs = await differencesFrom(newest, evidence.projections, found);
  return [{ with: 'the newest snapshot', index, differs }];
}

async function differencesFrom(
  snapshot: AuditSnapshot,
  projections: LogSource['evidence']['projections'],
  found: readonly SnapshotRoots[],
): Promise<readonly string[]> {
  try {
    const sealed = await verifySnapshotRoots({ projections }, snapshot);
    return found.flatMap((roots) => diffRoots(sealed, roots));
  } catch (error) {
    return [(error as Error).message];
  }
}
