/**
 * Lists and verifies the table files of a store, and repairs them in a clone.
 *
 * To keep startup fast, only part of the data is verified:
 *
 * | part | verified for | cost |
 * |---|---|---|
 * | footer, index and filters | every table | 0.3 ms per table |
 * | data blocks | the newest 256 MiB | less than 0.5 s |
 * | data blocks | all tables, after an unclean exit | 20 s or more for 10 GB |
 *
 * A running node can therefore hit a damaged old block at most once. LevelDB aborts the process, and the next start
 * verifies everything and reports the file and the block. A background scan would not prevent this, because a
 * compaction may read the block first. `quorate log verify` verifies everything.
 */
import { open, readFile, rename, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isNotFound } from '../store/directory.ts';
import { toLogError } from '../format/log-error.ts';
import { fileNumber, type LiveTable } from './manifest.ts';
import { rebuildTable, readerOf } from './table-repair.ts';
import { readWithZeroFill, describeReadError } from './unreadable.ts';
import { dataFlaws, readTableMetadata, type TableFlaw, type TableMetadata } from './table.ts';

/** The name and size of a table file. */
export interface TableFile {
  readonly file: string;
  /** The size according to the manifest. */
  readonly bytes: number;
}

const TABLE = /\.(ldb|sst)$/;

/**
 * Returns the files of the tables that a manifest lists, newest first. A missing file is included under its expected
 * name.
 */
export function liveTableFiles(
  tables: Iterable<LiveTable>,
  names: readonly string[],
): readonly TableFile[] {
  return [...tables]
    .toSorted((one, other) => other.number - one.number)
    .map(({ number, bytes }) => ({ file: nameOf(fileNumber(number), names), bytes }));
}

/** Returns all table files in the directory with their actual sizes. */
export async function allTables(
  directory: string,
  names: readonly string[],
): Promise<readonly TableFile[]> {
  const files = names.filter((name) => TABLE.test(name)).sort();
  return Promise.all(
    files.map(async (file) => ({ file, bytes: (await stat(join(directory, file))).size })),
  );
}

/**
 * Returns the file name of a table. LevelDB before 1.14 used the extension `.sst`, and later versions still read such
 * files.
 */
function nameOf(number: string, names: readonly string[]): string {
  return names.find((name) => name === `${number}.sst`) ?? `${number}.ldb`;
}

export type Depth = 'frame' | 'all';

/**
 * Verifies a table and returns its flaws. The depth `frame` covers only the metadata, and `all` includes the data
 * blocks.
 */
export async function verifyTable(
  directory: string,
  table: TableFile,
  depth: Depth,
): Promise<readonly TableFlaw[]> {
  try {
    return await DEPTHS[depth](join(directory, table.file), table.bytes);
  } catch (error) {
    return [{ offset: 0, reason: whyUnread(error) }];
  }
}

function whyUnread(error: unknown): string {
  if (isNotFound(error)) return 'it is missing, but the manifest counts on it';
  return describeReadError(error);
}

const DEPTHS: Readonly<
  Record<Depth, (path: string, size: number) => Promise<readonly TableFlaw[]>>
> = {
  frame: async (path, size) => (await readMetadataFile(path, size)).flaws,
  all: async (path, size) => {
    const bytes = (await readFile(path)).subarray(0, size);
    const { flaws, blocks } = await readTableMetadata({ size, read: readerOf(bytes) });
    return [...flaws, ...(blocks ?? []).flatMap((block) => dataFlaws(bytes, block))];
  },
};

async function readMetadataFile(path: string, size: number): Promise<TableMetadata> {
  const handle = await open(path, 'r');
  try {
    return await readTableMetadata({
      size,
      async read(offset, length) {
        const { buffer, bytesRead } = await handle.read(Buffer.alloc(length), 0, length, offset);
        return buffer.subarray(0, bytesRead);
      },
    });
  } finally {
    await handle.close();
  }
}

/**
 * Replaces a corrupt or missing table with a table whose index lists only the intact blocks. The old file is not
 * modified.
 */
export async function repairTable(
  directory: string,
  { file, bytes: size }: TableFile,
): Promise<void> {
  const path = join(directory, file);
  const bytes = await readWithZeroFill(path).catch((error: unknown) => {
    if (isNotFound(error)) return Buffer.alloc(0);
    throw toLogError(error);
  });
  const beside = `${path}.mended`;
  await writeFile(beside, await rebuildTable(bytes.subarray(0, size), size));
  await rename(beside, path);
}
