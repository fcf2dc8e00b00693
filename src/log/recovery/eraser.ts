/**
 * Erases from a data directory what trimming has only made unreachable.
 *
 * | place | erased |
 * |---|---|
 * | LevelDB's tables and write-ahead log | the deleted blocks and outcome pages |
 * | snapshots | those below the floor that exceed the budget, even among the newest three |
 * | discarded and uninstalled snapshots | those below the floor |
 * | quarantined stores | those that were set aside before the oldest retained entry was written |
 */
import { basename, join } from 'node:path';
import type { Milliseconds } from '../../base/time.ts';
import type { GroupId } from '../format/group.ts';
import { PAGE_ENTRIES } from '../format/outcome-page.ts';
import { snapshotDirectory } from './open.ts';
import { listQuarantined } from './quarantine.ts';
import { groupDirectory, type SnapshotInfo, SnapshotStore } from '../snapshots/snapshot-file.ts';
import type { Files } from '../store/files.ts';
import { groupKeys, numberedRange } from '../store/keys.ts';
import type { Range } from '../store/store.ts';
import type { Writer } from '../write/writer.ts';

export interface EraserOptions {
  readonly directory: string;
  readonly files: Files;
  readonly writer: Pick<Writer, 'erase'>;
}

export interface Erasure {
  readonly group: GroupId;
  /** The index of the last trimmed entry. */
  readonly floor: number;
  /** The space that snapshots below the floor may keep, in bytes. */
  readonly historyBytes: number;
  /** Quarantined stores that were set aside before this time are deleted. */
  readonly quarantinedBefore: Milliseconds;
  /** Whether to rewrite the whole store, which also erases the logs of removed groups. */
  readonly isWholeStore: boolean;
}

/** Resolves when the files are gone. Returns a description of each file that still holds trimmed history. */
export async function eraseTrimmed(
  options: EraserOptions,
  erasure: Erasure,
): Promise<readonly string[]> {
  const snapshots = await removeSnapshots(options, erasure);
  const quarantined = await removeQuarantined(options, erasure);
  for (const range of rangesOf(erasure)) await options.writer.erase(range);
  return [...snapshots, ...quarantined];
}

function rangesOf({ group, floor, isWholeStore }: Erasure): readonly (Range | undefined)[] {
  if (isWholeStore) return [undefined];
  const { block, page } = groupKeys(group);
  return [numberedRange(block, 0, floor), numberedRange(page, 0, Math.floor(floor / PAGE_ENTRIES))];
}

async function removeSnapshots(
  { directory, files }: EraserOptions,
  { group, floor, historyBytes }: Erasure,
): Promise<readonly string[]> {
  const snapshots = snapshotDirectory(directory);
  const listed = await new SnapshotStore(snapshots, group, files).list();
  const kept = withinBudget(
    listed.filter(({ index }) => index < floor),
    historyBytes,
  );
  const own = groupDirectory(snapshots, group);
  // The name of each file begins with the index of its snapshot.
  const older = (await files.names(own)).filter((name) => Number.parseInt(name, 10) < floor);
  const keptNames = new Set(kept.map(({ path }) => basename(path)));
  const surplus = older.filter((name) => !keptNames.has(name));
  for (const name of surplus) await files.remove(join(own, name));
  if (surplus.length > 0) await files.syncDirectory(own);
  return kept
    .slice(-1)
    .map(({ index }) => `older snapshots within HISTORY_BUDGET, back to entry ${index}`);
}

function withinBudget(newestFirst: readonly SnapshotInfo[], budget: number): SnapshotInfo[] {
  let total = 0;
  return newestFirst.filter(({ bytes }) => (total += bytes) <= budget);
}

async function removeQuarantined(
  { directory, files }: EraserOptions,
  { quarantinedBefore }: Erasure,
): Promise<readonly string[]> {
  const all = await listQuarantined(directory);
  const older = all.filter(({ found_at }) => found_at < quarantinedBefore);
  for (const store of older) await files.remove(store.directory);
  if (older.length > 0) await files.syncDirectory(directory);
  return all
    .filter((store) => !older.includes(store))
    .map((store) => `the damaged store ${basename(store.directory)}`);
}
