/**
 * Clones the data directory of a stopped node. Opening LevelDB modifies its files, so offline tools work on a clone to
 * preserve the original. Table files and snapshots are immutable and are hard-linked. All other files except LOCK are
 * copied.
 */
import { mkdtempSync } from 'node:fs';
import { copyFile, link, mkdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { Level } from 'level';
import { namesIn, ignoreNotFound } from '../store/directory.ts';
import { toLogError, LogError } from '../format/log-error.ts';
import { isUnreadable, readWithZeroFill } from '../leveldb/unreadable.ts';
import { readNodeFile, type RunningNode } from '../store/node-file.ts';
import { snapshotDirectory, storeDirectory } from '../recovery/open.ts';
import { lastBatchFile } from '../store/last-batch-marker.ts';

const LOCK = 'LOCK';

export interface Clone {
  /** The path of the clone, which has the layout of a data directory. */
  readonly directory: string;
  /** Deletes the clone. The original keeps the hard-linked files. */
  dispose(): Promise<void>;
}

/** Reports whether a node is running. A killed node leaves its `node.json` behind, and its pid may have been reused. */
export type IsRunning = (node: RunningNode) => boolean | Promise<boolean>;

/**
 * Creates a directory with `make` and arranges for its removal if the process exits early, because a leftover clone
 * would keep every table of the original on disk. Calling `stay` cancels the removal.
 */
export type TempDirectoryFactory = (make: () => string) => { directory: string; stay: () => void };

/**
 * Clones the data directory of a stopped node.
 * @throws LogError `in-use`, with the node's pid and address, if the node is running.
 */
export async function cloneStopped(
  directory: string,
  isRunning: IsRunning,
  leaving: TempDirectoryFactory = (make) => ({ directory: make(), stay: () => undefined }),
): Promise<Clone> {
  await assertNotRunning(directory, isRunning);
  const { directory: clone, stay } = leaving(() => makeSiblingDirectory(directory));
  const dispose = async (): Promise<void> => {
    await rm(clone, { recursive: true, force: true });
    stay();
  };
  try {
    await assertUnlocked(directory, clone);
    await cloneInto(storeDirectory(directory), storeDirectory(clone));
    await cloneSnapshots(snapshotDirectory(directory), snapshotDirectory(clone));
    await copyFile(lastBatchFile(directory), lastBatchFile(clone)).catch(ignoreNotFound);
  } catch (error) {
    await dispose();
    throw toLogError(error);
  }
  return { directory: clone, dispose };
}

async function assertNotRunning(directory: string, isRunning: IsRunning): Promise<void> {
  const node = await readNodeFile(directory);
  if (node !== undefined && (await isRunning(node))) throw inUse(directory, node);
}

/**
 * Throws if another process holds LevelDB's lock. This detects a node that is starting, stopping or frozen, and so does
 * not respond to requests. The lock applies to all hard links of the LOCK file, so it can be tested with a probe store
 * without touching the original.
 */
async function assertUnlocked(directory: string, clone: string): Promise<void> {
  const probe = join(clone, 'probe');
  await mkdir(probe);
  // If hard links are not supported, rely on the `isRunning` check alone.
  await link(join(storeDirectory(directory), LOCK), join(probe, LOCK)).catch(() => undefined);
  // The probe contains no store, so LevelDB fails and releases the lock right after acquiring it.
  const opening = new Level(probe, { createIfMissing: false }).open();
  const fault = await opening.then(() => undefined, toLogError);
  if (fault?.code === 'in-use') throw inUse(directory, await readNodeFile(directory));
  await rm(probe, { recursive: true });
}

function inUse(directory: string, node: RunningNode | undefined): LogError {
  const user =
    node === undefined
      ? 'another process'
      : `process ${node.pid} at ${node.url}, as its node.json says`;
  return new LogError(
    'in-use',
    `${directory} is in use by ${user}; ask it with --url, or stop it first`,
  );
}

/**
 * Creates an empty directory next to the original, so that hard links work. Falls back to the system's temporary
 * directory.
 */
function makeSiblingDirectory(directory: string): string {
  const prefix = `${basename(directory)}.clone-`;
  try {
    return mkdtempSync(join(dirname(directory), prefix));
  } catch {
    return mkdtempSync(join(tmpdir(), prefix));
  }
}

async function cloneSnapshots(from: string, to: string): Promise<void> {
  for (const snapshots of await namesIn(from))
    await cloneInto(join(from, snapshots), join(to, snapshots));
}

async function cloneInto(from: string, to: string): Promise<void> {
  await mkdir(to, { recursive: true });
  for (const name of await namesIn(from)) await cloneFile(name, join(from, name), join(to, name));
}

/** Matches the names of immutable files. */
const FINISHED = /\.(ldb|sst|snapshot)$/;

async function cloneFile(name: string, from: string, to: string): Promise<void> {
  if (name === LOCK) return;
  if (!FINISHED.test(name)) return copy(from, to);
  // Fall back to a copy if the target is on another file system or hard links are not supported.
  await link(from, to).catch(() => copy(from, to));
}

/** Copies a file, substituting zeros for unreadable pages. */
function copy(from: string, to: string): Promise<void> {
  return copyFile(from, to).catch(async (error: unknown) => {
    if (!isUnreadable(error)) throw error;
    await writeFile(to, await readWithZeroFill(from));
  });
}
