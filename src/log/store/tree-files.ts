/**
 * The files of one log's Merkle tree. They lie beside the store, where earlier releases do not look.
 *
 * ```
 *  checkpoints/main/  or  checkpoints/group-INCARNATION/
 *    tile-N        a full tile of level 1, written once
 *    head          JSON {origin, size, tiles: {"LEVEL/INDEX": base64}, edges: [[INDEX, base64]]}: the partial tiles,
 *                  and the leaves of trimmed entries that share a tile with kept entries
 *    checkpoint    the newest signed checkpoint, as text
 * ```
 *
 * `tile-N` and `head` are checked values (`checked-value.ts`) whose key is the file name. `head` is replaced last and
 * atomically, so a crash leaves the previous tree.
 */
import { join } from 'node:path';
import { readCheckedValue, withChecksum } from '../format/checked-value.ts';
import type { GroupId } from '../format/group.ts';
import { damageError } from '../format/log-error.ts';
import type { Origin } from '../proofs/checkpoint.ts';
import { HASH_BYTES } from '../proofs/merkle.ts';
import { type ReadTile, type Tile, TILE_WIDTH, tilesOfLevel } from '../proofs/tiles.ts';
import { Tree } from '../proofs/tree.ts';
import { ignoreNotFound } from './directory.ts';
import { type Files, fileSystem } from './files.ts';

export interface StoredTree {
  readonly origin: Origin;
  readonly tree: Tree;
  /** The first leaves of tiles whose first entries are trimmed, by tile index. */
  readonly edges: Map<number, Buffer>;
}

interface Head {
  readonly origin: Origin;
  readonly size: number;
  readonly tiles: Readonly<Record<string, string>>;
  readonly edges: readonly (readonly [index: number, leaves: string])[];
}

export function checkpointDirectory(dataDir: string): string {
  return join(dataDir, 'checkpoints');
}

export function treeDirectoryName({ incarnation }: GroupId): string {
  return incarnation === 0 ? 'main' : `group-${incarnation}`;
}

/** Returns the first leaves of a tile if `edges` has enough of them. */
export function readEdge(
  edges: StoredTree['edges'],
  { level, index, width }: Tile,
): Buffer | undefined {
  if (level > 0) return undefined;
  const leaves = edges.get(index) ?? Buffer.alloc(0);
  return leaves.length < width * HASH_BYTES ? undefined : leaves.subarray(0, width * HASH_BYTES);
}

export class TreeFiles {
  readonly directory: string;
  readonly #files: Files;
  /** The tree whose first `#fullTiles` tiles of level 1 are on disk. */
  #saved: Tree | undefined;
  #fullTiles = 0;

  constructor(dataDir: string, group: GroupId, files: Files = fileSystem) {
    this.directory = join(checkpointDirectory(dataDir), treeDirectoryName(group));
    this.#files = files;
  }

  /**
   * Returns the stored tree, or undefined if there is none.
   * @throws LogError `damaged`
   */
  async load(): Promise<StoredTree | undefined> {
    if (!(await this.#files.names(this.directory)).includes('head')) return undefined;
    const { origin, size, tiles, edges } = JSON.parse(
      String(await this.#readChecked('head')),
    ) as Head;
    const read: ReadTile = async ({ level, index, width }) =>
      width === TILE_WIDTH
        ? this.#readChecked(`tile-${index}`)
        : Buffer.from(String(tiles[`${level}/${index}`]), 'base64');
    const tree = await Tree.copy(read, origin.first, size);
    this.#markSaved(tree, size);
    const decoded = edges.map(([index, leaves]) => [index, Buffer.from(leaves, 'base64')] as const);
    return { origin, tree, edges: new Map(decoded) };
  }

  /** Stores a tree durably. No leaf may be appended until the promise resolves. */
  async save({ origin, tree, edges }: StoredTree): Promise<void> {
    const { size } = tree;
    await this.#files.makeDirectory(this.directory);
    const upper = tilesOfLevel(1, size);
    const unsaved = upper.slice(tree === this.#saved ? this.#fullTiles : 0);
    for (const tile of unsaved.filter(({ width }) => width === TILE_WIDTH))
      await this.#writeChecked(`tile-${tile.index}`, await tree.read(tile));
    const lowest = { level: 0, index: Math.floor(size / TILE_WIDTH), width: size % TILE_WIDTH };
    const partial = [lowest, ...upper].filter(({ width }) => width % TILE_WIDTH > 0);
    const tiles = partial.map((tile) => [
      `${tile.level}/${tile.index}`,
      tree.tile(tile)?.toString('base64'),
    ]);
    const leaves = [...edges].map(([index, hashes]) => [index, hashes.toString('base64')]);
    const head = { origin, size, tiles: Object.fromEntries(tiles) as object, edges: leaves };
    await this.#writeChecked('head', Buffer.from(JSON.stringify(head)));
    this.#markSaved(tree, size);
  }

  async loadCheckpoint(): Promise<string | undefined> {
    return (await this.#read('checkpoint'))?.toString();
  }

  /** Stores the checkpoint. The tree must have been saved. */
  saveCheckpoint(text: string): Promise<void> {
    return this.#write('checkpoint', Buffer.from(text));
  }

  #markSaved(tree: Tree, size: number): void {
    this.#saved = tree;
    this.#fullTiles = Math.floor(size / TILE_WIDTH ** 2);
  }

  async #readChecked(name: string): Promise<Buffer> {
    const value = await this.#read(name);
    const payload = value && readCheckedValue(Buffer.from(name), value);
    if (payload === undefined)
      throw damageError(`${join(this.directory, name)} is damaged or missing`);
    return payload;
  }

  async #read(name: string): Promise<Buffer | undefined> {
    const file = await this.#files.open(join(this.directory, name)).catch(ignoreNotFound);
    if (file === undefined) return undefined;
    try {
      return await file.read(0, await file.size());
    } finally {
      await file.close();
    }
  }

  #writeChecked(name: string, payload: Buffer): Promise<void> {
    return this.#write(name, withChecksum(Buffer.from(name), payload));
  }

  async #write(name: string, bytes: Buffer): Promise<void> {
    const temporary = join(this.directory, 'unfinished');
    const file = await this.#files.create(temporary);
    try {
      await file.append(bytes);
      await file.sync();
    } finally {
      await file.close();
    }
    await this.#files.rename(temporary, join(this.directory, name));
    await this.#files.syncDirectory(this.directory);
  }
}
