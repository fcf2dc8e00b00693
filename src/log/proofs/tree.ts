/**
 * The Merkle tree of a log, without the leaves of its full tiles. Those can be computed from the entries, so the tree
 * needs only 32 bytes for each 256 entries, outside the heap.
 */
import { HASH_BYTES, rootOfHashes } from './merkle.ts';
import { type ReadTile, subtreeRoot, type Tile, TILE_WIDTH, tilesOfLevel } from './tiles.ts';

const TILE_BYTES = TILE_WIDTH * HASH_BYTES;

export class Tree {
  /** The index of the entry in leaf 0. */
  readonly first: number;
  #size = 0;
  /** The tiles of each level, by index. Level 0 has only its newest tile. */
  readonly #levels: Map<number, Buffer>[] = [];

  constructor(first: number) {
    this.first = first;
  }

  /** Builds the tree of the first `size` leaves of another tree. Reads level 1, and at most one tile of level 0. */
  static async copy(read: ReadTile, first: number, size: number): Promise<Tree> {
    const tree = new Tree(first);
    for (const tile of tilesOfLevel(1, size)) await tree.#copyTile(read, tile);
    const rest = { level: 0, index: Math.floor(size / TILE_WIDTH), width: size % TILE_WIDTH };
    if (rest.width > 0) await tree.#copyTile(read, rest);
    return tree;
  }

  get size(): number {
    return this.#size;
  }

  /** The index of the entry that the next leaf must belong to. */
  get next(): number {
    return this.first + this.#size;
  }

  append(leaf: Buffer): void {
    this.#add(0, leaf);
  }

  /** Returns the hashes of a tile that lies within the tree, or undefined for an earlier tile of level 0. */
  tile({ level, index, width }: Tile): Buffer | undefined {
    return this.#levels[level]?.get(index)?.subarray(0, width * HASH_BYTES);
  }

  /** Reads a tile that the tree holds. */
  readonly read: ReadTile = async (tile) => {
    const hashes = this.tile(tile);
    if (hashes === undefined) throw new Error(`tile ${tile.level}/${tile.index} is not held`);
    return hashes;
  };

  /** Returns the root of a full tile of level 0. */
  rootOfTile(index: number): Buffer | undefined {
    const above = {
      level: 1,
      index: Math.floor(index / TILE_WIDTH),
      width: 1 + (index % TILE_WIDTH),
    };
    return this.tile(above)?.subarray(-HASH_BYTES);
  }

  /** Returns the root. No leaf may be appended until the promise resolves. */
  root(): Promise<Buffer> {
    return subtreeRoot(this.read, 0, this.#size);
  }

  async #copyTile(read: ReadTile, tile: Tile): Promise<void> {
    for (const hash of split(await read(tile), tile)) this.#add(tile.level, hash);
  }

  /** Adds the root of the next 256^level leaves. */
  #add(level: number, hash: Buffer): void {
    const position = this.#size / TILE_WIDTH ** level;
    this.#size += TILE_WIDTH ** level;
    this.#put(level, position, hash);
  }

  #put(level: number, position: number, hash: Buffer): void {
    const index = Math.floor(position / TILE_WIDTH);
    const tile = this.#writableTile(level, index);
    hash.copy(tile, (position % TILE_WIDTH) * HASH_BYTES);
    if ((position + 1) % TILE_WIDTH === 0) this.#put(level + 1, index, rootOfHashes(tile));
  }

  #writableTile(level: number, index: number): Buffer {
    const tiles = (this.#levels[level] ??= new Map<number, Buffer>());
    const known = tiles.get(index);
    if (known !== undefined) return known;
    if (level === 0) tiles.clear();
    const tile = Buffer.alloc(TILE_BYTES);
    tiles.set(index, tile);
    return tile;
  }
}

function split(hashes: Buffer, { level, index, width }: Tile): readonly Buffer[] {
  if (hashes.length !== width * HASH_BYTES)
    throw new Error(`tile ${level}/${index} does not have ${width} hashes`);
  return Array.from({ length: width }, (_, at) =>
    hashes.subarray(at * HASH_BYTES, (at + 1) * HASH_BYTES),
  );
}
