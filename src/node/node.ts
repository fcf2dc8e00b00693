/**
 * Assembles a node from its parts, and connects the real clock, disk and sockets to the rules.
 *
 * ```
 *  config ─▶ log ─▶ [peer network] ─▶ group main (snapshot, log replay, engine) ─▶ server listens ─▶ serving
 *                                                                                                      │ stop, or an error
 *   ended { clean | fault } ◀── log closed ◀── [peer network] ◀── group stopped ◀── requests drained ◀─┘
 * ```
 *
 * A fatal error in the log or the rules stops the node. It stops serving and acknowledges nothing further.
 */
import { randomUUID } from 'node:crypto';
import type { FastifyInstance } from 'fastify';
import type { Logger } from 'pino';
import { canRepairFromPeers } from './engines/known-peers.ts';
import { checkReadiness } from '../api/admin/readiness.ts';
import { buildServer, useCertificate } from '../api/server/server.ts';
import { OpenRequests } from '../api/server/open-requests.ts';
import { SharedSurvey } from '../api/state/fleet-survey.ts';
import { PeerReports } from '../api/state/peer-reports.ts';
import type { ServedNode } from '../api/state/served-node.ts';
import { type ClientAccess, openClientAccess } from './services/client-access.ts';
import { createCheckpoints } from './services/checkpoints.ts';
import type { Checkpoints } from '../protocols/checkpoints/checkpoints.ts';
import { openCluster } from './engines/choose.ts';
import type { ClusterRuntime } from './engines/cluster-runtime.ts';
import { assertNoConflict } from './engines/conflict-marker.ts';
import type { Config } from '../config/config.ts';
import { Emitter } from '../base/emitter.ts';
import { FleetService } from './services/fleet.ts';
import { markDamage } from './damage-marker.ts';
import { makeDirectory } from '../log/store/directory.ts';
import { toLogError } from '../log/format/log-error.ts';
import { Log } from '../log/log.ts';
import { removeNodeFile, writeNodeFile } from '../log/store/node-file.ts';
import { listQuarantined } from '../log/recovery/quarantine.ts';
import type { BatchReport } from '../log/write/usage.ts';
import type { Group } from '../protocols/group/group.ts';
import type { Groups } from '../protocols/hosting/groups.ts';
import type { Loop } from '../base/loop.ts';
import { NewHistories } from './new-histories.ts';
import { hostGroups, openMain, putQueueLimits } from './node-groups.ts';
import { createPastReader } from './services/past.ts';
import { realClock } from '../base/real-clock.ts';
import { createThresholdsLoop } from './services/training-thresholds.ts';
import type { LogFeed } from '../protocols/group/log-feed.ts';
import { createActivityRecorder, createLogFeed } from './services/log-feed.ts';
import { VERSION } from '../base/version.ts';
import { WebhookService } from './services/webhooks.ts';

/**
 * The connections that may wait to be accepted, as when a whole fleet reconnects. The kernel drops further ones, and
 * their clients retry only after seconds. Node's default is 511, and Linux allows at most `net.core.somaxconn`.
 */
const LISTEN_BACKLOG = 10_000;

/** The reason why a node stopped. */
export type NodeEnd =
  { readonly kind: 'clean' } | { readonly kind: 'fault'; readonly fault: Error };

type Prepare = (node: Node) => Promise<void>;

interface Parts {
  readonly config: Config;
  readonly logger: Logger;
  readonly log: Log;
  readonly main: Group;
  readonly groups: Groups;
  readonly batches: Emitter<BatchReport>;
  /** The cluster runtime, or undefined for a standalone node. */
  readonly cluster: ClusterRuntime | undefined;
  readonly clients: ClientAccess;
}

export class Node {
  readonly nodeId: string;
  readonly main: Group;
  /** Resolves when the node has stopped and released all its resources. */
  readonly ended: Promise<NodeEnd>;
  readonly #parts: Parts;
  readonly #servedNode: ServedNode;
  readonly #server: FastifyInstance;
  readonly #unanswered: OpenRequests;
  readonly #fleetSide: FleetService;
  readonly #webhooks: WebhookService;
  readonly #thresholds: Loop;
  readonly #feed: LogFeed;
  readonly #checkpoints: Checkpoints;
  readonly #past: ServedNode['past'];
  #url = '';
  #stopping: Promise<void> | undefined;
  #fault: Error | undefined;
  #end: (end: NodeEnd) => void = () => undefined;

