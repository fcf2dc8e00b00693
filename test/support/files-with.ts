import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';

/** Returns the names of the files below a directory that contain the bytes. Use random bytes, which are not compressed. */
export async function filesWith(directory: string, bytes: Buffer | string): Promise<string[]> {
  const found: string[] = [];
  for (const name of await readdir(directory, { recursive: true })) {
    const content = await readFile(join(directory, name)).catch(() => Buffer.alloc(0));
    if (content.includes(bytes)) found.push(name);
  }
  return found;
}
