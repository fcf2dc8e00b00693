/**
 * Keeps the newest known head of a group, and brings the local log up to it.
 *
 * ```
 *   entries   1 ………………… trimmed │ ………………… index
 *   from            a peer      │   etcd's blocks
 * ```
 *
 * Every block names the hash of the frame before it, so a log that differs from etcd's is noticed at the next entry.
 * Heads and blocks from the watch are used only after a linearizable read has shown that etcd continues the local log.
 */
import { type GroupId, groupName } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import {
  decodeBlock,
  decodeHead,
  type Head,
  type HeadFields,
  nameOf,
  type Tail,
} from './layout.ts';
import type { LocalLog } from './local-log.ts';
import { assertCluster, assertContinues } from './mismatch.ts';
import type { PeerEntries } from './peer-entries.ts';
import type { EtcdRuntime } from './runtime.ts';
import { SharedRun } from './shared-run.ts';

/** A block has up to 1 MiB, so a response has up to about this many MiB. */
const LARGE_BLOCKS = 16;
/** The limit if all blocks in etcd together are no larger than such a response. */
const SMALL_BLOCKS = 1_024;
const MIB = 1024 * 1024;

export interface FollowerOptions {
  readonly runtime: EtcdRuntime;
  readonly log: Pick<Log, 'identity'>;
  readonly group: GroupId;
  readonly local: LocalLog;
  readonly entries: PeerEntries;
  readonly onHead: () => void;
}

export class Follower {
  readonly #options: FollowerOptions;
  readonly #name: string;
  readonly #reading = new SharedRun(() => this.#read());
  readonly #catchingUp = new SharedRun(() => this.#catchUp());
  #head: Head | undefined;
  #stopped = false;

  constructor(options: FollowerOptions) {
    this.#options = options;
    this.#name = nameOf(options.group);
  }

  get head(): Head | undefined {
    return this.#head;
  }

  /** The last index that is known to be committed. */
  get committed(): number {
    return Math.max(this.#head?.fields.index ?? 0, this.#options.local.tail.index);
  }

  get isBehind(): boolean {
    return this.committed > this.#options.local.tail.index;
  }

  /**
   * Reads the head linearizably. Resolves to undefined if there is none.
   * @throws EtcdError, or LogError if the head does not continue the local log
   */
  read(): Promise<Head | undefined> {
    return this.#reading.run();
  }

  /** Fetches the entries up to the known head, as far as they can be had now. */
  catchUp(): Promise<void> {
    return this.#catchingUp.run();
  }

  /** Records a head from the watch or from a transaction, unless a newer one is known. */
  observe(head: Head): void {
    if (this.#isNewer(head)) this.#adopt(head);
  }

  headWritten(value: Uint8Array): void {
    if (this.#isFollowing && this.#head?.value.equals(value) === false)
      this.observe(decodeHead(value));
  }

  blockWritten(last: number, value: Uint8Array): void {
    const { local } = this.#options;
    if (this.#isFollowing && last > local.tail.index && local.hasRoom)
      local.accept(decodeBlock(value));
  }

  stop(): void {
    this.#stopped = true;
  }

  get #isFollowing(): boolean {
    return this.#head !== undefined && !this.#stopped;
  }

  #isNewer({ fields }: Head): boolean {
    return this.#head === undefined || fields.version > this.#head.fields.version;
  }

  #adopt(head: Head | undefined): void {
    if (head !== undefined) assertCluster(head.fields, this.#options.log.identity.clusterId);
    this.#head = head;
    this.#options.onHead();
  }

  async #read(): Promise<Head | undefined> {
    const { runtime, local } = this.#options;
    const [known, tail] = [this.#head, local.tail];
    const [found] = await runtime.store.range({ key: runtime.keys.head(this.#name) });
    const head = found && this.#verified(found.value, tail);
    // If nothing was learned meanwhile, the result holds even if it is older: a restore may have undone a trim.
    if (this.#head === known) this.#replace(known, head);
    else if (head !== undefined) this.observe(head);
    return head;
  }

  #verified(value: Uint8Array, tail: Tail): Head {
    const { log, group } = this.#options;
    const head = decodeHead(value);
    assertCluster(head.fields, log.identity.clusterId);
    assertContinues(group, head.fields, tail);
    return head;
  }

  #replace(known: Head | undefined, head: Head | undefined): void {
    if (known === undefined || head === undefined) return this.#adopt(head);
    if (known.value.equals(head.value)) return;
    this.#options.runtime.noteMiss();
    this.#adopt(head);
  }

  async #catchUp(): Promise<void> {
    const { local } = this.#options;
    const target = this.committed;
    for (let before = -1; before < local.tail.index && this.#lacks(target);) {
      before = local.tail.index;
      if (!local.hasRoom) await local.whenSettled();
      await this.#fetch();
    }
  }

  #lacks(index: number): boolean {
    const { local } = this.#options;
    return !this.#stopped && !local.isInstalling && local.tail.index < index;
  }

  async #fetch(): Promise<void> {
    const { local } = this.#options;
    const from = local.tail.index + 1;
    const head = this.#head?.fields;
    if (head !== undefined && from > head.trimmed) await this.#fromEtcd(from, head);
    // The blocks may have been trimmed since the head was read.
    await this.#fromPeersIfLacking(from);
  }

  async #fromEtcd(from: number, { written, freed }: HeadFields): Promise<void> {
    const { runtime, local } = this.#options;
    const limit = written - freed <= LARGE_BLOCKS * MIB ? SMALL_BLOCKS : LARGE_BLOCKS;
    const range = { ...runtime.keys.blocksFrom(this.#name, from), limit };
    for (const { value } of await runtime.store.range(range)) local.accept(decodeBlock(value));
  }

  async #fromPeersIfLacking(from: number): Promise<void> {
    const { runtime, local, entries, group } = this.#options;
    if (!this.#lacks(from)) return;
    const fetched = await entries.fetch(from);
    if (typeof fetched !== 'string') return local.accept(fetched);
    if (fetched === 'snapshot') return;
    local.giveUpWaits();
    runtime.noteObstacle(
      `this node lacks entries of ${groupName(group)} that etcd no longer holds, and no node that has them answers`,
    );
  }
}
