/**
 * The cluster-facing parts of a node: the peer network, the engines, the membership of `main`, and joining. A
 * standalone node has none of them.
 *
 * ```
 *  network ◀─▶ exchange ◀─▶ engine of main ─▶ group
 *     ▲                        │ members
 *     └── peers to dial ◀──────┴─▶ joining (founds a cluster, or requests to join one)
 * ```
 */
import { KnownPeers } from './known-peers.ts';
import { createJoining } from './joining.ts';
import { SecondClusterGuard } from './second-cluster-guard.ts';
import { startNetwork } from './cluster-network.ts';
import { contactsOf } from '../../config/cluster.ts';
import type { EngineAssembly, EngineParts, Engines } from './engines.ts';
import type { GroupId } from '../../log/format/group.ts';
import { type Member, type Members, type MembersAt, NO_MEMBERS } from '../../log/format/members.ts';
import { Group } from '../../protocols/group/group.ts';
import type {
  ClockReport,
  ElectionReport,
  Engine,
  MemberEngine,
  Removal,
  StartEngine,
} from '../../protocols/engine.ts';
import type { Loop, LoopStatus } from '../../base/loop.ts';
import { startFoundedEngine } from '../../protocols/replica/founded-engine.ts';
import type { ClusterJoiner } from '../../protocols/membership/cluster-joiner.ts';
import { type Check, createCheckLoop } from '../../protocols/membership/checks.ts';
import { type Intake, LeaderIntake } from '../../protocols/membership/leader-intake.ts';
import { withinEngine } from '../../protocols/membership/same-engine.ts';
import { LeaderReason } from '../../protocols/membership/leader-reason.ts';
import { PeerClocks } from '../../protocols/membership/peer-clocks.ts';
import { requestRejoin } from '../../protocols/membership/rejoin.ts';
import { readHardState } from '../../protocols/replica/stored-state.ts';
import { RemovalCheck } from '../../protocols/membership/removal-check.ts';
import { ClockSkewHandover } from '../../protocols/membership/clock-skew-handover.ts';
import { AddressDiscovery } from '../../protocols/membership/address-discovery.ts';
import { AddressUpdate } from '../../protocols/membership/address-update.ts';
import { formatEndpoint } from '../../protocols/transport/address.ts';
import type { LinkStatus } from '../../protocols/transport/network.ts';
import type { TcpNetwork } from '../../protocols/transport/tcp-network.ts';
import type { GroupDirectory, NodeRpc, Router } from '../../protocols/transport/router.ts';
import type { Websocket } from '../../protocols/transport/websocket-stream.ts';
import { type Upgrade, createClusterUpgrade } from '../../protocols/upgrade/upgrade.ts';
import { type VoterConfig, compareVoters } from '../../protocols/membership/voter-list.ts';
import { realClock } from '../../base/real-clock.ts';
import { VERSION } from '../../base/version.ts';

const MAIN = { id: 'main', incarnation: 0 } as const;

export interface ClusterRuntimeOptions extends EngineParts {
  /** Additional checks to run periodically. */
  readonly checks: readonly Check[];
}

export class ClusterRuntime {
  readonly #options: ClusterRuntimeOptions;
  readonly #exchange: Router;
  readonly #network: TcpNetwork;
  /** The clock that timestamps entries, checked against the clocks of peers. */
  readonly #clocks: PeerClocks;
  /** Detects whether this node has been removed from `main`. */
  readonly #removalCheck: RemovalCheck;
  readonly #leaderReason: LeaderReason;
  readonly #leaderIntake: LeaderIntake;
  readonly engines: Engines;
  readonly #discovery: AddressDiscovery;
  /** Tracks the rules versions that the nodes support, and activates the next version. */
  readonly upgrade: Upgrade;
  /** The loop that runs the periodic checks, most of which exchange state with peers. */
  readonly #checks: Loop;
  #engine: MemberEngine | undefined;
  #main: Group | undefined;
  #joining: ClusterJoiner | undefined;

