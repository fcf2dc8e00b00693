/** Helpers to list, create and sync directories. */
import { mkdir, open, readdir } from 'node:fs/promises';
import { platform } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { toLogError } from '../format/log-error.ts';

/** Returns the names in a directory, or an empty list if the directory does not exist. */
export async function namesIn(directory: string): Promise<readonly string[]> {
  try {
    return await readdir(directory);
  } catch (error) {
    if (isNotFound(error)) return [];
    throw toLogError(error);
  }
}

/** Returns the names in a directory except `lost+found`, which exists in the root of a new ext4 volume. */
export async function contentsOf(directory: string): Promise<readonly string[]> {
  return (await namesIn(directory)).filter((name) => name !== 'lost+found');
}

/** Creates a directory and any missing parents. Resolves when the new directory entries are durable. */
export async function makeDirectory(directory: string): Promise<void> {
  const path = resolve(directory);
  const first = await mkdir(path, { recursive: true });
  if (first === undefined) return;
  for (let made = path; made.length >= first.length; made = dirname(made))
    await syncDirectory(dirname(made));
}

const ABSENT: ReadonlySet<unknown> = new Set(['ENOENT', 'ENOTDIR']);

/** Reports whether a file operation failed because the file does not exist. */
export function isNotFound(error: unknown): boolean {
  return error instanceof Error && 'code' in error && ABSENT.has(error.code);
}

/** Ignores the error for a missing file and rethrows any other error. */
export function ignoreNotFound(error: unknown): undefined {
  if (!isNotFound(error)) throw error;
}

/** Syncs a directory. Creating or renaming a file is durable only after its directory is synced. */
export async function syncDirectory(directory: string): Promise<void> {
  // Windows cannot sync a directory.
  if (platform() !== 'win32') await syncPath(directory);
}

/** Syncs all files in a directory, and then the directory itself. */
export async function syncFiles(directory: string): Promise<void> {
  for (const name of await namesIn(directory)) await syncPath(join(directory, name));
  await syncDirectory(directory);
}

async function syncPath(path: string): Promise<void> {
  const handle = await open(path, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
