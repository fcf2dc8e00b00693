/**
 * Opens the log of a stopped node. The log is read from a clone of the data directory, because LevelDB rewrites some
 * files on open and the original must not change.
 */
import { existsSync } from 'node:fs';
import { Archive } from '../../../log/offline/archive.ts';
import { cloneStopped } from '../../../log/offline/clone.ts';
import type { GroupId } from '../../../log/format/group.ts';
import { storeDirectory } from '../../../log/recovery/open.ts';
import type { SnapshotStore } from '../../../log/snapshots/snapshot-file.ts';
import type { AuditSnapshot } from '../../../projections/history/audit-source.ts';
import { projectionsOf } from '../../../projections/registry.ts';
import { CommandError, EXIT } from '../../terminal/exit.ts';
import { isNodeRunning } from '../../terminal/node-liveness.ts';
import { removeOnExit } from './remove-on-exit.ts';
import type { LogSource } from './source.ts';

/**
 * Checks that the directory contains a log.
 * @throws CommandError if it is not a node's data directory.
 */
export function assertLog(directory: string): void {
  if (existsSync(storeDirectory(directory))) return;
  throw new CommandError(
    EXIT.usage,
    `there is no log in ${directory}; pass the directory of a node with --data-dir, or the address of a running node with --url`,
  );
}

export async function openDirectory(directory: string, group: string): Promise<LogSource> {
  assertLog(directory);
  const clone = await cloneStopped(directory, isNodeRunning, removeOnExit);
  try {
    return await openClone({ directory, clone: clone.directory, group }, () => clone.dispose());
  } catch (error) {
    await clone.dispose();
    throw error;
  }
}

interface CloneOptions {
  readonly directory: string;
  readonly clone: string;
  readonly group: string;
}

async function openClone(
  { directory, clone, group }: CloneOptions,
  dispose: () => Promise<void>,
): Promise<LogSource> {
  const archive = await readableArchive(clone);
  const close = async (): Promise<void> => {
    await archive.close();
    await dispose();
  };
  const id = groupNamed(archive, group);
  const store = archive.snapshots(id);
  const snapshots = (await store.list()).toReversed().map(({ index, path }) => ({
    index,
    where: path.replace(clone, directory),
    content: () => readVerifiedContent(store, index),
  }));
  const evidence = {
    group: id,
    projections: projectionsOf(group),
    ...archive.bounds(id),
    read: (from: number) => archive.read(id, from),
    snapshots: snapshots satisfies readonly AuditSnapshot[],
  };
  const snapshotIndices = snapshots.map(({ index }) => index);
  const { faults: storeFaults } = archive;
  return { name: directory, evidence, storeFaults, live: undefined, snapshotIndices, close };
}

/**
 * Opens the cloned store as an archive.
 * @throws CommandError, with one line per store error, if nothing can be read.
 */
export async function readableArchive(clone: string): Promise<Archive> {
  const opened = await Archive.open(clone);
  if (opened.kind === 'archive') return opened.archive;
  const faults = opened.faults.map(
    ({ where, offset, reason }) => `${where}, byte ${offset}: ${reason}`,
  );
  throw new CommandError(EXIT.corrupt, `the log cannot be read\n${faults.join('\n')}`);
}

function groupNamed(archive: Archive, name: string): GroupId {
  const groups = archive.groups();
  // The name of an ended group may have been reused, so pick the newest incarnation.
  const [found] = groups
    .filter((group) => [group.id, fullName(group)].includes(name))
    .sort(newestFirst);
  // A log that was never written to has no groups yet.
  if (found !== undefined || name === 'main') return found ?? { id: name, incarnation: 0 };
  const known = groups.slice(0, NAMED_MAX).map(fullName).join(', ');
  throw new CommandError(EXIT.usage, `there is no group ${name} in this log; it has: ${known}`);
}

/** Maximum number of groups listed in an error message. */
const NAMED_MAX = 50;

function fullName({ id, incarnation }: GroupId): string {
  return incarnation === 0 ? id : `${id}@${incarnation}`;
}

function newestFirst(one: GroupId, other: GroupId): number {
  return other.incarnation - one.incarnation;
}

/**
 * Yields a snapshot's content after a first full read has verified it, so that damage is reported as such and not as a
 * parse error.
 */
export async function* readVerifiedContent(
  snapshots: SnapshotStore,
  index: number,
): AsyncGenerator<Uint8Array> {
  for await (const slice of await snapshots.open(index)) void slice;
  yield* await snapshots.open(index);
}
