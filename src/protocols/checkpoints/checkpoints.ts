/**
 * The Merkle trees and signed checkpoints of all logs on a node.
 *
 * ```
 *  main          every minute with new entries ─┐
 *  any group     a client or a peer asks ───────┼─▶ a majority has the same outcomes ─▶ hash new entries ─▶ sign
 *  any group     before entries are trimmed ────┘                                                        └▶ store
 * ```
 *
 * The tree of a group other than `main` is stored only if its log is trimmed. Otherwise the entries are enough.
 */
import { join } from 'node:path';
import { withTimeout } from '../../base/deadline.ts';
import { Loop, type LoopStatus } from '../../base/loop.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { GroupId } from '../../log/format/group.ts';
import { Compacted } from '../../log/format/log-error.ts';
import { lastIndexOf } from '../../log/proofs/checkpoint.ts';
import type { PublicKey } from '../../log/proofs/note.ts';
import { sizeNeededFor, type Tile } from '../../log/proofs/tiles.ts';
import { fileSystem } from '../../log/store/files.ts';
import { checkpointDirectory, treeDirectoryName, TreeFiles } from '../../log/store/tree-files.ts';
import type { Group } from '../group/group.ts';
import { GroupTree, type GroupTreeOptions } from './group-tree.ts';
import { type NoOffer, type Offer, serveTrees } from './tree-copy.ts';
import { TreeBehindError, TreeMismatchError } from './unavailable.ts';

const INTERVAL_MS: Milliseconds = 60_000;
/** The number of trees in memory above which idle ones are dropped. */
const TREES_MAX = 64;
/** How long a peer's request waits for the tree. It is below the timeout of the request. */
const OFFER_MS: Milliseconds = 1_500;
/** After a trim was postponed, the following steps of the same trim are rejected without another attempt. */
const POSTPONED_MS: Milliseconds = 1_000;

export interface CheckpointsOptions extends Omit<GroupTreeOptions, 'peers' | 'isStopped'> {
  readonly dataDir: string;
  readonly main: Group;
  /** Finds groups other than `main` by `NAME@INCARNATION`. `group` loads an unloaded group. */
  readonly groups: {
    inMemory(name: string): Group | undefined;
    group(name: string): Promise<Group | undefined>;
  };
}

export class Checkpoints {
  readonly #options: CheckpointsOptions;
  readonly #loop: Loop;
  /** The trees by incarnation, least recently used first. */
  readonly #trees = new Map<number, GroupTree>();
  readonly #postponedUntil = new WeakMap<GroupTree, Milliseconds>();
  #isStopped = false;

  /** From here on, the log is trimmed only as far as the trees reach. */
  constructor(options: CheckpointsOptions) {
    const { log, clock, rpc, onError } = options;
    this.#options = options;
    const run = (): Promise<void> => this.#round();
    this.#loop = new Loop({ name: 'checkpoints', clock, interval: INTERVAL_MS, run, onError });
    log.guardTrims((id, floor) => this.#mayTrim(id, floor));
    if (rpc === undefined) return;
    serveTrees(rpc, {
      offer: (id, floor) => this.#offer(id, floor),
      tile: (id, tile) => this.#tileForPeer(id, tile),
    });
  }

  start(): void {
    this.#loop.start();
    // After a snapshot was installed, the missing leaves are copied before the peers trim them.
    this.#options.main.onApplied(
      () => undefined,
      () => this.#loop.poke(),
    );
  }

