/** Files of which the disk no longer gives back every page. */
import { type FileHandle, open, readFile } from 'node:fs/promises';
import { codeOf, damaged, faultOf } from '../format/fault.ts';

/** A bad sector, and the checksums of ext4, XFS and btrfs when they do not match. */
const CODES: ReadonlySet<unknown> = new Set(['EIO', 'EBADMSG', 'EUCLEAN']);
const PAGE_BYTES = 4_096;

/** Whether the disk was asked for bytes that it has lost. */
export function isUnreadable(error: unknown): error is NodeJS.ErrnoException {
  return error instanceof Error && CODES.has(codeOf(error));
}

/** The finding about a file that the disk has lost. @throws LogFault for any other error */
export function whyUnreadable(error: unknown): string {
  if (!isUnreadable(error)) throw faultOf(error);
  return `the disk cannot read it (${codeOf(error)})`;
}

/** For an error of listing a directory. @throws LogFault `damaged` if the disk has lost the directory itself */
export function lostDirectory(directory: string): (error: unknown) => never {
  return (error) => {
    const { cause } = faultOf(error);
    if (!isUnreadable(cause)) throw error;
    throw damaged(`${directory}: ${whyUnreadable(cause)}`, { cause });
  };
}

/** The bytes of a file, with zeros for pages that cannot be read. */
export async function readAround(path: string): Promise<Buffer> {
  try {
    return await readFile(path);
  } catch (error) {
    if (!isUnreadable(error)) throw error;
    const file = await open(path, 'r');
    try {
      return await pagesOf(file);
    } finally {
      await file.close();
    }
  }
}

/** What is used of a file, so that a test can lose pages. */
export type Pages = Pick<FileHandle, 'read' | 'stat'>;

export async function pagesOf(file: Pages): Promise<Buffer> {
  const { size } = await file.stat();
  const bytes = Buffer.alloc(size);
  for (let at = 0; at < size; at += PAGE_BYTES) {
    const page = bytes.subarray(at, Math.min(at + PAGE_BYTES, size));
    await file.read(page, 0, page.length, at).catch((error: unknown) => {
      if (!isUnreadable(error)) throw error;
      page.fill(0);
    });
  }
  return bytes;
}