  private constructor(parts: Parts) {
    this.#parts = parts;
    this.nodeId = parts.config.nodeId;
    this.main = parts.main;
    this.ended = new Promise((resolve) => {
      this.#end = resolve;
    });
    const exchange = parts.cluster?.groupDirectory;
    this.#fleetSide = new FleetService({ ...parts, exchange, url: () => this.#url });
    this.#checkpoints = createCheckpoints({ ...parts, rpc: exchange });
    this.#webhooks = new WebhookService(parts);
    this.#thresholds = createThresholdsLoop(parts.main, parts.config.training);
    const recorder = createActivityRecorder(parts);
    this.#feed = createLogFeed(parts, [recorder]);
    parts.main.snapshots.holdLog(() => this.#feed.held());
    this.#past = createPastReader(parts.config.pastBytes, parts.logger);
    const served = this.#served(() => recorder.activity);
    this.#servedNode = Object.assign(served, { peers: new PeerReports(served) });
    this.#server = buildServer(this.#servedNode, {
      origins: parts.config.http.origins,
      logger: httpLogger(parts.logger),
      access: parts.clients.access,
      tls: parts.clients.certificate?.current,
    });
    parts.clients.certificate?.follow((renewed) => useCertificate(this.#server, renewed));
    this.#unanswered = new OpenRequests(this.#server);
  }

  /**
   * Starts a node and resolves when it is serving.
   * @param prepare runs before the node listens, and must not reject.
   * @throws LogError or another error with a one-line message. All resources are closed first.
   */
  static async start(config: Config, logger: Logger, prepare?: Prepare): Promise<Node> {
    const faults = new Emitter<Error>();
    const batches = new Emitter<BatchReport>();
    const early: Error[] = [];
    const unlisten = faults.listen((fault) => early.push(fault));
    await ensureDirectory(config.dataDir);
    const log = await openLog({ config, logger, faults, batches });
    await assertNoConflict(config.dataDir, log.identity.storeId).catch(closeOnError(log));
    const clients = await openClientAccess(config, logger).catch(closeOnError(log));
    const histories = await NewHistories.examine({ config, logger, log });
    const parts = { config, logger, log, faults, histories };
    const onFault = (fault: Error): void => faults.emit(fault);
    const cluster = await openCluster({ ...parts, checks: [histories], onFault }).catch(
      closeOnError(log, clients),
    );
    try {
      const main = await openMain({ ...parts, cluster });
      const groups = hostGroups({ ...parts, cluster }, main);
      const node = new Node({ config, logger, log, main, groups, batches, cluster, clients });
      unlisten();
      faults.listen((fault) => node.#fail(fault));
      await node.#assertNoEarlyError(early);
      await node.#serve(prepare);
      return node;
    } catch (fault) {
      clients.stop();
      await cluster?.stop();
      await log.close();
      throw fault;
    }
  }

  /** Stops the node and throws if a fatal error occurred before the node was constructed. */
  async #assertNoEarlyError([fault]: readonly Error[]): Promise<void> {
    if (fault === undefined) return;
    await this.stop();
    throw fault;
  }

  /**
   * Starts listening and starts the services. A standalone node leads immediately, but a cluster node must join first.
   */
  async #serve(prepare: Prepare | undefined): Promise<void> {
    const { cluster, main, groups, config } = this.#parts;
    if (cluster === undefined) await putQueueLimits(main, config);
    await prepare?.(this);
    await this.#listen();
    cluster?.joinCluster();
    groups.start();
    this.#fleetSide.start();
    this.#webhooks.start();
    this.#checkpoints.start();
    this.#thresholds.start().poke();
    this.#feed.start();
  }

  /** The URL that the node listens on, such as http://127.0.0.1:8770. */
  get url(): string {
    return this.#url;
  }

  get log(): Log {
    return this.#parts.log;
  }

  get isStopping(): boolean {
    return this.#stopping !== undefined;
  }

