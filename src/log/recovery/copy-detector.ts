/**
 * Detects that a data directory was restored from a copy. The file `place` records its own inode and birth time, which
 * a copy of the file does not share.
 *
 * ```
 *  place    {"store":"7d0c…","file":"2149580-1798010990930453218","log":"2149571-…"}
 *                             inode and birth time of this file, and of `log/`
 * ```
 *
 * Both values survive a rename of the file or its directory, and mounting the disk elsewhere. `cp`, `tar` and `rsync`
 * create a new file. `cp -al` links the file but creates a new `log/`. Rolling back an entire disk preserves all values
 * and is not detected here.
 *
 * The file is recreated at each start and stop. If an older version is copied over it, the recorded values therefore do
 * not match.
 */
import { open, readFile, rename, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { syncDirectory } from '../store/directory.ts';
import { storeDirectory } from './open.ts';

interface LocationRecord {
  readonly store: string;
  readonly file: string;
  readonly log: string;
}

export interface StoreLocation {
  readonly directory: string;
  readonly storeId: string;
}

function pathIn(directory: string): string {
  return join(directory, 'place');
}

/**
 * `unmarked` means that release 0.1.0 or a repair wrote the store, or that the store was moved here without its `place`
 * file.
 */
export type Origin = 'here' | 'copied' | 'unmarked';

/** Reports whether the store was last used in this directory or was copied here. */
export async function originOf(store: StoreLocation): Promise<Origin> {
  const marked = await readLocation(store.directory);
  if (marked?.store !== store.storeId) return 'unmarked';
  return isDeepStrictEqual(marked, await currentLocation(pathIn(store.directory), store))
    ? 'here'
    : 'copied';
}

async function currentLocation(
  path: string,
  { directory, storeId }: StoreLocation,
): Promise<LocationRecord> {
  const log = await identityOf(storeDirectory(directory));
  return { store: storeId, file: await identityOf(path), log };
}

/** Reads the `place` file. Returns undefined if it is missing or unreadable. */
async function readLocation(directory: string): Promise<LocationRecord | undefined> {
  try {
    return JSON.parse(await readFile(pathIn(directory), 'utf8')) as LocationRecord;
  } catch {
    return undefined;
  }
}

async function identityOf(path: string): Promise<string> {
  const { ino, birthtimeNs } = await stat(path, { bigint: true });
  return `${ino}-${birthtimeNs}`;
}

/** Records this directory as the store's location. Resolves when the record is durable. */
export async function recordLocation(store: StoreLocation): Promise<void> {
  const { directory } = store;
  const path = pathIn(directory);
  const file = await open(`${path}.new`, 'w');
  try {
    const place = await currentLocation(`${path}.new`, store);
    await file.writeFile(`${JSON.stringify(place)}\n`);
    await file.sync();
  } finally {
    await file.close();
  }
  await rename(`${path}.new`, path);
  await syncDirectory(directory);
}
