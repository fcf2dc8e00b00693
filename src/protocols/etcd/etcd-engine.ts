/**
 * The etcd implementation of the `Engine` interface. etcd orders the entries and holds the newest. Every node keeps the
 * whole log and its snapshots on its own disk.
 *
 * ```
 *  propose ─ on the leader ─▶ transaction: compare the head, put a block and the head ─▶ applied ─▶ {index, term}
 *     └───── on a follower ─▶ forwarded to the leader ─▶ the block arrives through the watch ─────────────▲
 *
 *  read ────────────────────▶ linearizable read of the head ─▶ applied up to its index
 * ```
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import { COMMAND_BYTES_MAX, FRAME_HEADER_BYTES } from '../../log/format/frame.ts';
import { type Members, membersById } from '../../log/format/members.ts';
import type { Traffic } from '../../log/format/traffic.ts';
import type { Log } from '../../log/log.ts';
import type {
  Configuration,
  ConfigurationChange,
  EngineRefusal,
  EngineReport,
  EngineRole,
  EngineStatus,
  ProposalResult,
  ReadPoint,
  StartEngine,
  StopReason,
} from '../engine.ts';
import { LogTime } from '../log-time.ts';
import { Forwarder } from '../replica/forwarder.ts';
import type { GroupEngine } from '../replica/founded-engine.ts';
import { MembershipChanges } from '../replica/membership-changes.ts';
import { PeerHistory } from '../replica/peer-history.ts';
import { SnapshotReceiver } from '../replica/snapshot-receiver.ts';
import { SnapshotSender } from '../replica/snapshot-sender.ts';
import { handlerOf, type RequestHandler, type Router } from '../transport/router.ts';
import { Appender } from './appender.ts';
import { type HeadFields, nameOf, type Tail } from './layout.ts';
import { Leadership } from './leadership.ts';
import { LocalLog, replay } from './local-log.ts';
import { PeerEntries } from './peer-entries.ts';
import { Replica } from './replica.ts';
import type { EtcdRuntime } from './runtime.ts';

/** How long the stopping leader of `main` waits for a successor. */
const HAND_OVER_MS: Milliseconds = 1_000;
/** The groups of one leader lose their link together, and share one check of it. */
const SAME_LOSS_MS: Milliseconds = 20;

export interface RoleChange {
  readonly role: EngineRole;
  readonly term: number;
  readonly leader: string | undefined;
  readonly why: string;
}

const NO_ROLE: RoleChange = { role: 'follower', term: 0, leader: undefined, why: '' };

export type EtcdEngineOptions = Parameters<StartEngine>[0] & {
  readonly runtime: EtcdRuntime;
  readonly log: Log;
  readonly nodeId: string;
  readonly clock: Clock;
  readonly exchange: Router;
  /** Yields to the event loop. `yieldTurn` does more, and serves only the replay at the start. */
  readonly nextTurn: () => Promise<void>;
  readonly onMembers: (members: Members) => void;
  /** Called when the leader or the term has changed. */
  readonly onRole: (change: RoleChange) => void;
  /** Called on an error in an operation that will be retried. */
  readonly onError: (error: unknown) => void;
  /** Called on a fatal error. The node must stop. */
  readonly onFault: (fault: Error) => void;
};

export class EtcdEngine implements GroupEngine {
  readonly membershipChanges: MembershipChanges;
  readonly #options: EtcdEngineOptions;
  readonly #time: LogTime;
  readonly #local: LocalLog;
  readonly #replica: Replica;
  readonly #appender: Appender;
  readonly #leadership: Leadership;
  readonly #forwarder: Forwarder;
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;
  readonly #history: PeerHistory;
  /** Handlers for requests from other nodes, by topic. */
  readonly #topics: Map<string, RequestHandler>;
  readonly #registrations: readonly (() => void)[];
  #role: RoleChange & { readonly since: Milliseconds };
  #stopping: Promise<void> | undefined;
  #stopped = false;

