/**
 * A whole node on a simulated machine: log, engines, machines, groups, joining: the parts `node.ts` of the
 * source puts together, above a simulated disk, network and clock. What is left out is what faces people:
 * HTTP, the command line, the configuration.
 */
import type { ConsensusConfig } from '../../../../src/config/consensus.ts';
import { Log } from '../../../../src/log/log.ts';
import type { GroupId } from '../../../../src/log/format/group.ts';
import type { Retention } from '../../../../src/log/snapshots/retention.ts';
import type { Projection } from '../../../../src/projections/state-machine/projection.ts';
import { GROUP_PROJECTIONS } from '../../../../src/projections/registry.ts';
import { Group } from '../../../../src/protocols/group/group.ts';
import { NodeMemory } from '../../../../src/protocols/group/node-memory.ts';
import type { EngineSink, MemberEngine, StartEngine } from '../../../../src/protocols/engine.ts';
import { EtcdEngine } from '../../../../src/protocols/etcd/etcd-engine.ts';
import { EtcdRuntime } from '../../../../src/protocols/etcd/runtime.ts';
import { Groups, type HostingTimes } from '../../../../src/protocols/hosting/groups.ts';
import { Loop } from '../../../../src/base/loop.ts';
import type { Bounds, Timing, Trace } from '../../../../src/protocols/raft/core/input.ts';
import { Exchange } from '../../../../src/protocols/raft/exchange.ts';
import {
  type GroupEngine,
  startFoundedEngine,
} from '../../../../src/protocols/replica/founded-engine.ts';
import { requestRejoin } from '../../../../src/protocols/membership/rejoin.ts';
import { ClusterJoiner } from '../../../../src/protocols/membership/cluster-joiner.ts';
import { LeaderPreference } from '../../../../src/protocols/raft/leader-preference.ts';
import { PeerClocks } from '../../../../src/protocols/membership/peer-clocks.ts';
import { RaftEngine, type RaftOptions } from '../../../../src/protocols/raft/raft-engine.ts';
import { readHardState } from '../../../../src/protocols/replica/stored-state.ts';
import { RemovalCheck } from '../../../../src/protocols/membership/removal-check.ts';
import type { Store } from '../../../../src/log/store/store.ts';
import type { Chance } from '../raft-core/chance.ts';
import type { SimulatedDisk } from './disk.ts';
import { ETCD_SETTINGS, type SimulatedEtcd } from './etcd.ts';
import type { EventLoop } from './event-loop.ts';
import { Life, type Oscillator } from './life.ts';
import type { NetworkParts, SimulatedNetworks } from './network.ts';
import { SIMULATED_PROJECTIONS } from './stumbling.ts';

export const MAIN: GroupId = { id: 'main', incarnation: 0 };
const NO_SCAN = { torn: [], flaws: [], unread: 0 };
/** Some sealed logs are deleted within a run, and some outlast it. */
export const SEALED_RETENTION_MS = 20_000;
const TIMES: HostingTimes = { round: 200, rest: 2_000, sealTimeout: 3_000, led: 2_000 };

/** What a test may put in the place of parts: how laws are shown to notice. */
export interface Seams {
  /** Replaces the network of the world. */
  readonly networks?: (parts: NetworkParts) => SimulatedNetworks;
  /** Replaces the source of the election timeouts. */
  readonly random?: () => number;
  /** In front of the disk. */
  readonly store?: (store: Store, disk: SimulatedDisk, life: Life) => Store;
  readonly projections?: (
    node: SimulatedNode,
    projections: readonly Projection[],
  ) => readonly Projection[];
  /** The memory limit of each group, in bytes. Default: none. */
  readonly memoryLimit?: number;
  /** What an engine is told of its bounds. */
  readonly bounds?: (bounds: Bounds) => Bounds;
  /** What a node does when it is asked to stop. */
  readonly stop?: (node: SimulatedNode, stop: () => Promise<void>) => Promise<void>;
  /** In front of the engine: what it hands over goes through here. */
  readonly sink?: (node: SimulatedNode, sink: EngineSink) => EngineSink;
  /** Starts further parts of a node that has opened. */
  readonly started?: (node: SimulatedNode, exchange: Exchange) => void;
}

