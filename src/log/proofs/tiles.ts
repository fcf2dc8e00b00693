/**
 * Tiles, as in C2SP tlog-tiles 0.1.0. A tile of level 0 holds up to 256 leaf hashes. A tile of a higher level holds the
 * roots of up to 256 full tiles of the level below.
 *
 * ```
 *  1/x001/234        level 1, tile 1 234, full
 *  0/007.p/12        level 0, tile 7, its first 12 hashes
 *  entries/007       the records behind the leaves of that tile, each as [2: length][record]
 * ```
 */
import { HASH_BYTES, leftSize, nodeHash, rootOfHashes } from './merkle.ts';

export const TILE_WIDTH = 256;

export interface Tile {
  readonly level: number;
  readonly index: number;
  /** The number of hashes, from 1 to 256. */
  readonly width: number;
}

/** Returns the concatenated hashes of a tile. */
export type ReadTile = (tile: Tile) => Promise<Buffer>;

/** A tile path. An entry bundle has the position of its tile of level 0. */
export interface TilePath extends Tile {
  readonly isBundle: boolean;
}

const PATH =
  /^(entries|\d|[1-5]\d|6[0-3])\/(?!x000)((?:x\d{3}\/){0,4}\d{3})(?:\.p\/([1-9]\d?|1\d\d|2[0-4]\d|25[0-5]))?$/;

export function parseTilePath(path: string): TilePath | undefined {
  const match = PATH.exec(path);
  if (match === null) return undefined;
  const [, level, digits, width = TILE_WIDTH] = match;
  const isBundle = level === 'entries';
  const index = Number(String(digits).replaceAll(/\D/g, ''));
  return { isBundle, level: isBundle ? 0 : Number(level), index, width: Number(width) };
}

/** Returns the smallest tree size that has all hashes of the tile. */
export function sizeNeededFor({ level, index, width }: Tile): number {
  return (index * TILE_WIDTH + width) * TILE_WIDTH ** level;
}

/** Returns the tiles of one level in a tree of `size` leaves. */
export function tilesOfLevel(level: number, size: number): readonly Tile[] {
  const hashes = Math.floor(size / TILE_WIDTH ** level);
  return Array.from({ length: Math.ceil(hashes / TILE_WIDTH) }, (_, index) => ({
    level,
    index,
    width: Math.min(TILE_WIDTH, hashes - index * TILE_WIDTH),
  }));
}

/** Returns the root of the leaves from `from` up to, but not including, `to`. They must form a node of a tree. */
export async function subtreeRoot(read: ReadTile, from: number, to: number): Promise<Buffer> {
  const size = to - from;
  if (size === 0) return rootOfHashes(Buffer.alloc(0));
  if (leftSize(size + 1) === size) return completeRoot(read, from, size);
  const middle = from + leftSize(size);
  return nodeHash(await subtreeRoot(read, from, middle), await subtreeRoot(read, middle, to));
}

/** Returns the root of a subtree whose size is a power of two. One tile holds all that it needs. */
async function completeRoot(read: ReadTile, from: number, size: number): Promise<Buffer> {
  let level = 0;
  while (size >= TILE_WIDTH ** (level + 1)) level += 1;
  const [position, count] = [from / TILE_WIDTH ** level, size / TILE_WIDTH ** level];
  const start = position % TILE_WIDTH;
  const index = Math.floor(position / TILE_WIDTH);
  const hashes = await read({ level, index, width: start + count });
  return rootOfHashes(hashes.subarray(start * HASH_BYTES));
}
