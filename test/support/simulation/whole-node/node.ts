/**
 * A node with the real log, engines, state machines and groups, on a simulated disk, network and clock. It has no HTTP
 * server, command line or configuration loader.
 */
import type { ConsensusConfig } from '../../../../src/config/consensus.ts';
import { Log } from '../../../../src/log/log.ts';
import type { GroupId } from '../../../../src/log/format/group.ts';
import type { Retention } from '../../../../src/log/snapshots/retention.ts';
import type { Projection } from '../../../../src/projections/state-machine/projection.ts';
import { rulesInForce } from '../../../../src/projections/state-machine/rules.ts';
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

/** Hooks with which a test replaces parts of a node, for example to plant a bug. */
export interface Seams {
  /** Replaces the network of the world. */
  readonly networks?: (parts: NetworkParts) => SimulatedNetworks;
  /** Replaces the source of the election timeouts. */
  readonly random?: () => number;
  /** Wraps the store. */
  readonly store?: (store: Store, disk: SimulatedDisk, life: Life) => Store;
  readonly projections?: (
    node: SimulatedNode,
    projections: readonly Projection[],
  ) => readonly Projection[];
  /** The memory limit of each group, in bytes. Default: none. */
  readonly memoryLimit?: number;
  /** Changes the bounds that the engine receives. */
  readonly bounds?: (bounds: Bounds) => Bounds;
  /** Wraps the graceful stop. */
  readonly stop?: (node: SimulatedNode, stop: () => Promise<void>) => Promise<void>;
  /** Wraps the sink to which the engine delivers committed entries. */
  readonly sink?: (node: SimulatedNode, sink: EngineSink) => EngineSink;
  /** Starts further parts of a node that has opened. */
  readonly started?: (node: SimulatedNode, exchange: Exchange) => void;
}

/** Receives the events of a node. */
export interface Watcher {
  opened(node: SimulatedNode, group: Group): void;
  traced(node: SimulatedNode, group: GroupId, trace: Trace): void;
  /** Called after the group's state machine has applied the frames. */
  applied(node: SimulatedNode, group: Group, frames: readonly Buffer[]): void;
  /** Called when the node learns that the entry at `index` removed it from the cluster. */
  removed(node: SimulatedNode, index: number): void;
  /** Called on a fatal error. */
  failed(node: SimulatedNode, fault: Error): void;
  /** Called on an error that the node survives. */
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
  /** Returns the consensus settings for the node's nth start. */
  readonly consensus: (life: number) => Omit<ConsensusConfig, 'isChosen'>;
  readonly retention: Retention;
  readonly seams: Seams;
  readonly watcher: Watcher;
}

/** The components of a running node. */
export interface Running {
  readonly log: Log;
  readonly main: Group;
  readonly engine: MemberEngine;
  readonly runtime: EtcdRuntime | undefined;
  readonly groups: Groups;
  readonly joining: ClusterJoiner;
  readonly clocks: PeerClocks;
  /** Detects that the node was removed from the cluster. */
  readonly standing: RemovalCheck;
  readonly asking: Loop;
  readonly preference: LeaderPreference;
}

/** The components that all engines of a node share. */
interface EngineContext {
  readonly log: Log;
  readonly life: Life;
  readonly exchange: Exchange;
  readonly clocks: PeerClocks;
  readonly runtime: EtcdRuntime | undefined;
}

export class SimulatedNode {
  readonly parts: NodeParts;
  life: Life;
  /** Undefined while the node is down or still starting. */
  running: Running | undefined;
  /** The number of times that the node was started. */
  lives = 0;
  /** Empty until the node has opened its store. */
  storeId = '';
  isStopping = false;
  /** The founding voters that the node is configured with at its next start. */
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

  /** The rules version in force, or 1 while the node is down. */
  get rulesVersion(): number {
    return this.running === undefined ? 1 : rulesInForce(this.running.main.machine.tables);
  }

  get isUp(): boolean {
    return !this.life.isOver;
  }

  /** The node's components, or undefined if it is down, starting, paused or stopping. */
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

  /** Kills the process. Unlike in a power cut, unsynced data survives. */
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

  /** Stops the node gracefully. */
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
      drawId: () => generateId(chance),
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
    const context = { log, life, exchange, clocks, runtime };
    const main: Group = await this.#group(log, life, MAIN, SIMULATED_PROJECTIONS, async (start) => {
      engine = await this.#engine(context, start, { order: preference.order });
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
            () =>
              this.#engine(context, start, { timing: { ...this.parts.timing, quiesce_after: 8 } }),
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

  /** Wraps a group as its engine's sink, and reports applied entries to the watcher. */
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
    context: EngineContext,
    start: Parameters<StartEngine>[0],
    ofRaft: Partial<RaftOptions>,
  ): Promise<GroupEngine> {
    const { runtime, life } = context;
    const options = this.#raft(context, start);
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

  #raft(
    { log, life, exchange, clocks }: EngineContext,
    start: Parameters<StartEngine>[0],
  ): RaftOptions {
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

/** Returns a seeded random id in the format of a UUID. */
function generateId(chance: Chance): string {
  const digits = (count: number): string =>
    Array.from({ length: count }, () => chance.below(16).toString(16)).join('');
  return [8, 4, 4, 4, 12].map(digits).join('-');
}
