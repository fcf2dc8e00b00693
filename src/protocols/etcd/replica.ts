/**
 * Drives one group on one node toward etcd's state, and knows who leads it.
 *
 * ```
 *  may it use etcd? ─▶ read the head ─┬─ none ─▶ found it, or stop if it is lost
 *                                     └─ catch up ─▶ take over if it has no living leader
 * ```
 *
 * A round runs when something has changed, and again at each tick until the group is up to date and has a leader.
 * `main` runs one at every tick, which bounds the age of its state. An idle group other than `main` asks etcd nothing.
 *
 * Leadership belongs to the lease of a process. It lasts while the group rests, and continues in the same term.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import { includesMember, NO_MEMBERS } from '../../log/format/members.ts';
import type { ReadPoint } from '../engine.ts';
import { Election, type ElectionOptions } from './election.ts';
import { EtcdError } from './etcd-store.ts';
import { Follower, type FollowerOptions } from './follower.ts';
import { HeadWriter, type HeadWriterOptions } from './head-writer.ts';
import type { Head } from './layout.ts';
import { type Phase, Progress, type ProgressOptions } from './progress.ts';
import { Restoration } from './restoration.ts';
import { SharedRun } from './shared-run.ts';

const READS_MAX = 10_000;
const NO_LEADER: ReadPoint = { kind: 'refused', code: 'no-leader' };

export interface ReplicaOptions
  extends
    Omit<ElectionOptions, 'follower' | 'writer'>,
    Pick<FollowerOptions, 'entries'>,
    Pick<HeadWriterOptions, 'time'>,
    Pick<ProgressOptions, 'exchange'> {
  readonly clock: Clock;
  /** Called when the leader may have changed. */
  readonly onChanged: () => void;
  readonly onFault: (fault: Error) => void;
}

export class Replica {
  readonly follower: Follower;
  readonly writer: HeadWriter;
  readonly election: Election;
  readonly progress: Progress;
  readonly #options: ReplicaOptions;
  readonly #restoration: Restoration;
  readonly #rounds = new SharedRun(() => this.#round().catch((error: unknown) => this.fail(error)));
  /** The start of the last read of a head that had a leader, and whose entries are applied. */
  #confirmedAt = Number.NEGATIVE_INFINITY;
  /** Whether the head may have changed unnoticed. */
  #isInDoubt = true;
  #reads = 0;
  #state: 'running' | 'removed' | 'stopped' = 'running';

