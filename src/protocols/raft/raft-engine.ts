/**
 * Agreement by Raft, behind the port of all engines.
 *
 * ```
 *  propose ─ we lead ──▶ core ─▶ committed and applied here ──────────────▶ {index, term}
 *     │                                                                        ▲
 *     └── another leads ─▶ asked over the link ─▶ committed there ─▶ applied here
 * ```
 *
 * A follower forwards what its own clients propose and never what another node forwarded, so nothing
 * circles. When the link to the leader drops, the answer is `unknown` at once: it may have been appended.
 */
import { COMMAND_BYTES_MAX, FRAME_HEADER_BYTES } from '../../log/format/frame.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import type { Members } from '../../log/format/members.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Traffic } from '../../log/format/traffic.ts';
import type {
  Configuration,
  ConfigurationChange,
  Departure,
  MemberEngine,
  EngineRefusal,
  EngineReport,
  EngineRole,
  EngineSink,
  EngineStatus,
  Proposed,
  ReadPoint,
} from '../engine.ts';
import { LogTime } from '../log-time.ts';
import { RaftCore } from './core/core.ts';
import { CoreHost } from './core-host.ts';
import type { Bounds, Input, Role, Timing, Trace } from './core/input.ts';
import type { Message } from './core/messages.ts';
import type { CoreStatus } from './core/status.ts';
import type { Exchange } from './exchange.ts';
import { Forwarding } from './forwarding.ts';
import { frameMaker } from './frames.ts';
import { MembershipChanges } from './membership-changes.ts';
import { answerOf, type QuestionHandler } from '../transport/router.ts';
import { PeerHistory } from './peer-history.ts';
import { LeaderContact, leadershipAge, progressFor } from './leader-contact.ts';
import { lastStamp, restoredFrom } from './restoring.ts';
import { proposedOf, readPointOf, refusing, PendingRequests } from './pending-requests.ts';
import { SnapshotReceiving } from './snapshot-receiving.ts';
import { SnapshotSending } from './snapshot-sending.ts';

export interface RaftOptions {
  readonly log: Log;
  readonly group: GroupId;
  readonly nodeId: string;
  readonly clock: Clock;
  readonly random: () => number;
  readonly timing: Timing;
  readonly bounds: Bounds;
  readonly exchange: Exchange;
  readonly sink: EngineSink;
  /** The index the sink has already, from a snapshot. */
  readonly applied: number;
  readonly appliedAt: Milliseconds;
  /** Sees to it that the store holds a recent snapshot. @returns its index */
  readonly takeSnapshot: () => Promise<number>;
  readonly yieldTurn: () => Promise<void>;
  /** Our digest of all outcomes up to an applied index, as hex. */
  readonly digestAt: (index: number) => Promise<string>;
  /** The digest an outcome page begins with; undefined where it is not known here. */
  readonly digestBefore: (page: number) => Promise<Buffer | undefined>;
  /** Whether this node keeps its whole log, and so fetches what a snapshot jumped over. */
  readonly keepsHistory: boolean;
  readonly opening?: Parameters<typeof frameMaker>[1];
  readonly onTrace: (trace: Trace) => void;
  /** Something went wrong that will be tried again. */
  readonly onError: (error: unknown) => void;
  /** The disk or the sink failed: this node must not go on. */
  readonly onFault: (fault: Error) => void;
}

const ROLES: Readonly<Record<Role, EngineRole>> = {
  follower: 'follower',
  pre_candidate: 'candidate',
  candidate: 'candidate',
  leader: 'leader',
};

export class RaftEngine implements MemberEngine {
  readonly #options: RaftOptions;
  readonly #host: CoreHost;
  readonly #pending: PendingRequests;
  readonly #forwarding: Forwarding;
  /** Members and leadership, changed on purpose. */
  readonly membershipChanges: MembershipChanges;
  readonly #sending: SnapshotSending;
  readonly #receiving: SnapshotReceiving;
  readonly #history: PeerHistory;
  readonly #time: LogTime;
  readonly #contact: LeaderContact;
  readonly #leave: () => void;
  /** What other nodes ask of this group. */
  readonly #topics: Map<string, QuestionHandler>;
  #stopped = false;