  /** Returns the reason why `/readyz` responds with 503, or undefined if it responds with 200. */
  unreadiness(): Promise<string | undefined> {
    return checkReadiness(this.#servedNode);
  }

  /** Rejects new requests, finishes requests in flight, and releases all resources. Idempotent. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #listen(): Promise<void> {
    const { host, port, dataDir } = this.#parts.config;
    try {
      this.#url = await this.#server.listen({ host, port, backlog: LISTEN_BACKLOG });
      await writeNodeFile(dataDir, { pid: process.pid, url: this.#url });
    } catch (fault) {
      // The group's loops and duties are already running, so a failed start must stop them.
      await this.stop();
      throw fault;
    }
  }

  async #stop(): Promise<void> {
    const { log, main, groups, config, logger, cluster, clients } = this.#parts;
    clients.stop();
    await this.#past?.stop();
    const server = this.#server;
    const cut = setTimeout(() => server.server.closeAllConnections(), config.stopTimeoutMs);
    const closed = server.close().catch((error: unknown) => logger.warn({ error }, 'close_failed'));
    await Promise.race([closed, this.#unanswered.over]);
    const unwatched = Promise.all([
      this.#fleetSide.stop(),
      this.#webhooks.stop(),
      this.#checkpoints.stop(),
      this.#thresholds.stop(),
      this.#feed.stop(),
    ]);
    await groups.stop();
    await main.stop();
    await unwatched;
    // Peer connections that came in through the HTTP server must stay open until this point.
    await cluster?.stop();
    await closed;
    clearTimeout(cut);
    await log.close();
    await removeNodeFile(config.dataDir);
    const fault = this.#fault;
    this.#end(fault === undefined ? { kind: 'clean' } : { kind: 'fault', fault });
  }

  #fail(fault: Error): void {
    this.#fault ??= fault;
    this.#parts.logger.fatal({ err: fault }, 'node_fault');
    // Disconnect waiting clients instead of sending responses that may be wrong.
    this.#server.server.closeAllConnections();
    const { config, logger } = this.#parts;
    void markDamage(fault, config)
      // Without the marker, the next start has to detect the damage itself.
      .catch((error: unknown) => logger.error({ err: error }, 'damage_marker_not_written'))
      .then(() => this.stop())
      .catch((error: unknown) => this.#end({ kind: 'fault', fault: error as Error }));
  }

  #served(activity: ServedNode['activity']): ServedNode {
    const { log, main, groups, batches, cluster } = this.#parts;
    const isStopping = (): boolean => this.isStopping;
    return {
      nodeId: this.nodeId,
      version: VERSION,
      startedAt: realClock.monotonic() - process.uptime() * 1000,
      clock: realClock,
      log,
      main,
      groups: () => [main, ...groups.awake()],
      group: (id) => (id === main.id.id ? main : groups.inMemory(id)),
      wake: (id) => (id === main.id.id ? Promise.resolve(main) : groups.group(id)),
      hosting: groups,
      loops: [
        { name: 'main', loops: () => main.loops() },
        { name: 'groups', loops: () => groups.loops() },
        { name: 'cluster', loops: () => cluster?.loops() ?? [] },
        { name: 'fleet', loops: () => this.#fleetSide.loops() },
        { name: 'feed', loops: () => [this.#feed.status()] },
        { name: 'checkpoints', loops: () => [this.#checkpoints.status()] },
        { name: 'events', loops: () => [this.#webhooks.status(), this.#thresholds.status()] },
      ],
      ...this.#fleetSide.served,
      consensus: this.#parts.config.consensus,
      checkpoints: this.#checkpoints,
      past: this.#past,
      activity,
      survey: new SharedSurvey(realClock),
      peering: cluster,
      rpc: cluster?.groupDirectory,
      sections: {
        set_aside: () => listQuarantined(this.#parts.config.dataDir),
        ...cluster?.engines.sections,
      },
      get isStopping(): boolean {
        return isStopping();
      },
      onBatch: (listener) => batches.listen(listener),
    };
  }
}

/**
 * Returns the HTTP logger. At the default level it logs only failures, because the response already reports each
 * request's result.
 */
function httpLogger(logger: Logger): Logger {
  const level = logger.level === 'info' ? 'warn' : logger.level;
  return logger.child({ part: 'http' }, { level });
}

async function ensureDirectory(path: string): Promise<void> {
  await makeDirectory(path).catch((error: unknown) => {
    throw toLogError(error);
  });
}

interface LogParts {
  readonly config: Config;
  readonly logger: Logger;
  readonly faults: Emitter<Error>;
  readonly batches: Emitter<BatchReport>;
}

function openLog({ config, logger, faults, batches }: LogParts): Promise<Log> {
  const { dataDir: directory, nodeId, clusterId, window } = config;
  const disk = { throttle: config.disk.throttle, refuse: config.disk.reject };
  return Log.open({
    directory,
    nodeId,
    clusterId,
    isNewCluster: config.cluster === undefined,
    drawId: randomUUID,
    clock: realClock,
    window,
    disk,
    onPoison: (fault) => faults.emit(fault),
    // Damage is fatal only if peers can repair it. Otherwise the node keeps serving its intact data.
    onDamage: (fault) => void canRepairFromPeers(config).then((can) => can && faults.emit(fault)),
    onBatch: (report) => batches.emit(report),
    onDiskSilent: (isSilent) =>
      logger.warn(isSilent ? 'disk_does_not_answer' : 'disk_answers_again'),
    onLongScan: (bytes) => logger.info({ bytes }, 'checking_tables'),
  });
}

/** Returns an error handler that closes the log and rethrows the error. */
function closeOnError(log: Log, clients?: ClientAccess): (fault: unknown) => Promise<never> {
  return async (fault) => {
    clients?.stop();
    await log.close();
    throw fault;
  };
}
