/**
 * The Raft implementation of the `Engine` interface.
 *
 * ```
 *  propose ─ on the leader ──▶ core ─▶ committed and applied locally ────────────▶ {index, term}
 *     │                                                                               ▲
 *     └── on a follower ─▶ forwarded to the leader ─▶ committed there ─▶ applied locally
 * ```
 *
 * A follower forwards only the proposals of its own clients, never a forwarded proposal, so proposals cannot loop. If
 * the link to the leader drops, the result is immediately `unknown`, because the leader may have appended the entry.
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
  StopReason,
  MemberEngine,
  EngineRefusal,
  EngineReport,
  EngineRole,
  EngineSink,
  EngineStatus,
  ProposalResult,
  ReadPoint,
} from '../engine.ts';
import { LogTime } from '../log-time.ts';
import { RaftCore } from './core/core.ts';
import { CoreHost } from './core-host.ts';
import type { Bounds, ElectionOrder, Input, Role, Timing, Trace } from './core/input.ts';
import type { Message } from './core/messages.ts';
import type { CoreStatus } from './core/status.ts';
import type { Exchange } from './exchange.ts';
import { Forwarder } from '../replica/forwarder.ts';
import { createFrameMaker } from './frames.ts';
import { MembershipChanges } from '../replica/membership-changes.ts';
import { handlerOf, type RequestHandler } from '../transport/router.ts';
import { PeerHistory } from '../replica/peer-history.ts';
import { LeaderContact, leadershipAge, createPeerFormatter } from './leader-contact.ts';
import { lastStamp, readRestoredState } from './restore.ts';
import {
  toChangeResult,
  toProposalResult,
  toReadPoint,
  refuseNow,
  PendingRequests,
} from './pending-requests.ts';
import { type ReceivedSnapshot, SnapshotReceiver } from '../replica/snapshot-receiver.ts';
import { SnapshotSender } from '../replica/snapshot-sender.ts';

export interface RaftOptions {
  readonly log: Log;
  readonly group: GroupId;
  readonly nodeId: string;
  readonly clock: Clock;
  readonly random: () => number;
  readonly timing: Timing;
  readonly bounds: Bounds;
  readonly order?: ElectionOrder | undefined;
  readonly exchange: Exchange;
  readonly sink: EngineSink;
  /** The index that the sink has already restored from a snapshot. */
  readonly applied: number;
  readonly appliedAt: Milliseconds;
  /** Ensures that the store has a recent snapshot, and returns the snapshot's index. */
  readonly takeSnapshot: () => Promise<number>;
  readonly yieldTurn: () => Promise<void>;
  /** Returns this node's digest of all outcomes up to an applied index, as hex. */
  readonly digestAt: (index: number) => Promise<string>;
  /** Returns the digest that precedes an outcome page, or undefined if this node does not have it. */
  readonly digestBefore: (page: number) => Promise<Buffer | undefined>;
  /** Whether this node keeps its entire log, and therefore fetches the entries before an installed snapshot. */
  readonly keepsHistory: boolean;
  readonly opening?: Parameters<typeof createFrameMaker>[1];
  readonly rules?: () => number;
  readonly onTrace: (trace: Trace) => void;
  /** Called on an error in an operation that will be retried. */
  readonly onError: (error: unknown) => void;
  /** Called on a fatal error, such as a failure of the disk or the sink. The node must stop. */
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
  readonly #forwarding: Forwarder;
  /** Carries out membership changes and leadership transfers. */
  readonly membershipChanges: MembershipChanges;
  readonly #sending: SnapshotSender;
  readonly #receiving: SnapshotReceiver;
  readonly #history: PeerHistory;
  readonly #time: LogTime;
  readonly #contact: LeaderContact;
  readonly #leave: () => void;
  /** Handlers for requests from other nodes, by topic. */
  readonly #topics: Map<string, RequestHandler>;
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
      onTrace: (trace) => this.#onTrace(trace),
      onInstalled: () => this.#history.fetchMissing(),
    });
    this.membershipChanges = this.#createMembershipChanges();
    const parts = { ...options, host: this.#host };
    this.#receiving = new SnapshotReceiver({ ...parts, onReceived: (got) => this.#install(got) });
    this.#sending = new SnapshotSender({
      ...parts,
      onSent: (result) => this.#host.step({ kind: 'snapshot_sent', ...result }),
    });
    this.#history = new PeerHistory({
      ...parts,
      peers: () => this.#others(),
      silenceOf: (id) => this.silenceOf(id),
    });
    this.#forwarding = new Forwarder({
      ...options,
      propose: (frame, traffic) => this.#proposeHere(frame, traffic),
      change: (wanted) => this.membershipChanges.changeFor(wanted),
      transfer: (to, why) => this.membershipChanges.transferHere(to, why),
      digestAt: (index) => this.#digestHere(index),
    });
    const served = [this.#forwarding, this.#history, this.#receiving];
    this.#topics = new Map(served.flatMap(({ topics }) => Object.entries(topics)));
    this.#leave = this.#join();
  }

  #createMembershipChanges(): MembershipChanges {
    return new MembershipChanges({
      ...this.#options,
      host: this.#host,
      handOverMs: this.#options.timing.election.most,
      commitChange: (wanted) => this.#requestChange((id) => ({ kind: 'change', id, wanted })),
      commitTransfer: (to, why) =>
        this.#requestChange((id) => ({
          kind: 'transfer',
          id,
          to,
          ...(why === undefined ? {} : { why }),
        })),
      forwarding: () => this.#forwarding,
      members: () => this.members(),
      objectionTo: (leaving, staying) => this.#history.objectionTo(leaving, staying),
    });
  }

  #requestChange(input: (id: number) => Input): Promise<ConfigurationChange> {
    const { id, settled } = this.#pending.register(toChangeResult);
    this.#host.step(input(id));
    return settled;
  }

  #install({ from, term, snapshot }: ReceivedSnapshot): void {
    const link = { from: from.nodeId, store: from.storeId, to: this.#options.nodeId, term };
    this.#host.step({ kind: 'message', message: { ...link, kind: 'install_snapshot', snapshot } });
  }

  /**
   * Registers the group with the exchange, so that other nodes can reach it. Returns a function that unregisters it.
   */
  #join(): () => void {
    return this.#options.exchange.join(this.#options.group, {
      receive: (message) => this.#receive(message),
      handleRequest: (from, topic, question) => handlerOf(this.#topics, topic)(from, question),
      handleStream: (from, header, chunks) => this.#receiving.receive(from, header, chunks),
      linkUp: (peer) => this.#onLinkUp(peer),
      linkDown: (peer) => this.#onLinkDown(peer),
    });
  }

  /** Starts the engine from the state on disk. */
  static async start(options: RaftOptions): Promise<RaftEngine> {
    const { log, group, nodeId: id, clock, applied } = options;
    const restored = await readRestoredState(log, group, applied);
    const store = log.identity.storeId;
    const core = new RaftCore(
      {
        ...options,
        id,
        store,
        frames: createFrameMaker(id, options.opening, options.rules),
        restored,
      },
      clock.monotonic(),
    );
    // Unapplied entries have timestamps too, so log time must resume from the last entry on disk.
    const appliedAt = Math.max(options.appliedAt, await lastStamp(log, group));
    const engine = new RaftEngine({ ...options, appliedAt }, core);
    engine.#host.step({ kind: 'wake' });
    engine.#history.fetchMissing();
    return engine;
  }

  propose(frame: Buffer, traffic: Traffic): Promise<ProposalResult> {
    const refused = this.#refusal(frame);
    if (refused !== undefined) return refuseNow(refused);
    const { leader } = this.#host;
    if (leader === undefined) return refuseNow('no-leader');
    return leader === this.#options.nodeId
      ? this.#proposeHere(frame, traffic)
      : this.#proposeThere(leader, frame, traffic);
  }

  read(): Promise<ReadPoint> {
    if (this.#stopped) return refuseNow('shutting-down');
    const { id, settled } = this.#pending.register(toReadPoint);
    this.#host.step({ kind: 'read', id });
    return settled;
  }

  change(configuration: Configuration): Promise<ConfigurationChange> {
    return this.membershipChanges.change(configuration);
  }

  /** Sets the initial members of a new cluster. Every voter must be given the same members. */
  found(configuration: Members): Promise<void> {
    return this.#host.found(configuration);
  }

  /** Registers the handler for requests on a topic from other nodes. */
  answer(topic: string, handler: RequestHandler): void {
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

  /** Reports whether the newest configuration is committed. If it is not, another leader may roll it back. */
  areMembersCommitted(): boolean {
    const { commit } = this.#host.status();
    return this.#host.members.every(({ index }) => index <= commit);
  }

  /**
   * Returns diagnostics: the core's status, the role, the last election, timer health and the progress of each peer.
   */
  report(): EngineReport {
    const { asked_at, ...contact } = this.#contact.report();
    const { election, peers, ...core } = this.#host.status();
    const last_election = election === undefined ? null : { ...election, at: asked_at };
    const { ticks } = this.#host;
    return {
      ...core,
      ...contact,
      last_election,
      ticks,
      peers: peers.map(createPeerFormatter(core)),
    };
  }

  /** Returns the time since a peer last responded to this leader, or undefined if that is unknown. */
  silenceOf(id: string): Milliseconds | undefined {
    return this.#host.status().peers.find((peer) => peer.id === id)?.last_contact;
  }

  /** Returns the status of the core, including the progress of each peer. */
  coreStatus(): CoreStatus {
    return this.#host.status();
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
    if (!this.#host.canUnload || !this.#pending.isEmpty) return false;
    return this.#history.status().state !== 'copying';
  }

  async stop(why: StopReason = 'leaving'): Promise<void> {
    if (this.#stopped) return;
    if (this.membershipChanges.mustHandOver(why)) await this.membershipChanges.handOver();
    this.#stopped = true;
    this.#leave();
    this.#sending.stop();
    await this.#history.stop();
    await this.#receiving.stop();
    await this.#host.stop();
    // Settle pending requests before the final write, because the disk may hang.
    this.#pending.end();
    await this.#host.saveCommitIndex(why);
  }

  /** Returns the ids of the other members. The leader is first, because it is the most likely to respond. */
  #others(): readonly string[] {
    const { voters, learners } = this.status();
    const leader = this.membershipChanges.otherLeader;
    const ids = [...(leader === undefined ? [] : [leader]), ...voters, ...learners];
    return [...new Set(ids)].filter((id) => id !== this.#options.nodeId);
  }

  /** Returns the local digest at `index`, or an empty string if that index is not applied yet or is compacted. */
  async #digestHere(index: number): Promise<string> {
    return index <= this.#host.applied ? this.#options.digestAt(index).catch(() => '') : '';
  }

  #proposeHere(frame: Buffer, traffic: Traffic): Promise<ProposalResult> {
    if (!this.#options.log.admits(this.#options.group, traffic, frame.length))
      return refuseNow('backpressure');
    const { id, settled } = this.#pending.register(toProposalResult);
    this.#host.step({
      kind: 'propose',
      proposals: [{ id, frame, isControl: traffic === 'control' }],
    });
    return settled;
  }

  async #proposeThere(leader: string, frame: Buffer, traffic: Traffic): Promise<ProposalResult> {
    return this.#waitUntilApplied(await this.#forwarding.forward(leader, frame, traffic));
  }

  #refusal(frame: Buffer): EngineRefusal | undefined {
    if (this.#stopped) return 'shutting-down';
    return frame.length - FRAME_HEADER_BYTES > COMMAND_BYTES_MAX ? 'too-large' : undefined;
  }

  /**
   * Waits until a forwarded proposal that committed is also applied locally, because its outcome is read from this
   * node.
   */
  async #waitUntilApplied(proposed: ProposalResult): Promise<ProposalResult> {
    if (proposed.kind !== 'committed' || proposed.index <= this.#host.applied) return proposed;
    this.#host.step({ kind: 'told_committed', place: proposed });
    return toProposalResult(await this.#pending.whenApplied(proposed.index, proposed.term));
  }

  #roleOf(role: Role, learners: Members['learners']): EngineRole {
    const isLearner = learners.some(({ id }) => id === this.#options.nodeId);
    return isLearner ? 'learner' : ROLES[role];
  }

  #receive(message: Message): void {
    this.#host.step({ kind: 'message', message });
    const isLeaders = message.kind === 'append_entries' && message.from === this.#host.leader;
    if (isLeaders) this.#contact.recordMessage(message.commit, message.term);
  }

  #noteApplied(index: number): void {
    this.#contact.recordApplied(index);
    this.#pending.applied(index);
  }

  #age({ peers, configuration }: CoreStatus): Milliseconds {
    const { isCaughtUpLeader: leadsWithAll, silence } = this.#contact;
    return leadsWithAll ? leadershipAge(peers, configuration.voters) : silence;
  }

  #onLinkUp(peer: string): void {
    this.#sending.linkUp(peer);
    this.#host.step({ kind: 'suspect', peer, dead: false });
  }

  #onLinkDown(peer: string): void {
    this.#host.step({ kind: 'unreachable', peer });
    // A reset connection means that the peer or the route to it failed. The leader changes only if a quorum agrees.
    this.#host.step({ kind: 'suspect', peer, dead: true });
  }

  #onTrace(trace: Trace): void {
    this.#options.onTrace(trace);
    if (trace.kind !== 'became') return;
    this.#contact.recordRole(trace, this.#host.status().last.index);
    this.#options.sink.leaderChanged();
  }
}