/** What a world wants to hear of its nodes. */
export interface Watcher {
  opened(node: SimulatedNode, group: Group): void;
  traced(node: SimulatedNode, group: GroupId, trace: Trace): void;
  /** After the machine of the group took them. */
  applied(node: SimulatedNode, group: Group, frames: readonly Buffer[]): void;
  /** It has heard that it takes part no more, since the entry of this index. */
  removed(node: SimulatedNode, index: number): void;
  /** The process ends by itself. */
  failed(node: SimulatedNode, fault: Error): void;
  /** Something went wrong that the node survived. */
  complained(node: SimulatedNode, where: string, error: unknown): void;
}

export interface NodeParts {
  readonly id: string;
  readonly disk: SimulatedDisk;
  readonly oscillator: Oscillator;
  readonly loop: EventLoop;
  readonly networks: SimulatedNetworks;
  /** Undefined if the node runs Raft. */
  readonly etcd?: SimulatedEtcd | undefined;
  readonly chance: Chance;
  readonly voters: readonly string[];
  readonly timing: Timing;
  readonly bounds: Bounds;
  /** Returns the settings of one life. */
  readonly consensus: (life: number) => Omit<ConsensusConfig, 'isChosen'>;
  readonly retention: Retention;
  readonly seams: Seams;
  readonly watcher: Watcher;
}

/** What a node that serves is made of. */
export interface Running {
  readonly log: Log;
  readonly main: Group;
  readonly engine: MemberEngine;
  readonly runtime: EtcdRuntime | undefined;
  readonly groups: Groups;
  readonly joining: ClusterJoiner;
  readonly clocks: PeerClocks;
  /** Whether it still takes part. */
  readonly standing: RemovalCheck;
  readonly asking: Loop;
  readonly preference: LeaderPreference;
}

/** What every engine of a node is given. */
interface Seat {
  readonly log: Log;
  readonly life: Life;
  readonly exchange: Exchange;
  readonly clocks: PeerClocks;
  readonly runtime: EtcdRuntime | undefined;
}

export class SimulatedNode {
  readonly parts: NodeParts;
  life: Life;
  /** Undefined while it is down, or still opening. */
  running: Running | undefined;
  /** So many lives it had. */
  lives = 0;
  /** The store it has, once it has opened it. */
  storeId = '';
  isStopping = false;
  /** The voters of a new cluster, as it is told at its start. */
  voters: readonly string[];
  /** Replaces the plan's settings from the next start on. */
  consensus: Partial<ConsensusConfig> = {};
  /** Whether it starts with `--restored`. */
  isRestored = false;

  constructor(parts: NodeParts) {
    this.parts = parts;
    this.voters = parts.voters;
    this.life = new Life(parts.loop, parts.oscillator);
    this.life.end();
  }

  get id(): string {
    return this.parts.id;
  }

  get isUp(): boolean {
    return !this.life.isOver;
  }

  /** Serves, and nothing keeps it from answering. */
  get serving(): Running | undefined {
    return this.life.isRunning && !this.isStopping ? this.running : undefined;
  }

