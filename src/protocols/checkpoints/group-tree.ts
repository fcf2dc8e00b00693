/** Extends, signs and stores the Merkle tree of one group. Methods take the group, because it may be loaded anew. */
import { sleep } from '../../base/sleep.ts';
import type { Milliseconds } from '../../base/time.ts';
import { Compacted } from '../../log/format/log-error.ts';
import {
  formatOrigin,
  lastIndexOf,
  signCheckpoint,
  type TreeHead,
} from '../../log/proofs/checkpoint.ts';
import type { PrivateKey } from '../../log/proofs/note.ts';
import { TILE_WIDTH } from '../../log/proofs/tiles.ts';
import type { StoredTree, TreeFiles } from '../../log/store/tree-files.ts';
import type { Group } from '../group/group.ts';
import { type AgreementOptions, awaitAgreement, lastProvable } from './agreement.ts';
import type { Offer } from './tree-copy.ts';
import { TreeOpener, type TreeOpenerOptions } from './tree-opener.ts';
import { TreeReader } from './tree-reader.ts';
import { TreeBehindError } from './unavailable.ts';

/** The entries that are hashed before other callers get their turn. */
const SLICE_ENTRIES = 1_024;
/** The ratio of sleep to work while nobody waits. It limits hashing to a fifth of a core. */
const REST_SHARE = 4;
const REST_MS_MAX: Milliseconds = 250;

export interface GroupTreeOptions extends TreeOpenerOptions, AgreementOptions {
  readonly key: () => Promise<PrivateKey>;
}

export interface SignedTree extends TreeHead {
  /** The checkpoint. */
  readonly text: string;
  readonly stored: StoredTree;
}

export class GroupTree {
  readonly #files: TreeFiles;
  readonly #options: GroupTreeOptions;
  readonly #opener: TreeOpener;
  /** Serializes everything that changes or stores the tree. */
  #queue: Promise<unknown> = Promise.resolve();
  /** The tree as it was last opened. Its origin may be newer than that of the checkpoint. */
  #stored: StoredTree | undefined;
  #signing: Promise<SignedTree> | undefined;
  #signed: SignedTree | undefined;
  #saved: SignedTree | undefined;
  /** The index up to which entries may enter the tree. */
  #agreed = 0;
  #tasks = 0;
  #isAwaited = false;

  constructor(files: TreeFiles, options: GroupTreeOptions) {
    this.#files = files;
    this.#options = options;
    this.#opener = new TreeOpener(files, options);
  }

  /** The newest checkpoint since this object was created. */
  get signed(): SignedTree | undefined {
    return this.#signed;
  }

  /** The index of the last entry in the tree. */
  get hashed(): number {
    return this.#stored === undefined ? 0 : this.#stored.tree.next - 1;
  }

  get isIdle(): boolean {
    return this.#tasks === 0 && this.#signing === undefined;
  }

