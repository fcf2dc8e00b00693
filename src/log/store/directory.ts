/** Directories: their names, and making a change of names durable. */
import { mkdir, open, readdir } from 'node:fs/promises';
import { platform } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { faultOf } from '../format/fault.ts';

/** The names in a directory; none where it does not exist. */
export async function namesIn(directory: string): Promise<readonly string[]> {
  try {
    return await readdir(directory);
  } catch (error) {
    if (isAbsence(error)) return [];
    throw faultOf(error);
  }
}

/** The same without `lost+found`, which the root of a new ext4 volume has already. */
export async function contentsOf(directory: string): Promise<readonly string[]> {
  return (await namesIn(directory)).filter((name) => name !== 'lost+found');
}

/** Creates a directory and those above it that are missing. Their names are durable when it resolves. */
export async function makeDirectory(directory: string): Promise<void> {
  const path = resolve(directory);
  const first = await mkdir(path, { recursive: true });
  if (first === undefined) return;
  for (let made = path; made.length >= first.length; made = dirname(made))
    await syncDirectory(dirname(made));
}

const ABSENT: ReadonlySet<unknown> = new Set(['ENOENT', 'ENOTDIR']);

/** Whether a file operation failed only because there is no such file. */
export function isAbsence(error: unknown): boolean {
  return error instanceof Error && 'code' in error && ABSENT.has(error.code);
}

/** For what may be gone: then there is nothing; whatever else went wrong is thrown. */
export function unlessAbsent(error: unknown): undefined {
  if (!isAbsence(error)) throw error;
}

/** A file that was created or renamed is durable only when its directory is. */
export async function syncDirectory(directory: string): Promise<void> {
  // Windows cannot sync a directory.
  if (platform() !== 'win32') await synced(directory);
}

/** What the files of a directory hold, and their names, are on the disk when it resolves. */
export async function syncFiles(directory: string): Promise<void> {
  for (const name of await namesIn(directory)) await synced(join(directory, name));
  await syncDirectory(directory);
}

async function synced(path: string): Promise<void> {
  const handle = await open(path, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
