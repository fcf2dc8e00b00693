/**
 * The place of a data directory: a file that knows which file it is. A copy of it is another file, and by that a node
 * notices that its store was put here from a copy.
 *
 * ```
 *  place    {"store":"7d0c…","file":"2149580-1798010990930453218","log":"2149571-…"}
 *                             inode and time of birth of this very file, and of `log/`
 * ```
 *
 * A file keeps both when it is renamed, when its directory is, and when the disk is mounted elsewhere. `cp`, `tar` and
 * `rsync` make another file. `cp -al` links the file, but makes another `log/`. A disk that is set back as a whole keeps
 * everything, so that is not noticed here.
 *
 * The file is made anew at each start and stop. An older one that is written over it then names a file that is gone.
 */
import { open, readFile, rename, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { syncDirectory } from '../store/directory.ts';
import { storeDirectory } from './open.ts';

interface Place {
  readonly store: string;
  readonly file: string;
  readonly log: string;
}

export interface PlacedStore {
  readonly directory: string;
  readonly storeId: string;
}

function pathIn(directory: string): string {
  return join(directory, 'place');
}

/** `unmarked`: release 0.1.0 or a repair wrote the store, or it came here without its mark. */
export type Origin = 'here' | 'copied' | 'unmarked';

/** Where the store was last used. */
export async function originOf(store: PlacedStore): Promise<Origin> {
  const marked = await placeIn(store.directory);
  if (marked?.store !== store.storeId) return 'unmarked';
  return isDeepStrictEqual(marked, await placeAt(pathIn(store.directory), store))
    ? 'here'
    : 'copied';
}

async function placeAt(path: string, { directory, storeId }: PlacedStore): Promise<Place> {
  const log = await identityOf(storeDirectory(directory));
  return { store: storeId, file: await identityOf(path), log };
}

/** What cannot be read says nothing. */
async function placeIn(directory: string): Promise<Place | undefined> {
  try {
    return JSON.parse(await readFile(pathIn(directory), 'utf8')) as Place;
  } catch {
    return undefined;
  }
}

async function identityOf(path: string): Promise<string> {
  const { ino, birthtimeNs } = await stat(path, { bigint: true });
  return `${ino}-${birthtimeNs}`;
}

/** From now on the store is at home here. Durable when it resolves. */
export async function markPlace(store: PlacedStore): Promise<void> {
  const { directory } = store;
  const path = pathIn(directory);
  const file = await open(`${path}.new`, 'w');
  try {
    const place = await placeAt(`${path}.new`, store);
    await file.writeFile(`${JSON.stringify(place)}\n`);
    await file.sync();
  } finally {
    await file.close();
  }
  await rename(`${path}.new`, path);
  await syncDirectory(directory);
}
