/**
 * Rebuilds a corrupt table so that LevelDB can read it safely. Intact blocks keep their offsets, and a new index lists
 * only those blocks. Filters are dropped. LevelDB locates the footer by the file size in the manifest, while its
 * `repair` uses the actual file size, so the footer is written at both positions.
 *
 * ```
 *  ├ original data, intact or not … ┤ footer ┤ index ┤ meta index ┤ footer ┤
 *                                            ▲
 *                               size in the manifest
 * ```
 *
 * Use this only on a clone of a store. The original must be preserved as evidence.
 */
import {
  type BlockEntry,
  encodeTableBlock,
  decodeEntries,
  PLAIN,
  SNAPPY,
  TRAILER_BYTES,
} from './block.ts';
import { crc32c, maskChecksum } from './checksum.ts';
import {
  dataFlaws,
  FOOTER_BYTES,
  footerBytes,
  handleBytes,
  type IndexedBlock,
  readTableMetadata,
} from './table.ts';

/** Returns the rebuilt table. `size` is the size of the file according to the manifest. */
export async function rebuildTable(bytes: Buffer, size: number): Promise<Buffer> {
  const table = { size, read: readerOf(bytes) };
  const { blocks } = await readTableMetadata(table);
  const listed = blocks ?? [...findBlocks(bytes)];
  const whole = listed.filter((block) => dataFlaws(bytes, block).length === 0);
  return withIndex(bytes, size, whole);
}

/** Returns a function that reads from `bytes` as if from a file. */
export function readerOf(bytes: Buffer): (offset: number, length: number) => Promise<Buffer> {
  return (offset, length) => Promise.resolve(bytes.subarray(offset, offset + length));
}

function withIndex(bytes: Buffer, size: number, blocks: readonly IndexedBlock[]): Buffer {
  const before = Math.max(0, size - FOOTER_BYTES);
  const index = encodeTableBlock(blocks.map(indexEntry));
  const meta = encodeTableBlock([]);
  const at = before + FOOTER_BYTES;
  const footer = footerBytes({
    index: { offset: at, size: index.length - TRAILER_BYTES },
    meta: { offset: at + index.length, size: meta.length - TRAILER_BYTES },
  });
  const old = Buffer.alloc(before);
  bytes.copy(old);
  return Buffer.concat([old, footer, index, meta, footer]);
}

function indexEntry({ lastKey, handle }: IndexedBlock): BlockEntry {
  return { key: lastKey, value: handleBytes(handle) };
}

/**
 * Finds the data blocks at the start of a table whose index is lost. The end of each block is found by its checksum.
 * Data blocks are sorted, so the search stops at the first block that is out of order.
 */
function* findBlocks(bytes: Buffer): Generator<IndexedBlock> {
  let before: Buffer = Buffer.alloc(0);
  let block = blockAt(bytes, 0);
  while (block !== undefined && isAfter(before, block.lastKey)) {
    yield block;
    before = block.lastKey;
    block = blockAt(bytes, block.handle.offset + block.handle.size + TRAILER_BYTES);
  }
}

/**
 * The size of the suffix of an internal LevelDB key: the type (0 for a deletion, 1 for a value) and the sequence
 * number.
 */
const CHANGE_BYTES = 8;
const CHANGES: ReadonlySet<number | undefined> = new Set([0, 1]);

function isAfter(before: Buffer, key: Buffer): boolean {
  const end = key.length - CHANGE_BYTES;
  // The versions of a key are stored newest first, and may continue in the next block.
  const follows = nameOf(before).compare(nameOf(key)) <= 0;
  return follows && CHANGES.has(key[end]);
}

function nameOf(key: Buffer): Buffer {
  return key.subarray(0, Math.max(0, key.length - CHANGE_BYTES));
}

function blockAt(bytes: Buffer, offset: number): IndexedBlock | undefined {
  const size = sizeAt(bytes, offset);
  if (size === undefined) return undefined;
  const last = decodeEntries(bytes.subarray(offset, offset + size + TRAILER_BYTES))?.at(-1);
  return last && { lastKey: last.key, handle: { offset, size } };
}

const TYPES: ReadonlySet<number | undefined> = new Set([PLAIN, SNAPPY]);

/** Returns the smallest block size at which the checksum matches, or undefined if there is none. */
function sizeAt(bytes: Buffer, offset: number): number | undefined {
  let sum = 0;
  for (let end = offset; end + TRAILER_BYTES <= bytes.length; end += 1) {
    const next = crc32c(bytes.subarray(end, end + 1), sum);
    if (isEnd(bytes, end, next)) return end - offset;
    sum = next;
  }
  return undefined;
}

/** Reports whether a valid trailer starts at `end`. `sum` is the checksum of the contents and the byte at `end`. */
function isEnd(bytes: Buffer, end: number, sum: number): boolean {
  return TYPES.has(bytes[end]) && maskChecksum(sum) === bytes.readUInt32LE(end + 1);
}