  /** Ends all hashing, and stores the newest checkpoint of `main`. The log must still be open. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#loop.stop();
    await this.treeOf(this.#options.main).save().catch(this.#options.onError);
    await Promise.all([...this.#trees.values()].map((tree) => tree.settled()));
  }

  status(): LoopStatus {
    return this.#loop.status();
  }

  async publicKey(): Promise<PublicKey> {
    return (await this.#options.key()).publicKey;
  }

  treeOf({ id }: Group): GroupTree {
    const tree = this.#trees.get(id.incarnation) ?? this.#createTree(id);
    this.#trees.delete(id.incarnation);
    this.#makeRoom();
    this.#trees.set(id.incarnation, tree);
    return tree;
  }

  #createTree(id: GroupId): GroupTree {
    return new GroupTree(new TreeFiles(this.#options.dataDir, id), {
      ...this.#options,
      peers: () => this.#peers(),
      isStopped: () => this.#isStopped,
    });
  }

  #makeRoom(): void {
    if (this.#trees.size < TREES_MAX) return;
    const unused = [...this.#trees].find(([incarnation, tree]) => incarnation !== 0 && tree.isIdle);
    if (unused !== undefined) this.#trees.delete(unused[0]);
  }

  #peers(): readonly string[] {
    const { main, log } = this.#options;
    const { voters, learners } = main.members();
    return [...voters, ...learners].map(({ id }) => id).filter((id) => id !== log.identity.nodeId);
  }

  async #round(): Promise<void> {
    const { main } = this.#options;
    const tree = this.treeOf(main);
    await tree.sign(main, 'patient').catch(ignoreTemporary);
    await tree.save();
    await this.#removeOrphans();
  }

  /** Deletes the stored trees of groups whose logs were deleted. */
  async #removeOrphans(): Promise<void> {
    const directory = checkpointDirectory(this.#options.dataDir);
    const names = (await fileSystem.names(directory)).filter((name) => name.startsWith('group-'));
    const kept = new Set(this.#options.log.groups().map(treeDirectoryName));
    for (const name of names.filter((each) => !kept.has(each)))
      await fileSystem.remove(join(directory, name));
  }

  async #mayTrim(id: GroupId, floor: number): Promise<boolean> {
    const group =
      id.incarnation === 0 ? this.#options.main : this.#options.groups.inMemory(nameOf(id));
    const isPrepared = group !== undefined && (await this.#prepareTrim(group, floor));
    // A nearly full disk would stop all writes, which is worse than a tree that must begin anew.
    return isPrepared || this.#options.log.usage().disk_level !== 'none';
  }

  async #prepareTrim(group: Group, floor: number): Promise<boolean> {
    const { clock, onError } = this.#options;
    const tree = this.treeOf(group);
    if (this.#isPostponed(tree)) return false;
    try {
      await tree.prepareTrim(group, floor);
      return true;
    } catch (error) {
      this.#postponedUntil.set(tree, clock.monotonic() + POSTPONED_MS);
      if (!isTemporary(error)) onError(error);
      return false;
    }
  }

  #isPostponed(tree: GroupTree): boolean {
    const until = this.#postponedUntil.get(tree);
    return until !== undefined && this.#options.clock.monotonic() < until;
  }

  async #wake(id: GroupId): Promise<Group | undefined> {
    return id.incarnation === 0 ? this.#options.main : this.#options.groups.group(nameOf(id));
  }

  #offer(id: GroupId, floor: number): Promise<Offer | NoOffer> {
    const offered = this.#makeOffer(id, floor).catch((error: unknown): NoOffer =>
      error instanceof TreeMismatchError ? 'none' : 'later',
    );
    return withTimeout(offered, {
      clock: this.#options.clock,
      within: OFFER_MS,
      otherwise: 'later' as const,
    });
  }

  async #makeOffer(id: GroupId, floor: number): Promise<Offer | NoOffer> {
    const group = await this.#wake(id);
    if (group === undefined) return 'none';
    const tree = this.treeOf(group);
    // Two nodes that both lack the hashes must not wait for each other.
    if (!(await tree.isSelfSufficient(group))) return 'none';
    const signed = await tree.signThrough(group, floor);
    return lastIndexOf(signed) < floor ? 'later' : tree.offer(group, signed, floor);
  }

  async #tileForPeer(id: GroupId, tile: Tile): Promise<Buffer> {
    const group = await this.#wake(id);
    if (group === undefined) throw new Error(`this node has no group ${nameOf(id)}`);
    const tree = this.treeOf(group);
    const { size, stored } = await tree.signThrough(group, 0);
    if (sizeNeededFor(tile) > size) throw new Error('the tile lies outside the tree');
    return tree.reader(group, stored).read(tile);
  }
}

function nameOf({ id, incarnation }: GroupId): string {
  return `${id}@${incarnation}`;
}

/** Reports whether a later attempt can succeed. Entries vanish during a read when a snapshot is installed. */
function isTemporary(error: unknown): boolean {
  return error instanceof TreeBehindError || error instanceof Compacted;
}

function ignoreTemporary(error: unknown): void {
  if (!isTemporary(error)) throw error;
}
