/**
 * The blocks that were removed by truncations, according to the batch chain. LevelDB keeps a deleted block in an older
 * table until it compacts that table with the table that holds the deletion. If the disk loses the newer table, the
 * block reappears with valid checksums.
 */
import type { Link, TouchedGroup } from '../store/batch-chain.ts';
import { type Chain, linksIn, groupMapKey } from '../recovery/chain-check.ts';
import type { Position } from '../store/floor.ts';
import type { GroupId } from '../format/group.ts';
import { CHAIN_LINKS } from '../store/keys.ts';
import type { Store } from '../store/store.ts';

export class TruncatedBlocks {
  /** The end positions of each group's live blocks, in ascending order. */
  readonly #standing = new Map<string, Position[]>();
  readonly #gone = new Set<string>();

  static async read(store: Store, chain: Chain): Promise<TruncatedBlocks> {
    const takenBack = new TruncatedBlocks();
    const lap = Math.floor(chain.end.number / CHAIN_LINKS);
    // The ring holds parts of two laps. Within one lap, the links are stored in batch order.
    for (const wanted of [lap - 1, lap, lap + 1])
      for await (const link of linksIn(store)) takenBack.#take(link, wanted);
    return takenBack;
  }

  /** Reports whether the block that ends at `end` was truncated. */
  has(group: GroupId, end: Position): boolean {
    return this.#gone.has(nameOf(group, end));
  }

  #take(link: Link | undefined, lap: number): void {
    if (link === undefined || Math.floor(link.number / CHAIN_LINKS) !== lap) return;
    for (const touched of link.touched) this.#follow(touched);
  }

  #follow({ group, last: index, term }: TouchedGroup): void {
    const ends = this.#standing.get(groupMapKey(group)) ?? [];
    const kept = ends.findLastIndex((end) => end.index < index) + 1;
    for (const end of ends.splice(kept)) this.#gone.add(nameOf(group, end));
    ends.push({ index, term });
    this.#gone.delete(nameOf(group, { index, term }));
    this.#standing.set(groupMapKey(group), ends);
  }
}

function nameOf(group: GroupId, { index, term }: Position): string {
  return `${index}/${term}/${groupMapKey(group)}`;
}
