/** Reads tiles of a group's tree. Leaves that the tree does not hold are computed from the entries. */
import { leafOf, recordOf, type StoredEntry } from '../../log/proofs/entry-proof.ts';
import { HASH_BYTES, rootOfHashes } from '../../log/proofs/merkle.ts';
import { type Tile, TILE_WIDTH } from '../../log/proofs/tiles.ts';
import { readEdge, type StoredTree } from '../../log/store/tree-files.ts';
import type { Group } from '../group/group.ts';
import { TreeMismatchError } from './unavailable.ts';

/** The bytes of frames that are hashed in one turn of the event loop. */
const TURN_BYTES = 32 * 1024;
const NO_LEAVES = Buffer.alloc(0);

export class TreeReader {
  readonly #group: Group;
  readonly #stored: StoredTree;
  readonly #yieldTurn: () => Promise<void>;

  constructor(group: Group, stored: StoredTree, yieldTurn: () => Promise<void>) {
    this.#group = group;
    this.#stored = stored;
    this.#yieldTurn = yieldTurn;
  }

  /**
   * Returns the hashes of a tile that lies within the tree.
   * @throws Compacted if its entries were trimmed.
   * @throws TreeMismatchError if its entries have changed.
   */
  readonly read = async (tile: Tile): Promise<Buffer> => {
    const { tree, edges } = this.#stored;
    const held = tree.tile(tile) ?? readEdge(edges, tile);
    return held ?? (await this.#computeTile(tile.index)).subarray(0, tile.width * HASH_BYTES);
  };

  /** Returns the records behind a tile of level 0. */
  records({ index, width }: Tile): Promise<readonly Buffer[]> {
    const from = this.#stored.tree.first + index * TILE_WIDTH;
    return this.#map(from, from + width - 1, recordOf);
  }

  /** Computes the leaves of the entries from `from` to `to`. */
  leaves(from: number, to: number): Promise<readonly Buffer[]> {
    return this.#map(from, to, leafOf);
  }

  /**
   * Compares the last tile of the tree with the entries, as far as the log has them.
   * @param oldest the oldest index in the log
   * @throws TreeMismatchError
   */
  async checkEnd(oldest: number): Promise<void> {
    const { tree } = this.#stored;
    const index = Math.ceil(tree.size / TILE_WIDTH) - 1;
    const start = tree.first + index * TILE_WIDTH;
    const from = Math.max(start, oldest, tree.first);
    if (from >= tree.next) return;
    if (tree.size % TILE_WIDTH > 0) await this.#checkPartialTile(index, from);
    else if (from === start) await this.#computeTile(index);
  }

  async #checkPartialTile(index: number, from: number): Promise<void> {
    const { tree } = this.#stored;
    const held = await tree.read({ level: 0, index, width: tree.size % TILE_WIDTH });
    const computed = Buffer.concat(await this.leaves(from, tree.next - 1));
    if (!held.subarray(-computed.length).equals(computed))
      throw new TreeMismatchError(from, tree.next - 1);
  }

  async #computeTile(index: number): Promise<Buffer> {
    const { tree, edges } = this.#stored;
    const edge = edges.get(index) ?? NO_LEAVES;
    const start = tree.first + index * TILE_WIDTH;
    const [from, to] = [start + edge.length / HASH_BYTES, start + TILE_WIDTH - 1];
    const leaves = Buffer.concat([edge, ...(await this.leaves(from, to))]);
    if (tree.rootOfTile(index)?.equals(rootOfHashes(leaves)) === true) return leaves;
    throw new TreeMismatchError(from, to);
  }

  async #map(from: number, to: number, hash: (entry: StoredEntry) => Buffer): Promise<Buffer[]> {
    const hashes: Buffer[] = [];
    for await (const chunk of this.#group.history.read(from, { to, bytes: TURN_BYTES })) {
      hashes.push(...chunk.map(hash));
      await this.#yieldTurn();
    }
    return hashes;
  }
}
