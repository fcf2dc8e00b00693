/**
 * Provides the tree that a group's log continues.
 *
 * ```
 *  the stored tree ── none, damaged, or of another history ──▶ an empty tree from entry 1
 *        │                                                       │
 *        ▼                                                       ▼
 *  does the log have the next entry? ── no ──▶ copy from a peer ── no peer has it ──▶ an empty tree from the oldest entry
 * ```
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import { isDamage } from '../../log/format/log-error.ts';
import type { Log } from '../../log/log.ts';
import { TILE_WIDTH } from '../../log/proofs/tiles.ts';
import { Tree } from '../../log/proofs/tree.ts';
import type { StoredTree, TreeFiles } from '../../log/store/tree-files.ts';
import type { Group } from '../group/group.ts';
import type { NodeRpc } from '../transport/router.ts';
import { copyTree, type NoOffer } from './tree-copy.ts';
import { TreeReader } from './tree-reader.ts';
import { TreeBehindError } from './unavailable.ts';

/** How long to wait for a silent peer, which may have the only copy of the hashes. */
const SILENCE_MS_MAX: Milliseconds = 10 * 60_000;

export interface TreeOpenerOptions {
  readonly log: Log;
  readonly clock: Clock;
  /** Undefined on a standalone node. */
  readonly rpc: NodeRpc | undefined;
  readonly peers: () => readonly string[];
  readonly yieldTurn: () => Promise<void>;
  readonly onError: (error: unknown) => void;
}

export class TreeOpener {
  readonly #files: TreeFiles;
  readonly #options: TreeOpenerOptions;
  #loading: Promise<void> | undefined;
  #stored: StoredTree | undefined;
  /** True while the tree comes from the disk and has not been compared with the log. */
  #isUnchecked = false;
  #silentSince: Milliseconds | undefined;

  constructor(files: TreeFiles, options: TreeOpenerOptions) {
    this.#files = files;
    this.#options = options;
  }

  /** Reports whether this node can compute the tree without its peers. */
  async isSelfSufficient({ id }: Group): Promise<boolean> {
    await this.#load();
    return (this.#stored?.tree.next ?? 1) >= this.#options.log.bounds(id).first;
  }

  /**
   * Returns a tree whose next entry is not trimmed, under the current origin. Calls must not overlap.
   * @throws TreeBehindError or TreeMismatchError
   */
  async open(group: Group): Promise<StoredTree> {
    await this.#load();
    if (this.#stored !== undefined) await this.#check(group, this.#stored);
    if (!(await this.isSelfSufficient(group))) this.#adopt(group, await this.#bridgeGap(group));
    const { tree, edges } = this.#stored ?? { tree: new Tree(1), edges: new Map<number, Buffer>() };
    this.#stored = { origin: this.#originOf(group, tree), tree, edges };
    return this.#stored;
  }

  #load(): Promise<void> {
    this.#loading ??= this.#files.load().then(
      (stored) => {
        this.#stored = stored;
        this.#isUnchecked = true;
      },
      (error: unknown) => {
        if (isDamage(error)) return this.#options.onError(error);
        this.#loading = undefined;
        throw error;
      },
    );
    return this.#loading;
  }

  /** Drops a tree that has entries of another history, and compares a tree from the disk with the log. */
  async #check(group: Group, stored: StoredTree): Promise<void> {
    const { log, yieldTurn } = this.#options;
    const index = stored.tree.next - 1;
    if (group.lineage.partingFrom({ index, history: stored.origin.history }) !== undefined) {
      this.#stored = undefined;
      return;
    }
    const { first, last } = log.bounds(group.id);
    if (index > Math.min(last, group.machine.position.index))
      throw new TreeBehindError(
        `the tree reaches to entry ${index}, which this node has not applied`,
      );
    if (this.#isUnchecked) await new TreeReader(group, stored, yieldTurn).checkEnd(first);
    this.#isUnchecked = false;
  }

  #adopt(group: Group, tree: Tree): void {
    const index = Math.floor(tree.size / TILE_WIDTH);
    const leaves = tree.tile({ level: 0, index, width: tree.size % TILE_WIDTH });
    const edges = new Map(leaves === undefined ? [] : [[index, Buffer.from(leaves)]]);
    this.#stored = { origin: this.#originOf(group, tree), tree, edges };
    this.#silentSince = undefined;
  }

  async #bridgeGap(group: Group): Promise<Tree> {
    const { log, onError } = this.#options;
    const floor = log.floor(group.id).index;
    const copy = await this.#copy(group, floor);
    if (copy instanceof Tree) return copy;
    if (this.#isWorthWaiting(group, copy))
      throw new TreeBehindError(
        `this node waits for the hashes of the entries up to ${floor} from another node`,
      );
    if (this.#stored !== undefined)
      onError(
        new Error(`no node has the hashes up to entry ${floor}, so a new tree begins after it`),
      );
    return new Tree(floor + 1);
  }

  async #copy({ id }: Group, floor: number): Promise<Tree | NoOffer> {
    const { rpc, peers } = this.#options;
    if (rpc === undefined) return 'none';
    return copyTree({ rpc, peers: peers(), group: id, floor, own: this.#stored?.tree });
  }

  #isWorthWaiting(group: Group, reason: NoOffer): boolean {
    // The entries themselves may be on their way.
    if (reason === 'later' || group.status().history.state === 'copying') return true;
    return reason === 'silent' && this.#silence() < SILENCE_MS_MAX;
  }

  #silence(): Milliseconds {
    const now = this.#options.clock.monotonic();
    this.#silentSince ??= now;
    return now - this.#silentSince;
  }

  #originOf({ id, lineage: { history } }: Group, { first }: Tree): StoredTree['origin'] {
    if (history === undefined) throw new TreeBehindError('this node has not joined a cluster');
    const group = { id: id.id, incarnation: id.incarnation };
    return { cluster: this.#options.log.identity.clusterId, group, history, first };
  }
}
