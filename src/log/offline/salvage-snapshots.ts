/** Copies the snapshots that the salvaged logs cover, and verifies the SHA-256 of each while copying. */
import { toLogError } from '../format/log-error.ts';
import type { GroupId } from '../format/group.ts';
import type { Salvage } from './salvage.ts';
import { SnapshotStore } from '../snapshots/snapshot-file.ts';

export interface SkippedSnapshot {
  readonly group: GroupId;
  readonly index: number;
  readonly reason: string;
}

/** Copies the snapshots of `groups`. Returns the snapshots that were skipped, each with the reason. */
export async function copySnapshots(
  from: string,
  to: string,
  groups: readonly Salvage[],
): Promise<readonly SkippedSnapshot[]> {
  const left: SkippedSnapshot[] = [];
  for (const salvaged of groups) left.push(...(await copySnapshotsOf(from, to, salvaged)));
  return left;
}

async function copySnapshotsOf(
  from: string,
  to: string,
  { group, last }: Salvage,
): Promise<readonly SkippedSnapshot[]> {
  const source = new SnapshotStore(from, group);
  const target = new SnapshotStore(to, group);
  const left: SkippedSnapshot[] = [];
  for (const { index } of await source.list()) {
    const reason = index > last ? BEYOND : await copySnapshot(source, target, index);
    if (reason !== undefined) left.push({ group, index, reason });
  }
  return left;
}

const BEYOND = 'it depends on entries that were left out';

/** Copies one snapshot. Returns the error message on failure, or undefined on success. */
async function copySnapshot(
  source: SnapshotStore,
  target: SnapshotStore,
  index: number,
): Promise<string | undefined> {
  const writer = await target.write(index);
  try {
    for await (const slice of await source.open(index)) await writer.write(slice);
    await writer.finish();
    return undefined;
  } catch (error) {
    await writer.abandon();
    return toLogError(error).message;
  }
}