  private constructor(
    options: ClusterRuntimeOptions,
    assembly: EngineAssembly,
    network: TcpNetwork,
  ) {
    const exchange = assembly.router;
    this.#options = options;
    this.#exchange = exchange;
    this.#network = network;
    this.#clocks = new PeerClocks({
      clock: realClock,
      exchange,
      peers: () => this.#otherVoters(),
      onTurned: (report) =>
        options.logger.warn(report, report.is_off ? 'clock_off' : 'clock_right'),
    });
    this.#removalCheck = this.#removalCheckWith(exchange);
    this.#discovery = this.#discoveryWith(exchange);
    this.#leaderReason = new LeaderReason({
      nodeId: options.config.nodeId,
      exchange,
      leadership: () => this.#engineOfMain.status(),
      own: () => this.#engineOfMain.report()['last_election'] as ElectionReport | null,
    });
    this.upgrade = createClusterUpgrade({
      nodeId: options.config.nodeId,
      build: VERSION,
      clock: realClock,
      exchange,
      group: () => this.#main,
    });
    this.#leaderIntake = this.#leaderIntakeWith(exchange);
    this.engines = assembly.assemble({
      clocks: this.#clocks,
      main: () => this.#main,
      onMembers: (members) => this.#connect(members),
      onLeading: () => void this.upgrade.begin(),
    });
    const checks = [this.#removalCheck, this.#leaderReason, ...this.#backgroundChecks()];
    this.#checks = createCheckLoop([...checks, this.upgrade, ...options.checks], realClock);
  }

  /**
   * Starts listening for peers.
   * @throws TlsFileError, or a listen error if the port is in use or the address is not local.
   */
  static async start(
    options: ClusterRuntimeOptions,
    assembly: EngineAssembly,
  ): Promise<ClusterRuntime> {
    const { config, cluster, log, logger } = options;
    const { network } = await startNetwork(
      {
        nodeId: config.nodeId,
        storeId: log.identity.storeId,
        clusterId: () => log.identity.clusterId || undefined,
        cluster,
        listen: { host: cluster.host, port: cluster.port },
        logger,
      },
      assembly.router,
    );
    return new ClusterRuntime(options, assembly, network);
  }

  /** Starts the engine of `main`. */
  readonly startEngine: StartEngine = async (start): Promise<Engine> => {
    const engine = await this.engines.startMain(start);
    this.#engine = engine;
    // A group is the sink of its own engine.
    if (start.sink instanceof Group) this.#main = start.sink;
    this.#connect(engine.members());
    return engine;
  };

  /**
   * Returns the engine starter for a group other than `main`. `voters` are the group's initial members, as recorded in
   * `main`.
   */
  startGroupEngine(voters: readonly Member[]): StartEngine {
    const { config, log } = this.#options;
    const membersOfMain = (): Members => this.#engineOfMain.members();
    const options = { log, nodeId: config.nodeId, voters, membersOfMain };
    return (start) => startFoundedEngine(options, () => this.engines.startGroup(start));
  }

  /** Requests to rejoin a group whose log this node has lost. */
  async requestRejoin(group: GroupId, others: readonly string[]): Promise<void> {
    const asked = { exchange: this.#exchange, self: this.#self(), group, others };
    const answer = await requestRejoin(asked);
    const level = answer.verdict === 'learner' ? 'info' : 'debug';
    this.#options.logger[level]({ group: group.id, ...answer }, 'returning_to_group');
  }

  /** The router for group messages and node-level requests. */
  get groupDirectory(): GroupDirectory & NodeRpc {
    return this.#exchange;
  }

  /** Founds or joins the cluster if the store is empty, and starts the background loops. `main` must be open. */
  joinCluster(): void {
    this.#joining = createJoining({
      ...this.#options,
      self: this.#self(),
      engine: this.#engineOfMain,
      exchange: withinEngine(this.#exchange, this.#engineOfMain.status().engine, (error) =>
        this.#options.logger.warn({ err: error }, 'peer_runs_other_engine'),
      ),
      links: () => this.links(),
      seeds: () => this.#network.seeds(),
    });
    this.engines.start();
    this.#joining.start();
    this.#clocks.start();
    this.#checks.start();
    this.#compareVoters();
  }

  /** The actual peer port, which the OS assigns if the configured port is 0. */
  get port(): number {
    return this.#network.port;
  }

  /**
   * The handler for peer connections on the HTTP port. Undefined if peers authenticate only by TLS certificate, which
   * such a connection cannot prove.
   */
  get accept(): ((websocket: Websocket, remoteAddress: string) => void) | undefined {
    const { secret, tls } = this.#options.cluster;
    if (tls !== undefined && secret === undefined) return undefined;
    return (websocket, remoteAddress) => this.#network.accept(websocket, remoteAddress);
  }

  loops(): readonly LoopStatus[] {
    if (this.#joining === undefined) return [];
    return [this.#joining, this.#clocks, this.#checks, ...this.engines.loops].map((loop) =>
      loop.status(),
    );
  }

  /** The removal of this node from the cluster, or undefined if none has been detected. */
  get removal(): Removal | undefined {
    return this.#removalCheck.removal;
  }

  get preference(): Engines['preference'] {
    return this.engines.preference;
  }

  get backend(): Engines['backend'] {
    return this.engines.backend;
  }

  get lastElection(): ElectionReport | null {
    return this.#leaderReason.lastElection;
  }

  get clock(): ClockReport {
    return this.#clocks.report();
  }

  /** Compares the configured voters with the committed voters. Undefined if either list is missing. */
  get voterConfig(): VoterConfig | undefined {
    return this.#voterConfigFor(this.#committedMembers.at(-1)?.configuration ?? NO_MEMBERS);
  }

  leaderIntake(): Promise<Intake | undefined> {
    return this.#leaderIntake.ask();
  }

  links(): readonly LinkStatus[] {
    return this.#network.links();
  }

  async stop(): Promise<void> {
    await this.#joining?.stop();
    await this.#clocks.stop();
    await this.#checks.stop();
    await this.engines.stop();
    await this.#network.stop();
  }

  get #engineOfMain(): MemberEngine {
    if (this.#engine === undefined) throw new Error('the engine of main has not started');
    return this.#engine;
  }

  get #committedMembers(): readonly MembersAt[] {
    const { commit_index } = this.#engineOfMain.status();
    const { members } = readHardState(this.#options.log, MAIN);
    return members.filter(({ index }) => index <= commit_index);
  }

  #voterConfigFor(members: Members): VoterConfig | undefined {
    const { voters, saysVoters } = this.#options.cluster;
    const ids = members.voters.map(({ id }) => id);
    return saysVoters && ids.length > 0 ? compareVoters(voters, ids) : undefined;
  }

  /**
   * Warns at startup if the configured voters differ from those in the log, which take precedence. Uses the newest
   * configuration, because the commit index is unknown until there is a leader.
   */
  #compareVoters(): void {
    const config = this.#voterConfigFor(this.#engineOfMain.members());
    if (config?.matches === false)
      this.#options.logger.warn(config, 'voters_of_settings_differ_from_log');
  }

  #backgroundChecks(): readonly Check[] {
    const { config, logger } = this.#options;
    const exchange = this.#exchange;
    const engine = (): MemberEngine => this.#engineOfMain;
    return [
      new ClockSkewHandover({
        engine,
        clocks: this.#clocks,
        clock: realClock,
        onHandOver: (to) => logger.warn({ to }, 'handing_over_for_wrong_clock'),
      }),
      ...this.engines.checks,
      this.#discovery,
      new AddressUpdate({ exchange, engine, self: () => this.#self() }),
      new KnownPeers({
        directory: config.dataDir,
        nodeId: config.nodeId,
        members: () => this.#committedMembers.at(-1)?.configuration ?? NO_MEMBERS,
      }),
      new SecondClusterGuard({ ...this.#options, exchange, engine, links: () => this.links() }),
    ];
  }

  #leaderIntakeWith(exchange: Router): LeaderIntake {
    const options = this.#options;
    return new LeaderIntake({
      nodeId: options.config.nodeId,
      exchange,
      leader: () => this.#engine?.leader,
      own: async () => ({
        rulesDue: await this.upgrade.rulesDue(),
        isDiskFull: options.log.usage().disk_level === 'reject',
      }),
    });
  }

  #discoveryWith(exchange: Router): AddressDiscovery {
    return new AddressDiscovery({
      exchange,
      clock: realClock,
      engine: () => this.#engine ?? { members: () => NO_MEMBERS, leader: undefined },
      self: () => this.#self(),
      links: () => this.links(),
      seeds: this.#options.cluster.join,
      onFound: () => this.#connect(this.#engineOfMain.members()),
    });
  }

  #removalCheckWith(exchange: Router): RemovalCheck {
    const { config, cluster, log, logger } = this.#options;
    return new RemovalCheck({
      contacts: contactsOf(cluster),
      self: { id: config.nodeId, store: log.identity.storeId },
      exchange,
      members: () => readHardState(log, MAIN).members,
      commit: () => this.#engineOfMain.status().commit_index,
      silence: () => this.#engineOfMain.status().age_ms,
      isJoining: () => log.identity.isJoining === true,
      onRemoved: (removal) => logger.warn(removal, 'removed_from_members'),
    });
  }

  #otherVoters(): readonly string[] {
    const { voters = [] } = this.#engine?.members() ?? {};
    return voters.map(({ id }) => id).filter((id) => id !== this.#options.config.nodeId);
  }

  #self(): Member {
    const { config, cluster, log } = this.#options;
    const own = formatEndpoint(cluster.advertiseHost, this.#network.port);
    const addresses = cluster.advertised.length > 0 ? cluster.advertised : [own];
    return { id: config.nodeId, store: log.identity.storeId, addresses };
  }

  /** Connects to all members and all configured peers. */
  #connect({ voters, outgoing, learners }: Members): void {
    const { config, cluster } = this.#options;
    const known = new Map<string, Set<string>>();
    // Configured and reported addresses take precedence over the addresses recorded when the member joined.
    const preferred = [...cluster.peers, ...this.#discovery.found];
    for (const { id, addresses } of [...preferred, ...voters, ...learners, ...outgoing])
      known.set(id, new Set([...(known.get(id) ?? []), ...addresses]));
    const peers = [...known].map(([nodeId, addresses]) => ({ nodeId, addresses: [...addresses] }));
    this.#network.connect(
      peers.filter(({ nodeId, addresses }) => nodeId !== config.nodeId && addresses.length > 0),
    );
  }
}