  private constructor(options: RaftOptions, core: RaftCore) {
    this.#options = options;
    this.#pending = new PendingRequests(options.applied);
    this.#time = new LogTime(options.clock);
    this.#time.resume(options.appliedAt);
    this.#contact = new LeaderContact({ ...options, termAt: (index) => core.termAt(index) });
    this.#host = new CoreHost({
      ...options,
      core,
      time: this.#time,
      onSettled: (settled) => this.#pending.settle(settled),
      onApplied: (index) => this.#noteApplied(index),
      onSnapshotNeeded: (peer, atLeast) => this.#sending.send(peer, atLeast),
      hasNoSnapshot: (peer) => this.#sending.cannotReach(peer),
      onTrace: (trace) => this.#note(trace),
      onInstalled: () => this.#history.look(),
    });
    this.membershipChanges = new MembershipChanges({
      ...options,
      host: this.#host,
      pending: this.#pending,
      forwarding: () => this.#forwarding,
      members: () => this.members(),
      objectionTo: (leaving, staying) => this.#history.objectionTo(leaving, staying),
    });
    const step = (input: Input): void => this.#host.step(input);
    this.#receiving = new SnapshotReceiving({ ...options, step, host: this.#host });
    this.#sending = new SnapshotSending({ ...options, step, host: this.#host });
    this.#history = new PeerHistory({ ...options, host: this.#host, peers: () => this.#others() });
    this.#forwarding = new Forwarding({
      ...options,
      propose: (frame, traffic) => this.#proposeHere(frame, traffic),
      change: (wanted) => this.membershipChanges.changeFor(wanted),
      transfer: (to) => this.membershipChanges.transferHere(to),
      digestAt: (index) => this.#digestHere(index),
    });
    const parts = [this.#forwarding, this.#history, this.#receiving];
    this.#topics = new Map(parts.flatMap(({ topics }) => Object.entries(topics)));
    this.#leave = this.#join();
  }

  /** From here on other nodes reach this group. @returns a function that ends that */
  #join(): () => void {
    return this.#options.exchange.join(this.#options.group, {
      receive: (message) => this.#receive(message),
      asked: (from, topic, question) => answerOf(this.#topics, topic)(from, question),
      streamed: (from, header, chunks) => this.#receiving.receive(from, header, chunks),
      linkUp: (peer) => this.#met(peer),
      linkDown: (peer) => this.#lost(peer),
    });
  }

  /** Takes part in the group from what the disk holds. */
  static async start(options: RaftOptions): Promise<RaftEngine> {
    const { log, group, nodeId: id, clock, applied } = options;
    const restored = await restoredFrom(log, group, applied);
    const store = log.identity.storeId;
    const core = new RaftCore(
      { ...options, id, store, frames: frameMaker(id, options.opening), restored },
      clock.monotonic(),
    );
    // A log that is not applied yet has been stamped all the same: who leads next goes on from there.
    const appliedAt = Math.max(options.appliedAt, await lastStamp(log, group));
    const engine = new RaftEngine({ ...options, appliedAt }, core);
    engine.#host.step({ kind: 'wake' });
    engine.#history.look();
    return engine;
  }

  propose(frame: Buffer, traffic: Traffic): Promise<Proposed> {
    const refused = this.#refusal(frame);
    if (refused !== undefined) return refusing(refused);
    const { leader } = this.#host;
    if (leader === undefined) return refusing('no-leader');
    return leader === this.#options.nodeId
      ? this.#proposeHere(frame, traffic)
      : this.#proposeThere(leader, frame, traffic);
  }

  read(): Promise<ReadPoint> {
    if (this.#stopped) return refusing('shutting-down');
    const { id, settled } = this.#pending.enter(readPointOf);
    this.#host.step({ kind: 'read', id });
    return settled;
  }

  change(configuration: Configuration): Promise<ConfigurationChange> {
    return this.membershipChanges.change(configuration);
  }

  /** The members a new cluster begins with. Every voter is told the same. */
  found(configuration: Members): Promise<void> {
    return this.#host.found(configuration);
  }

  /** Registers the handler of a topic that other nodes ask of this group. */
  answer(topic: string, handler: QuestionHandler): void {
    this.#topics.set(topic, handler);
  }

  transfer(to: string | undefined, why?: string): Promise<ConfigurationChange> {
    return this.membershipChanges.transfer(to, why);
  }

  status(): EngineStatus {
    const core = this.#host.status();
    const { role, term, leader, commit, last } = core;
    const { voters, learners } = this.members();
    return {
      engine: 'raft',
      role: this.#stopped ? 'stopped' : this.#roleOf(role, learners),
      term,
      leader_id: leader,
      commit_index: commit,
      last_index: last.index,
      voters: voters.map(({ id }) => id),
      learners: learners.map(({ id }) => id),
      age_ms: this.#age(core),
      history: this.#history.status(),
    };
  }

  get leader(): string | undefined {
    return this.#host.leader;
  }

  get isLeader(): boolean {
    return !this.#stopped && this.leader === this.#options.nodeId;
  }

  members(at = Number.POSITIVE_INFINITY): Members {
    return this.#host.membersAt(at);
  }

  /** Whether who takes part is settled: else another leader may still take it back. */
  areMembersCommitted(): boolean {
    const { commit } = this.#host.status();
    return this.#host.members.every(({ index }) => index <= commit);
  }

  /** Everything a person wants to know who asks why. */
  report(): EngineReport {
    const { asked_at, ...contact } = this.#contact.report();
    const { election, peers, ...core } = this.#host.status();
    const last_election = election === undefined ? null : { ...election, at: asked_at };
    const { ticks } = this.#host;
    return { ...core, ...contact, last_election, ticks, peers: peers.map(progressFor(core)) };
  }

  /** How long ago a peer answered this leader; undefined where it does not know. */
  silenceOf(id: string): Milliseconds | undefined {
    return this.#host.status().peers.find((peer) => peer.id === id)?.last_contact;
  }

  digestOf(id: string, index: number): Promise<string | undefined> {
    return this.#forwarding.digestOf(id, index);
  }

  whilePaused(work: () => Promise<void>): Promise<void> {
    return this.#host.whilePaused(work);
  }

  now(): Milliseconds {
    return this.#time.now();
  }

  wallClock(): Milliseconds {
    return this.#time.wall;
  }

  isQuiet(): boolean {
    if (!this.#host.isAtRest || !this.#pending.isEmpty) return false;
    return this.#history.status().state !== 'copying';
  }

  async stop(why: Departure = 'leaving'): Promise<void> {
    if (this.#stopped) return;
    if (this.membershipChanges.mustHandOver(why)) await this.membershipChanges.handOver();
    this.#stopped = true;
    this.#leave();
    this.#sending.stop();
    await this.#history.stop();
    await this.#receiving.stop();
    await this.#host.stop();
    // Callers do not wait for a disk that may not answer.
    this.#pending.end();
    await this.#host.keep(why);
  }

  /** Everybody else who takes part: the leader first, since it is most likely to answer. */
  #others(): readonly string[] {
    const { voters, learners } = this.status();
    const leader = this.membershipChanges.otherLeader;
    const ids = [...(leader === undefined ? [] : [leader]), ...voters, ...learners];
    return [...new Set(ids)].filter((id) => id !== this.#options.nodeId);
  }

  /** Empty where it cannot be told: not applied yet, or compacted. */
  async #digestHere(index: number): Promise<string> {
    return index <= this.#host.applied ? this.#options.digestAt(index).catch(() => '') : '';
  }

  #proposeHere(frame: Buffer, traffic: Traffic): Promise<Proposed> {
    if (!this.#options.log.admits(this.#options.group, traffic, frame.length))
      return refusing('backpressure');
    const { id, settled } = this.#pending.enter(proposedOf);
    this.#host.step({
      kind: 'propose',
      proposals: [{ id, frame, isControl: traffic === 'control' }],
    });
    return settled;
  }

  async #proposeThere(leader: string, frame: Buffer, traffic: Traffic): Promise<Proposed> {
    return this.#applied(await this.#forwarding.forward(leader, frame, traffic));
  }

  #refusal(frame: Buffer): EngineRefusal | undefined {
    if (this.#stopped) return 'shutting-down';
    return frame.length - FRAME_HEADER_BYTES > COMMAND_BYTES_MAX ? 'too-large' : undefined;
  }

  /** What the leader committed is answered when it is applied here too, where its outcome is read. */
  async #applied(proposed: Proposed): Promise<Proposed> {
    if (proposed.kind !== 'committed' || proposed.index <= this.#host.applied) return proposed;
    this.#host.step({ kind: 'told_committed', place: proposed });
    return proposedOf(await this.#pending.whenApplied(proposed.index, proposed.term));
  }

  #roleOf(role: Role, learners: Members['learners']): EngineRole {
    const isLearner = learners.some(({ id }) => id === this.#options.nodeId);
    return isLearner ? 'learner' : ROLES[role];
  }

  #receive(message: Message): void {
    this.#host.step({ kind: 'message', message });
    const isLeaders = message.kind === 'append_entries' && message.from === this.#host.leader;
    if (isLeaders) this.#contact.heard(message.commit, message.term);
  }

  #noteApplied(index: number): void {
    this.#contact.applied(index);
    this.#pending.applied(index);
  }

  #age({ peers, configuration }: CoreStatus): Milliseconds {
    const { leadsWithAll, silence } = this.#contact;
    return leadsWithAll ? leadershipAge(peers, configuration.voters) : silence;
  }

  #met(peer: string): void {
    this.#sending.linkUp(peer);
    this.#host.step({ kind: 'suspect', peer, dead: false });
  }

  #lost(peer: string): void {
    this.#host.step({ kind: 'unreachable', peer });
    // A reset connection: the process is gone, or the way to it. A quorum has to see it too.
    this.#host.step({ kind: 'suspect', peer, dead: true });
  }

  #note(trace: Trace): void {
    this.#options.onTrace(trace);
    if (trace.kind !== 'became') return;
    this.#contact.became(trace, this.#host.status().last.index);
    this.#options.sink.led();
  }
}
