/**
 * A clone of a stopped node's data directory, for tools that look at a log. Opening LevelDB changes its
 * files, and evidence is not to be changed: so tools work on a clone. Table files and snapshots, which
 * are never written again, are hard-linked; the rest is copied; LOCK stays behind.
 */
import { mkdtempSync } from 'node:fs';
import { copyFile, link, mkdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { Level } from 'level';
import { namesIn, unlessAbsent } from '../store/directory.ts';
import { faultOf, LogFault } from '../format/fault.ts';
import { isUnreadable, readAround } from '../leveldb/unreadable.ts';
import { readNodeFile, type RunningNode } from '../store/node-file.ts';
import { snapshotDirectory, storeDirectory } from '../recovery/open.ts';
import { lastBatchFile } from '../store/last-batch-marker.ts';

const LOCK = 'LOCK';

export interface Clone {
  /** Laid out as a data directory. */
  readonly directory: string;
  /** Removes the clone; what is linked stays in the original. */
  dispose(): Promise<void>;
}

/** Says whether a node lives: one that was killed leaves its file behind, and its pid to others. */
export type IsRunning = (node: RunningNode) => boolean | Promise<boolean>;

/**
 * Makes a directory that goes with this process, should that end early: it holds on to every table of the original.
 * `stay` lets that be.
 */
export type Leaving = (make: () => string) => { directory: string; stay: () => void };

/** @throws LogFault `in-use`, naming process and address of the node, where it is running. */
export async function cloneStopped(
  directory: string,
  isRunning: IsRunning,
  leaving: Leaving = (make) => ({ directory: make(), stay: () => undefined }),
): Promise<Clone> {
  await assertUnserved(directory, isRunning);
  const { directory: clone, stay } = leaving(() => emptyBeside(directory));
  const dispose = async (): Promise<void> => {
    await rm(clone, { recursive: true, force: true });
    stay();
  };
  try {
    await assertUnlocked(directory, clone);
    await cloneInto(storeDirectory(directory), storeDirectory(clone));
    await cloneSnapshots(snapshotDirectory(directory), snapshotDirectory(clone));
    await copyFile(lastBatchFile(directory), lastBatchFile(clone)).catch(unlessAbsent);
  } catch (error) {
    await dispose();
    throw faultOf(error);
  }
  return { directory: clone, dispose };
}

async function assertUnserved(directory: string, isRunning: IsRunning): Promise<void> {
  const node = await readNodeFile(directory);
  if (node !== undefined && (await isRunning(node))) throw inUse(directory, node);
}

/**
 * A node that is starting, stopping or frozen answers nobody, and has the store open. What LevelDB locks is the file LOCK,
 * by whatever name it is opened: another store that shares it cannot be opened either, and this one is not touched.
 */
async function assertUnlocked(directory: string, clone: string): Promise<void> {
  const probe = join(clone, 'probe');
  await mkdir(probe);
  // Where links are not possible, what the node answered has to do.
  await link(join(storeDirectory(directory), LOCK), join(probe, LOCK)).catch(() => undefined);
  // There is nothing in it: LevelDB gives up, and the lock back, as soon as it has it.
  const opening = new Level(probe, { createIfMissing: false }).open();
  const fault = await opening.then(() => undefined, faultOf);
  if (fault?.code === 'in-use') throw inUse(directory, await readNodeFile(directory));
  await rm(probe, { recursive: true });
}

function inUse(directory: string, node: RunningNode | undefined): LogFault {
  const user =
    node === undefined
      ? 'another process'
      : `process ${node.pid} at ${node.url}, as its node.json says`;
  return new LogFault(
    'in-use',
    `${directory} is in use by ${user}; ask it with --url, or stop it first`,
  );
}

/** Beside the original, where links are possible; where nothing may be written there, among temporary files. */
function emptyBeside(directory: string): string {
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

/** Files that are never written again once they are there. */
const FINISHED = /\.(ldb|sst|snapshot)$/;

async function cloneFile(name: string, from: string, to: string): Promise<void> {
  if (name === LOCK) return;
  if (!FINISHED.test(name)) return copy(from, to);
  // Another file system, or one without links: a copy costs only time and space.
  await link(from, to).catch(() => copy(from, to));
}

/** Of a file that the disk has partly lost, the rest. */
function copy(from: string, to: string): Promise<void> {
  return copyFile(from, to).catch(async (error: unknown) => {
    if (!isUnreadable(error)) throw error;
    await writeFile(to, await readAround(from));
  });
}
