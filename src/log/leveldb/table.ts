/**
 * Parses and verifies LevelDB's tables, the `.ldb` files (see LevelDB's doc/table_format.md and `table/format.cc`). A
 * table is a sequence of blocks (`block.ts`). The footer points to an index, which points to the data blocks.
 *
 * ```
 *  ├ data block ┤ … ├ data block ┤ filter ┤ meta index ┤ index ┤ footer: 48 ┤
 *
 *  footer   [handle of meta index][handle of index][zeros]  [8: 57 fb 80 8b 24 75 47 db] at 40
 *  handle   [varint offset][varint size]                    size without the trailer
 *
 *  index       last key of a data block, or a key between it and the next  ▶  handle of the block
 *  meta index  name of a filter                                            ▶  handle of its block
 * ```
 *
 * With the available options, LevelDB verifies no checksums when it reads. A corrupt index, key or length aborts the
 * process with an assertion, either immediately or in a compaction days later. The checksums are therefore verified
 * before LevelDB opens the store.
 */
import {
  type BlockEntry,
  decodeEntries,
  hasValidChecksum,
  TRAILER_BYTES,
  encodeVarint,
} from './block.ts';
import { Cursor } from './cursor.ts';

export const FOOTER_BYTES = 48;
const MAGIC = Buffer.from('57fb808b247547db', 'hex');

/** The location of a block in a table file. */
export interface BlockHandle {
  readonly offset: number;
  /** The size in bytes, excluding the trailer. */
  readonly size: number;
}

/** An entry of an index block. */
export interface IndexedBlock {
  readonly lastKey: Buffer;
  readonly handle: BlockHandle;
}

export interface TableFlaw {
  /** The offset of the corrupt block or footer. */
  readonly offset: number;
  readonly reason: string;
}

/** The result of verifying the metadata of a table: the footer, index, meta index and filters. */
export interface TableMetadata {
  readonly flaws: readonly TableFlaw[];
  /** The entries of the index, or undefined if the index cannot be read. */
  readonly blocks: readonly IndexedBlock[] | undefined;
}

/** Random access to a table file. `read` returns fewer bytes at the end of the file. */
export interface TableBytes {
  readonly size: number;
  read(offset: number, length: number): Promise<Buffer>;
}

/** Reads and verifies everything except the data blocks. Never throws on bad bytes. */
export async function readTableMetadata(table: TableBytes): Promise<TableMetadata> {
  const offset = Math.max(0, table.size - FOOTER_BYTES);
  const footer = footerIn(await table.read(offset, FOOTER_BYTES));
  if (footer === undefined)
    return { flaws: [{ offset, reason: 'the footer is not that of a table' }], blocks: undefined };
  const index = await readIndex(table, footer.index, 'the index');
  const meta = await readIndex(table, footer.meta, 'the meta index');
  const flaws = [...index.flaws, ...meta.flaws];
  for (const { handle } of meta.blocks ?? [])
    flaws.push(...flawsOf(await readRawBlock(table, handle), handle, 'a filter'));
  return { flaws, blocks: index.blocks };
}

/** Verifies one data block and returns its flaws. `bytes` is the entire table. */
export function dataFlaws(bytes: Buffer, { handle }: IndexedBlock): readonly TableFlaw[] {
  const { offset, size } = handle;
  return flawsOf(bytes.subarray(offset, offset + size + TRAILER_BYTES), handle, 'a data block');
}

export function handleBytes({ offset, size }: BlockHandle): Buffer {
  return Buffer.concat([encodeVarint(offset), encodeVarint(size)]);
}

export function footerBytes({ meta, index }: Footer): Buffer {
  const footer = Buffer.alloc(FOOTER_BYTES);
  Buffer.concat([handleBytes(meta), handleBytes(index)]).copy(footer);
  MAGIC.copy(footer, FOOTER_BYTES - MAGIC.length);
  return footer;
}

export interface Footer {
  readonly meta: BlockHandle;
  readonly index: BlockHandle;
}

function footerIn(bytes: Buffer): Footer | undefined {
  if (!bytes.subarray(FOOTER_BYTES - MAGIC.length).equals(MAGIC)) return undefined;
  const cursor = new Cursor(bytes);
  return { meta: nextHandle(cursor), index: nextHandle(cursor) };
}

function nextHandle(cursor: Cursor): BlockHandle {
  return { offset: cursor.number(), size: cursor.number() };
}

async function readIndex(
  table: TableBytes,
  handle: BlockHandle,
  what: string,
): Promise<TableMetadata> {
  const sealed = await readRawBlock(table, handle);
  const flaws = flawsOf(sealed, handle, what);
  if (flaws.length > 0) return { flaws, blocks: undefined };
  const blocks = decodeEntries(sealed)?.map(toIndexedBlock);
  if (blocks !== undefined) return { flaws, blocks };
  return { flaws: [{ offset: handle.offset, reason: `${what} cannot be read` }], blocks };
}

function toIndexedBlock({ key, value }: BlockEntry): IndexedBlock {
  return { lastKey: key, handle: nextHandle(new Cursor(value)) };
}

/**
 * Reads a block with its trailer. Returns an empty buffer if the handle points outside the file, because a corrupt size
 * could exceed the available memory.
 */
async function readRawBlock(table: TableBytes, { offset, size }: BlockHandle): Promise<Buffer> {
  const length = size + TRAILER_BYTES;
  return offset + length > table.size ? Buffer.alloc(0) : table.read(offset, length);
}

function flawsOf(
  sealed: Buffer,
  { offset, size }: BlockHandle,
  what: string,
): readonly TableFlaw[] {
  if (sealed.length !== size + TRAILER_BYTES)
    return [{ offset, reason: `${what} does not lie in the file` }];
  return hasValidChecksum(sealed) ? [] : [{ offset, reason: `${what} has a bad checksum` }];
}