  constructor(options: ReplicaOptions) {
    this.#options = options;
    this.follower = new Follower({ ...options, onHead: () => this.#onHead() });
    this.writer = new HeadWriter({ ...options, follower: this.follower });
    this.progress = new Progress({
      ...options,
      phase: () => this.#phase,
      onAsked: (committed) => (this.#isInDoubt ||= committed > options.local.tail.index),
    });
    const parts = { ...options, follower: this.follower, writer: this.writer };
    this.election = new Election(parts);
    this.#restoration = new Restoration({ ...parts, progress: this.progress });
  }

  /** The head, if it names a leader whose lease lives. A node without a lease of its own cannot tell. */
  get headWithLeader(): Head | undefined {
    const { head } = this.follower;
    return head !== undefined &&
      this.#mayJudge &&
      this.#options.runtime.session.isAlive(head.fields.lease)
      ? head
      : undefined;
  }

  /** The head, if this process leads. */
  get led(): Head | undefined {
    const head = this.headWithLeader;
    return head?.fields.lease === this.#options.runtime.session.lease ? head : undefined;
  }

  get leader(): string | undefined {
    const head = this.headWithLeader;
    const isFormerSelf = head?.fields.leader === this.#options.nodeId && this.led === undefined;
    return isFormerSelf ? undefined : this.#leaderOf(head);
  }

  get age(): Milliseconds {
    return this.#options.clock.monotonic() - this.#confirmedAt;
  }

  /** Whether the group has a leader, and this node has applied its whole log. */
  get isSettled(): boolean {
    const { local } = this.#options;
    const isCurrent = local.applied >= this.follower.committed && local.waiting === 0;
    return isCurrent && !this.#isInDoubt && this.leader !== undefined;
  }

  /** Runs a round soon. */
  poke(): void {
    if (this.#state === 'running') void this.#rounds.run();
  }

  doubt(): void {
    this.#isInDoubt = true;
    this.poke();
  }

  tick(): void {
    if (this.#options.group.incarnation === 0 || !this.isSettled) this.poke();
  }

  /** Resolves when everything is applied that was committed before the call. */
  async read(): Promise<ReadPoint> {
    if (!this.#mayFollow) return NO_LEADER;
    if (this.#reads >= READS_MAX) return { kind: 'refused', code: 'backpressure' };
    this.#reads += 1;
    const point = await this.#read().catch((error: unknown) => this.fail(error));
    this.#reads -= 1;
    return point ?? NO_LEADER;
  }

  /** Handles an error. Only those of etcd are retried. */
  fail(error: unknown): undefined {
    const { runtime, local } = this.#options;
    if (this.#state === 'stopped') return;
    this.#isInDoubt = true;
    local.giveUpWaits();
    if (error instanceof EtcdError) runtime.report(error);
    else this.#halt(error as Error);
  }

  stop(): void {
    this.#state = 'stopped';
    for (const part of [this.follower, this.writer, this.election]) part.stop();
  }

  #halt(fault: Error): void {
    this.stop();
    this.#options.onFault(fault);
  }

  #leaderOf(head: Head | undefined): string | undefined {
    return head?.fields.leader;
  }

  get #mayJudge(): boolean {
    return this.#state === 'running' && this.#options.runtime.session.lease !== undefined;
  }

  get #phase(): Phase {
    if (this.#options.runtime.session.lease === undefined) return 'starting';
    return Number.isFinite(this.age) ? 'serving' : 'waiting';
  }

  get #mayAsk(): boolean {
    const { log, runtime, group } = this.#options;
    if (this.#state !== 'running') return false;
    return group.incarnation === 0 ? log.identity.clusterId !== '' : runtime.main !== undefined;
  }

  get #mayFollow(): boolean {
    return this.#mayAsk && this.#restoration.isSettled;
  }

  async #read(): Promise<ReadPoint> {
    const asked = this.#options.clock.monotonic();
    const head = await this.follower.read();
    if (head === undefined || !(await this.#confirm(head, asked))) return NO_LEADER;
    return { kind: 'at', index: head.fields.index };
  }

  async #confirm({ fields }: Head, asked: Milliseconds): Promise<boolean> {
    const { local, runtime } = this.#options;
    const isApplied = await local.whenApplied(fields.index);
    if (isApplied && runtime.session.isAlive(fields.lease) && this.leader !== undefined)
      this.#confirmedAt = Math.max(this.#confirmedAt, asked);
    return isApplied;
  }

  async #round(): Promise<void> {
    if (this.#mayAsk && !this.#restoration.isSettled) await this.#restoration.attempt();
    if (this.#mayFollow) await this.#follow();
  }

  async #follow(): Promise<void> {
    const asked = this.#options.clock.monotonic();
    this.#isInDoubt = false;
    const head = await this.follower.read();
    if (head === undefined) return this.election.found();
    await this.follower.catchUp();
    if (this.follower.isBehind) return;
    void this.#confirm(head, asked);
    if (this.#isRemoved) this.#leave();
    else await this.election.consider(head);
  }

  /** A store that is still joining reads configurations without itself, and so does one that is behind. */
  get #isRemoved(): boolean {
    const { log, group, local, nodeId: id } = this.#options;
    const members = local.members();
    if (group.incarnation > 0 || log.identity.isJoining === true || members === NO_MEMBERS)
      return false;
    return !includesMember([...members.voters, ...members.learners], {
      id,
      store: log.identity.storeId,
    });
  }

  /** A removed node could go on reading etcd. It stops, so that it serves nothing and reports its removal. */
  #leave(): void {
    if (this.#state === 'running') this.#state = 'removed';
    this.follower.stop();
    this.#options.local.giveUpWaits();
    this.#options.onChanged();
  }

  #onHead(): void {
    const { head, isBehind } = this.follower;
    this.#options.onChanged();
    // A new leader of `main` is confirmed at once, because the node is not ready before that.
    const isNew = !Number.isFinite(this.age);
    if (head !== undefined && [isBehind, isNew, this.leader === undefined].includes(true))
      this.poke();
  }
}