  private constructor(options: EtcdEngineOptions, time: LogTime, tail: Tail) {
    this.#options = options;
    this.#time = time;
    this.#role = { ...NO_ROLE, since: options.clock.now() };
    const onInstalled = (): void => this.#onInstalled();
    const local = new LocalLog({ ...options, time, tail, onInstalled });
    this.#local = local;
    const host = {
      status: () => ({ term: this.#term, floor: this.#floor, commit: local.tail.index }),
    };
    this.#sender = new SnapshotSender({ ...options, host, onSent: () => undefined });
    this.#receiver = new SnapshotReceiver({
      ...options,
      host,
      onReceived: ({ snapshot }) => local.install(snapshot),
    });
    const entries = new PeerEntries({
      ...options,
      sender: this.#sender,
      peers: () => this.#sources(),
    });
    this.#replica = new Replica({
      ...options,
      time,
      local,
      entries,
      onChanged: () => this.#noteRole(),
    });
    this.#appender = this.#createAppender();
    this.#leadership = this.#createLeadership();
    this.#history = this.#createHistory();
    this.membershipChanges = this.#createMembershipChanges();
    this.#forwarder = this.#createForwarder();
    const served = [
      this.#forwarder,
      this.#history,
      this.#receiver,
      entries,
      this.#replica.progress,
    ];
    this.#topics = new Map(served.flatMap(({ topics }) => Object.entries(topics)));
    this.#registrations = [this.#join(), this.#listen()];
  }

  /** Replays the log on disk, and starts to follow etcd. */
  static async start(options: EtcdEngineOptions): Promise<EtcdEngine> {
    const time = new LogTime(options.clock);
    time.resume(options.appliedAt);
    const tail = await replay({ ...options, time });
    const engine = new EtcdEngine({ ...options, yieldTurn: options.nextTurn }, time, tail);
    engine.#replica.poke();
    engine.#history.fetchMissing();
    return engine;
  }

  propose(frame: Buffer, traffic: Traffic): Promise<ProposalResult> {
    if (frame.length - FRAME_HEADER_BYTES > COMMAND_BYTES_MAX) return refuse('too-large');
    const leader = this.membershipChanges.otherLeader;
    return leader === undefined
      ? this.#proposeHere(frame, traffic)
      : this.#proposeThere(leader, frame, traffic);
  }

  read(): Promise<ReadPoint> {
    return this.#stopped ? refuse('shutting-down') : this.#replica.read();
  }

  change(configuration: Configuration): Promise<ConfigurationChange> {
    return this.membershipChanges.change(configuration);
  }

  transfer(to: string | undefined, why?: string): Promise<ConfigurationChange> {
    return this.membershipChanges.transfer(to, why);
  }

  async found(members: Members): Promise<void> {
    await this.#local.found(members);
    this.#replica.poke();
  }

  answer(topic: string, handler: RequestHandler): void {
    this.#topics.set(topic, handler);
  }

  digestOf(id: string, index: number): Promise<string | undefined> {
    return this.#forwarder.digestOf(id, index);
  }

  whilePaused(work: () => Promise<void>): Promise<void> {
    return this.#local.whilePaused(work);
  }

  status(): EngineStatus {
    const { voters, learners } = this.members();
    const { committed } = this.#replica.follower;
    return {
      engine: 'etcd',
      role: this.#currentRole,
      term: this.#term,
      leader_id: this.leader,
      commit_index: committed,
      last_index: this.#local.tail.index,
      voters: voters.map(({ id }) => id),
      learners: learners.map(({ id }) => id),
      age_ms: this.#replica.age,
      history: this.#history.status(),
    };
  }

  report(): EngineReport {
    const { election, progress } = this.#replica;
    return {
      role_since: this.#role.since,
      role_why: this.#role.why,
      last_election: election.last,
      peers: this.isLeader ? progress.report() : [],
      disk: this.#options.log.usage().disk_is_silent ? 'stalled' : 'working',
      persisted: this.#local.durable,
      transfer: this.#appender.resignation?.successor,
    };
  }

  /** The head in etcd, as far as this node knows it. */
  get head(): HeadFields | undefined {
    return this.#replica.follower.head?.fields;
  }

  get leader(): string | undefined {
    return this.#replica.leader;
  }

  get isLeader(): boolean {
    return this.#replica.led !== undefined;
  }

  get storedIndex(): number {
    return this.head?.trimmed ?? 0;
  }

  members(at?: number): Members {
    return this.#local.members(at);
  }

  /** The local log holds only committed entries. */
  areMembersCommitted(): boolean {
    return true;
  }

  silenceOf(id: string): Milliseconds | undefined {
    return this.isLeader ? this.#replica.progress.silenceOf(id) : undefined;
  }

  now(): Milliseconds {
    return this.#time.now();
  }

  wallClock(): Milliseconds {
    return this.#time.wall;
  }

  isQuiet(): boolean {
    const isIdle = this.#appender.isIdle && this.#leadership.isQuiet;
    return isIdle && this.#replica.isSettled && this.#history.status().state !== 'copying';
  }

  stop(why: StopReason = 'leaving'): Promise<void> {
    return (this.#stopping ??= this.#stop(why));
  }

  /** Other groups are handed over all at once, when the node gives up its lease. */
  async #stop(why: StopReason): Promise<void> {
    this.#replica.election.stop();
    if (this.#options.group.incarnation === 0 && this.membershipChanges.mustHandOver(why))
      await this.membershipChanges.handOver();
    this.#stopped = true;
    this.#registrations.forEach((leave) => leave());
    for (const part of [this.#replica, this.#leadership, this.#appender, this.#sender]) part.stop();
    await Promise.all([this.#history.stop(), this.#receiver.stop(), this.#local.stop()]);
  }

  #createHistory(): PeerHistory {
    return new PeerHistory({
      ...this.#options,
      host: this.#local,
      peers: () => this.#others(),
      silenceOf: (id) => this.silenceOf(id),
    });
  }

  #createAppender(): Appender {
    const replica = this.#replica;
    return new Appender({
      ...this.#options,
      writer: replica.writer,
      local: this.#local,
      led: () => replica.led,
      onDoubt: () => replica.doubt(),
      onFault: (fault) => replica.fail(fault),
    });
  }

  #createLeadership(): Leadership {
    const replica = this.#replica;
    return new Leadership({
      ...this.#options,
      local: this.#local,
      appender: this.#appender,
      progress: replica.progress,
      led: () => replica.led,
      leader: () => replica.leader,
      isVoter: () => replica.election.isVoter,
      propose: (frame) => this.#proposeHere(frame, 'control'),
    });
  }

  #createMembershipChanges(): MembershipChanges {
    const [replica, local] = [this.#replica, this.#local];
    return new MembershipChanges({
      ...this.#options,
      host: {
        get leader() {
          return replica.leader;
        },
        get members() {
          return local.configurations;
        },
      },
      handOverMs: HAND_OVER_MS,
      commitChange: (wanted) => this.#leadership.change(wanted),
      commitTransfer: (to, why) => this.#leadership.transfer(to, why),
      forwarding: () => this.#forwarder,
      members: () => this.members(),
      objectionTo: (leaving, staying) => this.#history.objectionTo(leaving, staying),
    });
  }

  #createForwarder(): Forwarder {
    const { digestAt } = this.#options;
    return new Forwarder({
      ...this.#options,
      propose: (frame, traffic) => this.#proposeHere(frame, traffic),
      change: (wanted) => this.membershipChanges.changeFor(wanted),
      transfer: (to, why) => this.membershipChanges.transferHere(to, why),
      digestAt: async (index) =>
        index <= this.#local.applied ? digestAt(index).catch(() => '') : '',
    });
  }

  #join(): () => void {
    return this.#options.exchange.join(this.#options.group, {
      receive: () => undefined,
      handleRequest: (from, topic, question) => handlerOf(this.#topics, topic)(from, question),
      handleStream: (from, header, chunks) => this.#receiver.receive(from, header, chunks),
      linkUp: (peer) => this.#sender.linkUp(peer),
      linkDown: (peer) => {
        if (peer === this.leader) this.#checkLeader(SAME_LOSS_MS);
      },
    });
  }

  #listen(): () => void {
    const replica = this.#replica;
    const { follower } = replica;
    return this.#options.runtime.listen(nameOf(this.#options.group), {
      tick: () => this.#tick(),
      leasesChanged: () => {
        this.#noteRole();
        if (this.leader === undefined || !Number.isFinite(replica.age)) replica.poke();
      },
      watchStarted: () => replica.doubt(),
      blockWritten: (last, value) => this.#guarded(() => follower.blockWritten(last, value)),
      headWritten: (value) => this.#guarded(() => follower.headWritten(value)),
    });
  }

  #guarded(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#replica.fail(error);
    }
  }

  #tick(): void {
    const head = this.#replica.led;
    this.#noteRole();
    this.#replica.tick();
    if (head === undefined) this.#checkLeader();
    else void this.#leadership.tick(head);
  }

  #checkLeader(pause?: Milliseconds): void {
    const head = this.#replica.headWithLeader;
    if (head !== undefined) this.#options.runtime.eviction.check(head.fields, pause);
  }

  #proposeHere(frame: Buffer, traffic: Traffic): Promise<ProposalResult> {
    const head = this.#replica.led;
    if (head === undefined || this.#appender.resignation !== undefined)
      return refuse(this.#stopped ? 'shutting-down' : 'no-leader');
    return this.#appendIfAdmitted(head.fields, frame, traffic);
  }

  #appendIfAdmitted(head: HeadFields, frame: Buffer, traffic: Traffic): Promise<ProposalResult> {
    const { runtime, log, group } = this.#options;
    const isAdmitted =
      runtime.space.admits(traffic) &&
      this.#appender.admits(head, traffic, frame.length) &&
      log.admits(group, traffic, frame.length);
    return isAdmitted ? this.#appender.propose(frame) : refuse('backpressure');
  }

  /** Waits until the entry is also applied here, because its outcome is read from this node. */
  async #proposeThere(leader: string, frame: Buffer, traffic: Traffic): Promise<ProposalResult> {
    const result = await this.#forwarder.forward(leader, frame, traffic);
    if (result.kind !== 'committed') return result;
    return (await this.#local.whenApplied(result.index)) ? result : { kind: 'unknown' };
  }

  get #term(): number {
    return Math.max(this.head?.term ?? 0, this.#local.tail.term);
  }

  /** The end of an installed snapshot counts as soon as it is taken, before the log on disk has moved. */
  get #floor(): Omit<Tail, 'hash'> {
    const { log, group } = this.#options;
    return this.#local.isInstalling ? this.#local.tail : log.floor(group);
  }

  get #currentRole(): EngineRole {
    if (this.#stopped) return 'stopped';
    if (this.isLeader) return 'leader';
    return this.members().learners.some(({ id }) => id === this.#options.nodeId)
      ? 'learner'
      : 'follower';
  }

  #noteRole(): void {
    const { clock, sink, onRole } = this.#options;
    const [leader, term] = [this.leader, this.#term];
    if (this.#stopped || (leader === this.#role.leader && term === this.#role.term)) return;
    const change = { role: this.#currentRole, term, leader, why: this.#why(leader) };
    this.#role = { ...change, since: clock.now() };
    this.#replica.progress.reset();
    onRole(change);
    sink.leaderChanged();
  }

  #why(leader: string | undefined): string {
    if (leader === undefined)
      return this.#options.runtime.session.lease === undefined
        ? 'it has no lease in etcd'
        : 'no leader has a lease';
    return this.isLeader ? 'it holds the head in etcd' : `${leader} holds the head in etcd`;
  }

  #onInstalled(): void {
    this.#history.fetchMissing();
    this.#replica.poke();
  }

  /** Returns the ids of the other members. The leader is first, because it is the most likely to respond. */
  #others(): readonly string[] {
    const ids = [this.leader, ...membersById(this.members()).keys()];
    return [...new Set(ids)].filter(
      (id): id is string => id !== undefined && id !== this.#options.nodeId,
    );
  }

  /** Returns the nodes that may have entries. A node that is behind does not know the present members. */
  #sources(): readonly string[] {
    const { runtime, nodeId } = this.#options;
    const alive = runtime.session.alive.map(({ node }) => node).filter((id) => id !== nodeId);
    return [...new Set([...this.#others(), ...alive])];
  }
}

function refuse(
  code: EngineRefusal,
): Promise<{ readonly kind: 'refused'; readonly code: EngineRefusal }> {
  return Promise.resolve({ kind: 'refused', code });
}