  start(): void {
    const { loop, oscillator, watcher } = this.parts;
    this.lives += 1;
    this.isStopping = false;
    const life = new Life(loop, oscillator);
    this.life = life;
    void this.#open(life).catch((fault: unknown) => {
      if (!life.isOver) watcher.failed(this, fault as Error);
    });
  }

  /** The process is gone from one moment to the next; the machine goes on. */
  kill(): void {
    this.life.end();
    this.running = undefined;
    this.parts.networks.leave(this.life);
    this.parts.disk.killed();
  }

  powerCut(): void {
    this.kill();
    this.parts.disk.powerCut();
  }

  /** Stops as it does when it is asked to. Nothing may be left of it afterwards. */
  async stop(): Promise<void> {
    const stop = (): Promise<void> => this.#stop();
    await (this.parts.seams.stop?.(this, stop) ?? stop());
  }

  async #stop(): Promise<void> {
    const { running } = this;
    if (running === undefined) return;
    this.isStopping = true;
    const { groups, main, log, joining, clocks, asking, runtime } = running;
    await groups.stop();
    await main.stop();
    await joining.stop();
    await clocks.stop();
    await asking.stop();
    await runtime?.stop();
    this.parts.networks.leave(this.life);
    await log.close();
    this.running = undefined;
  }

  async #open(life: Life): Promise<void> {
    const { id, disk, networks, chance, seams, watcher } = this.parts;
    const store = disk.store(life);
    const log = await Log.open({
      directory: `/${id}`,
      nodeId: id,
      clusterId: undefined,
      isNewCluster: false,
      drawId: () => drawnId(chance),
      clock: life.clock,
      store: () => Promise.resolve(seams.store?.(store, disk, life) ?? store),
      scan: () => Promise.resolve(NO_SCAN),
      files: disk.files(life),
      diskGauge: () => Promise.resolve(disk.share),
      turn: life.yieldTurn,
      onPoison: (fault) => watcher.failed(this, fault),
    });
    this.storeId = log.identity.storeId;
    const exchange = new Exchange({
      nodeId: id,
      clock: life.clock,
      yieldTurn: life.yieldTurn,
      onNoise: (from, error) => watcher.complained(this, `noise of ${from}`, error),
    });
    const identity = { nodeId: id, storeId: this.storeId, clusterId: undefined };
    exchange.use(networks.join(identity, life, exchange));
    let engine: MemberEngine | undefined;
    const isOther = (other: string): boolean => other !== id;
    const clocks = new PeerClocks({
      clock: life.clock,
      exchange,
      peers: () => (engine?.members().voters ?? []).map((voter) => voter.id).filter(isOther),
    });
    const preference = new LeaderPreference({
      ...this.parts.consensus(this.lives),
      ...this.consensus,
      nodeId: id,
      clock: clocks,
      exchange,
      engine: () => engine as RaftEngine,
      tables: () => main.machine.tables,
      isDiskFull: () => log.usage().disk_level === 'reject',
      onHandOver: () => undefined,
    });
    const runtime = this.#runtime(log, life, exchange);
    const seat = { log, life, exchange, clocks, runtime };
    const main: Group = await this.#group(log, life, MAIN, SIMULATED_PROJECTIONS, async (start) => {
      engine = await this.#engine(seat, start, { order: preference.order });
      return engine;
    });
    if (engine === undefined) throw new Error('the group has no engine');
    const joining = this.#joining(log, life, engine, exchange);
    const standing = this.#standing(log, engine, exchange);
    const asking = new Loop({
      name: 'standing',
      clock: life.clock,
      interval: 1_000,
      run: async () => void (await Promise.all([standing.check(), preference.check()])),
    });
    const groups = new Groups({
      nodeId: id,
      main,
      log,
      clock: life.clock,
      times: TIMES,
      questions: exchange,
      sealedRetention: SEALED_RETENTION_MS,
      yieldTurn: life.yieldTurn,
      exchange,
      open: (group, row) =>
        this.#group(log, life, group, GROUP_PROJECTIONS[row.kind], (start) =>
          startFoundedEngine(
            { log, nodeId: id, voters: row.members, membersOfMain: () => main.members() },
            () => this.#engine(seat, start, { timing: { ...this.parts.timing, quiesce_after: 8 } }),
          ),
        ),
      askToReturn: (group, others) => {
        const self = { id, store: log.identity.storeId, addresses: [id] };
        return requestRejoin({ exchange, self, group, others });
      },
      onError: (group, error) => watcher.complained(this, `group ${group}`, error),
    });
    this.running = {
      log,
      main,
      engine,
      runtime,
      groups,
      joining,
      clocks,
      standing,
      asking,
      preference,
    };
    runtime?.start();
    joining.start();
    clocks.start();
    asking.start();
    groups.start();
    seams.started?.(this, exchange);
  }

  #joining(log: Log, life: Life, engine: MemberEngine, exchange: Exchange): ClusterJoiner {
    const { voters } = this;
    const { id } = this.parts;
    return new ClusterJoiner({
      self: { id, store: log.identity.storeId, addresses: [id] },
      voters: voters.map((voter) => ({ id: voter, addresses: [voter] })),
      join: voters.includes(id) ? [] : voters,
      listenFor: 0,
      connected: () => [],
      mustJoin: () => Promise.resolve(),
      engine,
      exchange,
      clock: life.clock,
      clusterId: () => log.identity.clusterId,
      belong: (clusterId) => log.joinCluster(clusterId),
      isJoining: () => log.identity.isJoining === true,
      isTaken: () => log.identity.isTaken === true,
      taken: () => log.markAccepted(),
      arrived: () => log.markJoined(),
      onProgress: () => undefined,
    });
  }

  #standing(log: Log, engine: MemberEngine, exchange: Exchange): RemovalCheck {
    return new RemovalCheck({
      contacts: this.voters.filter((id) => id !== this.id).map((nodeId) => ({ nodeId })),
      self: { id: this.id, store: log.identity.storeId },
      exchange,
      members: () => readHardState(log, MAIN).members,
      commit: () => engine.status().commit_index,
      silence: () => engine.status().age_ms,
      isJoining: () => log.identity.isJoining === true,
      onRemoved: ({ index }) => this.parts.watcher.removed(this, index),
    });
  }

  async #group(
    log: Log,
    life: Life,
    id: GroupId,
    projections: readonly Projection[],
    startEngine: StartEngine,
  ): Promise<Group> {
    const { seams, watcher, retention } = this.parts;
    const group = await Group.open({
      id,
      log,
      clock: life.clock,
      projections: seams.projections?.(this, projections) ?? projections,
      startEngine: (start) => {
        const sink = this.#watched(start.sink as Group);
        return startEngine({ ...start, sink: seams.sink?.(this, sink) ?? sink });
      },
      memory: new NodeMemory(seams.memoryLimit),
      snapshotInterval: 3_000,
      retention,
      historyBytes: 0,
      yieldTurn: life.yieldTurn,
      onFault: (fault) => watcher.failed(this, fault),
      onLoopError: (loop, error) => watcher.complained(this, loop, error),
    });
    watcher.opened(this, group);
    return group;
  }

  /** The group, which is the sink of its engine; the world sees what it was given. */
  #watched(group: Group): EngineSink {
    return {
      committed: (frames) => {
        group.committed(frames);
        this.parts.watcher.applied(this, group, frames);
      },
      install: (index) => group.install(index),
      leaderChanged: () => group.leaderChanged(),
    };
  }

  #runtime(log: Log, life: Life, exchange: Exchange): EtcdRuntime | undefined {
    const { etcd, watcher } = this.parts;
    if (etcd === undefined) return undefined;
    return new EtcdRuntime({
      ...ETCD_SETTINGS,
      store: etcd.connect(this.id, life),
      isRestored: this.isRestored,
      log,
      clock: life.clock,
      exchange,
      main: () => this.running?.main,
      onSpace: () => undefined,
      onEvicted: (leader) => watcher.complained(this, 'eviction', leader),
      onError: (error) => watcher.complained(this, 'etcd', error),
    });
  }

  #engine(
    seat: Seat,
    start: Parameters<StartEngine>[0],
    ofRaft: Partial<RaftOptions>,
  ): Promise<GroupEngine> {
    const { runtime, life } = seat;
    const options = this.#raft(seat, start);
    if (runtime === undefined) return RaftEngine.start({ ...options, ...ofRaft });
    return EtcdEngine.start({
      ...options,
      ...start,
      runtime,
      nextTurn: life.yieldTurn,
      onMembers: () => undefined,
      onRole: ({ role, term, why }) =>
        options.onTrace({
          kind: 'became',
          role: role === 'leader' ? role : 'follower',
          term,
          why,
        }),
    });
  }

  #raft({ log, life, exchange, clocks }: Seat, start: Parameters<StartEngine>[0]): RaftOptions {
    const { id, chance, timing, bounds, seams, watcher } = this.parts;
    return {
      ...start,
      yieldTurn: life.yieldTurn,
      log,
      nodeId: id,
      clock: clocks,
      random: seams.random ?? chance.unit,
      timing,
      bounds: seams.bounds?.(bounds) ?? bounds,
      exchange,
      onTrace: (trace) => watcher.traced(this, start.group, trace),
      onError: (error) => watcher.complained(this, 'raft', error),
      onFault: (fault) => watcher.failed(this, fault),
    };
  }
}

/** Written like a UUID. */
function drawnId(chance: Chance): string {
  const digits = (count: number): string =>
    Array.from({ length: count }, () => chance.below(16).toString(16)).join('');
  return [8, 4, 4, 4, 12].map(digits).join('-');
}