  /** Signs the applied entries, or joins the signing in progress, which may cover fewer entries. */
  sign(group: Group, urgency: 'urgent' | 'patient'): Promise<SignedTree> {
    this.#isAwaited ||= urgency === 'urgent';
    this.#signing ??= this.#sign(group).finally(() => {
      this.#signing = undefined;
      this.#isAwaited = false;
    });
    return this.#signing;
  }

  /** Returns a checkpoint that covers an applied index. */
  async signThrough(group: Group, index: number): Promise<SignedTree> {
    const known = this.#signed;
    if (known !== undefined && covers(known, group, index)) return known;
    const joined = await this.sign(group, 'urgent');
    return covers(joined, group, index) ? joined : this.sign(group, 'urgent');
  }

  /** Stores the tree and the newest checkpoint, unless they are stored. */
  save(): Promise<void> {
    return this.#serialize(async () => {
      const signed = this.#signed;
      if (signed === undefined || signed === this.#saved) return;
      await this.#files.save(this.#stored ?? signed.stored);
      await this.#files.saveCheckpoint(signed.text);
      this.#saved = signed;
    });
  }

  /** Resolves when the work in progress has ended. */
  async settled(): Promise<void> {
    await Promise.allSettled([this.#signing, this.#queue]);
  }

  /** Hashes the entries up to `upTo`, and stores what cannot be computed once they are trimmed. */
  async prepareTrim(group: Group, upTo: number): Promise<void> {
    const floor = Math.min(upTo, lastProvable(group));
    await this.#extend(group, floor, () => true);
    await this.#serialize(async () => {
      const stored = await this.#open(group);
      await this.#keepEdge(group, stored, floor);
      await this.#files.save(stored);
    });
  }

  isSelfSufficient(group: Group): Promise<boolean> {
    return this.#opener.isSelfSufficient(group);
  }

  /** Returns the smallest part of a signed tree that covers `floor` and can still be read. */
  async offer(group: Group, signed: SignedTree, floor: number): Promise<Offer> {
    const { first } = signed.origin;
    const size = Math.max(0, floor - first + 1);
    const tile = { level: 0, index: Math.floor(size / TILE_WIDTH), width: size % TILE_WIDTH };
    try {
      if (tile.width > 0) await this.reader(group, signed.stored).read(tile);
      return { first, size };
    } catch (error) {
      if (!(error instanceof Compacted)) throw error;
      return { first, size: (tile.index + 1) * TILE_WIDTH };
    }
  }

  reader(group: Group, stored: StoredTree): TreeReader {
    return new TreeReader(group, stored, this.#options.yieldTurn);
  }

  async #sign(group: Group): Promise<SignedTree> {
    await this.#extend(group, lastProvable(group), () => this.#isAwaited);
    return this.#serialize(async () => {
      const stored = await this.#open(group);
      const head = {
        origin: stored.origin,
        size: stored.tree.size,
        root: await stored.tree.root(),
      };
      if (!isSameHead(head, this.#signed))
        this.#signed = { ...head, stored, text: signCheckpoint(head, await this.#options.key()) };
      return this.#signed as SignedTree;
    });
  }

  async #extend(group: Group, to: number, isUrgent: () => boolean): Promise<void> {
    const { clock } = this.#options;
    await this.#agreeOn(group, to);
    // Opening may replace the tree with a shorter one.
    await this.#serialize(() => this.#open(group));
    while (this.hashed < to) {
      const began = clock.monotonic();
      await this.#serialize(() => this.#hashSlice(group, to));
      const rest = Math.min(REST_MS_MAX, (clock.monotonic() - began) * REST_SHARE);
      if (!isUrgent()) await sleep(clock, rest);
    }
  }

  /** Asks about the newest entry instead of `index`, which peers may have trimmed. */
  async #agreeOn(group: Group, index: number): Promise<void> {
    if (index <= this.#agreed) return;
    const newest = group.machine.position.index;
    await awaitAgreement(group, newest, this.#options);
    this.#agreed = Math.max(this.#agreed, newest);
  }

  async #hashSlice(group: Group, to: number): Promise<void> {
    const stored = await this.#open(group);
    const { tree } = stored;
    const last = Math.min(to, tree.next + SLICE_ENTRIES - 1);
    for (const leaf of await this.reader(group, stored).leaves(tree.next, last)) tree.append(leaf);
    if (tree.next <= last) throw new TreeBehindError(`entry ${tree.next} cannot be read yet`);
  }

  async #open(group: Group): Promise<StoredTree> {
    if (this.#options.isStopped()) throw new TreeBehindError('this node is stopping');
    const stored = await this.#opener.open(group);
    this.#stored = stored;
    if (stored.tree !== this.#signed?.stored.tree) this.#signed = undefined;
    return stored;
  }

  /** Keeps the leaves that precede `floor` in its tile, and those of the present floor in case the trim fails. */
  async #keepEdge(group: Group, stored: StoredTree, floor: number): Promise<void> {
    const { tree, edges } = stored;
    const oldest = Math.floor((this.#options.log.bounds(group.id).first - tree.first) / TILE_WIDTH);
    for (const index of edges.keys()) if (index !== oldest) edges.delete(index);
    const size = floor - tree.first + 1;
    const tile = { level: 0, index: Math.floor(size / TILE_WIDTH), width: size % TILE_WIDTH };
    if (tile.width <= 0) return;
    await this.reader(group, stored)
      .read(tile)
      .then((leaves) => edges.set(tile.index, Buffer.from(leaves)), ignoreCompacted);
  }

  #serialize<Result>(work: () => Promise<Result>): Promise<Result> {
    this.#tasks += 1;
    const done = this.#queue.then(work).finally(() => (this.#tasks -= 1));
    this.#queue = done.catch(() => undefined);
    return done;
  }
}

function covers(signed: SignedTree, group: Group, index: number): boolean {
  return lastIndexOf(signed) >= index && signed.origin.history === group.lineage.history;
}

function isSameHead(head: TreeHead, other: TreeHead | undefined): boolean {
  return head.size === other?.size && formatOrigin(head.origin) === formatOrigin(other.origin);
}

/** A tile that a peer's copy began after has no leaves to keep. */
function ignoreCompacted(error: unknown): void {
  if (!(error instanceof Compacted)) throw error;
}
