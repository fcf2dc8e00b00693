/** Handles files that the disk can no longer read completely. */
import { type FileHandle, open, readFile } from 'node:fs/promises';
import { codeOf, damageError, toLogError } from '../format/log-error.ts';

/** The error codes for a bad sector and for a checksum mismatch in ext4, XFS or btrfs. */
const CODES: ReadonlySet<unknown> = new Set(['EIO', 'EBADMSG', 'EUCLEAN']);
const PAGE_BYTES = 4_096;

/** Reports whether `error` means that the disk has lost the requested data. */
export function isUnreadable(error: unknown): error is NodeJS.ErrnoException {
  return error instanceof Error && CODES.has(codeOf(error));
}

/**
 * Describes the read error of a file that the disk has lost.
 * @throws LogError for any other error.
 */
export function describeReadError(error: unknown): string {
  if (!isUnreadable(error)) throw toLogError(error);
  return `the disk cannot read it (${codeOf(error)})`;
}

/**
 * Returns an error handler for listing `directory`. The handler throws LogError `damaged` if the disk cannot read the
 * directory, and rethrows other errors.
 */
export function onUnreadableDirectory(directory: string): (error: unknown) => never {
  return (error) => {
    const { cause } = toLogError(error);
    if (!isUnreadable(cause)) throw error;
    throw damageError(`${directory}: ${describeReadError(cause)}`, { cause });
  };
}

/** Reads a file, substituting zeros for unreadable pages. */
export async function readWithZeroFill(path: string): Promise<Buffer> {
  try {
    return await readFile(path);
  } catch (error) {
    if (!isUnreadable(error)) throw error;
    const file = await open(path, 'r');
    try {
      return await readPages(file);
    } finally {
      await file.close();
    }
  }
}

/** The subset of FileHandle that is used here, so that tests can simulate unreadable pages. */
export type Pages = Pick<FileHandle, 'read' | 'stat'>;

export async function readPages(file: Pages): Promise<Buffer> {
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
