/**
 * The file system interface that the log uses for files outside the store. Changes are durable only after an explicit
 * sync. The default implementation uses the operating system, and the simulator supplies its own.
 *
 * ```
 *  create ─▶ append … ─▶ sync ─▶ close        the contents are durable
 *  rename ─▶ syncDirectory                    the name is durable
 * ```
 */
import { type FileHandle, open, rename, rm, stat } from 'node:fs/promises';
import { makeDirectory, namesIn, syncDirectory } from './directory.ts';

export interface OpenFile {
  /** Returns the size of the file in bytes. */
  size(): Promise<number>;
  /** Reads `length` bytes at `offset`, or fewer if the file ends first. */
  read(offset: number, length: number): Promise<Buffer>;
  /** Appends `bytes`. Calls must not overlap. */
  append(bytes: Uint8Array): Promise<void>;
  sync(): Promise<void>;
  close(): Promise<void>;
}

/** A small file that is repeatedly overwritten in place. */
export interface InPlaceFile {
  /** Overwrites the start of the file without syncing. Calls must not overlap. */
  write(bytes: Uint8Array): Promise<void>;
  close(): Promise<void>;
}

export interface Files {
  /** Returns the names in a directory, or an empty list if the directory does not exist. */
  names(directory: string): Promise<readonly string[]>;
  /** Creates a directory and any missing parents. Resolves when the new directory entries are durable. */
  makeDirectory(path: string): Promise<void>;
  syncDirectory(path: string): Promise<void>;
  /** Creates an empty file, truncating any existing file. */
  create(path: string): Promise<OpenFile>;
  open(path: string): Promise<OpenFile>;
  /** Opens an existing file for overwriting in place. */
  openInPlace(path: string): Promise<InPlaceFile>;
  size(path: string): Promise<number>;
  rename(from: string, to: string): Promise<void>;
  /** Removes a file or a directory tree. Does nothing if the path does not exist. */
  remove(path: string): Promise<void>;
}

function wrapHandle(file: FileHandle): OpenFile {
  return {
    size: async () => (await file.stat()).size,
    read: async (offset, length) => {
      const bytes = Buffer.allocUnsafe(length);
      const { bytesRead } = await file.read(bytes, 0, length, offset);
      return bytes.subarray(0, bytesRead);
    },
    append: (bytes) => file.appendFile(bytes),
    sync: () => file.sync(),
    close: () => file.close(),
  };
}

async function openInPlaceFile(path: string): Promise<InPlaceFile> {
  const file = await open(path, 'r+');
  return {
    write: async (bytes) => {
      await file.write(bytes, 0, bytes.length, 0);
    },
    close: () => file.close(),
  };
}

/** The operating system's file system. */
export const fileSystem: Files = {
  names: namesIn,
  makeDirectory,
  syncDirectory,
  create: async (path) => wrapHandle(await open(path, 'w')),
  open: async (path) => wrapHandle(await open(path, 'r')),
  openInPlace: openInPlaceFile,
  size: async (path) => (await stat(path)).size,
  rename,
  remove: (path) => rm(path, { recursive: true, force: true }),
};
