/**
 * A node, built from its parts: the only place where the real clock, disk and sockets meet the rules.
 *
 * ```
 *  config ─▶ log ─▶ [other nodes] ─▶ group main (snapshot, log above it, engine) ─▶ server listens ─▶ serving
 *                                                                                                       │ stop, or a fault
 *   ended { clean | fault } ◀── log closed ◀── [other nodes] ◀── group stopped ◀── all requests answered ◀┘
 * ```
 *
 * A fault of the log or of the rules ends the node: it stops serving, and nothing is acknowledged any
 * more.
 */
import { randomUUID } from 'node:crypto';
import type { FastifyInstance } from 'fastify';
import type { Logger } from 'pino';
import { repairsFromOthers } from './engines/known-peers.ts';
import { unreadiness } from '../api/admin/readiness.ts';
import { buildServer, useCertificate } from '../api/server/server.ts';
import { Unanswered } from '../api/server/open-requests.ts';
import type { ServedNode } from '../api/state/served-node.ts';
import { type ClientAccess, openClientAccess } from './services/client-access.ts';
import { ClusterSide } from './engines/raft.ts';
import { assertNoConflict } from './engines/conflict-marker.ts';
import type { Config } from '../config/config.ts';
import { Feed } from '../base/emitter.ts';
import { FleetSide } from './services/fleet.ts';
import { markDamage } from './damage-marker.ts';
import { makeDirectory } from '../log/store/directory.ts';
import { faultOf } from '../log/format/fault.ts';
import { Log } from '../log/log.ts';
import { removeNodeFile, writeNodeFile } from '../log/store/node-file.ts';
import { allSetAside } from '../log/recovery/quarantine.ts';
import type { BatchReport } from '../log/write/usage.ts';
import type { Group } from '../protocols/group/group.ts';
import type { Groups } from '../protocols/hosting/groups.ts';
import type { Loop } from '../base/loop.ts';
import { NewHistories } from './new-histories.ts';
import { hostGroups, type MainParts, openMain, putQueueLimits } from './node-groups.ts';
import { realClock } from '../base/real-clock.ts';
import { thresholdsLoop } from './services/training-thresholds.ts';
import { VERSION } from '../base/version.ts';
import { WebhookSide } from './services/webhooks.ts';

/** How a node's life ended. */
export type NodeEnd =
  { readonly kind: 'clean' } | { readonly kind: 'fault'; readonly fault: Error };

type Prepare = (node: Node) => Promise<void>;

interface Parts {
  readonly config: Config;
  readonly logger: Logger;
  readonly log: Log;
  readonly main: Group;
  readonly groups: Groups;
  readonly batches: Feed<BatchReport>;
  /** Undefined: no other node reaches this one. */
  readonly cluster: ClusterSide | undefined;
  readonly clients: ClientAccess;
}

export class Node {
  readonly nodeId: string;
  readonly main: Group;
  /** Resolves once, when nothing of the node is left. */
  readonly ended: Promise<NodeEnd>;
  readonly #parts: Parts;
  readonly #servedNode: ServedNode;
  readonly #server: FastifyInstance;
  readonly #unanswered: Unanswered;
  readonly #fleetSide: FleetSide;
  readonly #webhooks: WebhookSide;
  readonly #thresholds: Loop;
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
    this.#fleetSide = new FleetSide({ ...parts, exchange, url: () => this.#url });
    this.#webhooks = new WebhookSide(parts);
    this.#thresholds = thresholdsLoop(parts.main, parts.config.training);
    this.#servedNode = this.#served();
    this.#server = buildServer(this.#servedNode, {
      logger: httpLogger(parts.logger),
      access: parts.clients.access,
      tls: parts.clients.certificate?.current,
    });
    parts.clients.certificate?.follow((renewed) => useCertificate(this.#server, renewed));
    this.#unanswered = new Unanswered(this.#server);
  }

  /**
   * Starts a node: resolves when it serves.
   * @param prepare runs before the node listens; it must not reject
   * @throws LogFault and others with one clear line; nothing is left open then
   */
  static async start(config: Config, logger: Logger, prepare?: Prepare): Promise<Node> {
    const faults = new Feed<Error>();
    const batches = new Feed<BatchReport>();
    const early: Error[] = [];
    const unlisten = faults.listen((fault) => early.push(fault));
    await madeDirectory(config.dataDir);
    const log = await openLog({ config, logger, faults, batches });
    await assertNoConflict(config.dataDir, log.identity.storeId).catch(closing(log));
    const clients = await openClientAccess(config, logger).catch(closing(log));
    const histories = await NewHistories.examine({ config, logger, log });
    const parts = { config, logger, log, faults, histories };
    const cluster = await openCluster(parts).catch(closing(log, clients));
    try {
      const main = await openMain({ ...parts, cluster });
      const groups = hostGroups({ ...parts, cluster }, main);
      const node = new Node({ config, logger, log, main, groups, batches, cluster, clients });
      unlisten();
      faults.listen((fault) => node.#fail(fault));
      await node.#assertWell(early);
      await node.#serve(prepare);
      return node;
    } catch (fault) {
      clients.stop();
      await cluster?.stop();
      await log.close();
      throw fault;
    }
  }

  /** @throws what went wrong before there was a node that could end of it */
  async #assertWell([fault]: readonly Error[]): Promise<void> {
    if (fault === undefined) return;
    await this.stop();
    throw fault;
  }

  /** Alone it leads at once; with others it first has to take part. */
  async #serve(prepare: Prepare | undefined): Promise<void> {
    const { cluster, main, groups, config } = this.#parts;
    if (cluster === undefined) await putQueueLimits(main, config);
    await prepare?.(this);
    await this.#listen();
    cluster?.takePart();
    groups.start();
    this.#fleetSide.start();
    this.#webhooks.start();
    this.#thresholds.start().poke();
  }

  /** Where it listens, like http://127.0.0.1:8770. */
  get url(): string {
    return this.#url;
  }

  get log(): Log {
    return this.#parts.log;
  }

  get isStopping(): boolean {
    return this.#stopping !== undefined;
  }

  /** Returns why `/readyz` answers 503, or undefined if it answers 200. */
  unreadiness(): Promise<string | undefined> {
    return unreadiness(this.#servedNode);
  }

  /** Refuses what is new, finishes what is under way, lets go of everything. Idempotent. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #listen(): Promise<void> {
    const { host, port, dataDir } = this.#parts.config;
    try {
      this.#url = await this.#server.listen({ host, port });
      await writeNodeFile(dataDir, { pid: process.pid, url: this.#url });
    } catch (fault) {
      // The group already has its loops and duties, and may be served: a node that cannot begin leaves nothing behind.
      await this.stop();
      throw fault;
    }
  }

  async #stop(): Promise<void> {
    const { log, main, groups, config, logger, cluster, clients } = this.#parts;
    clients.stop();
    const server = this.#server;
    const cut = setTimeout(() => server.server.closeAllConnections(), config.stopTimeoutMs);
    const closed = server.close().catch((error: unknown) => logger.warn({ error }, 'close_failed'));
    await Promise.race([closed, this.#unanswered.over]);
    const unwatched = Promise.all([
      this.#fleetSide.stop(),
      this.#webhooks.stop(),
      this.#thresholds.stop(),
    ]);
    await groups.stop();
    await main.stop();
    await unwatched;
    // Only now may connections end by which other nodes came in over the server.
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
    // Whoever waits for a reply is cut off rather than told something that may not be so.
    this.#server.server.closeAllConnections();
    const { config, logger } = this.#parts;
    void markDamage(fault, config)
      // Without the marker, the next start has to find the damage by itself.
      .catch((error: unknown) => logger.error({ err: error }, 'damage_marker_not_written'))
      .then(() => this.stop())
      .catch((error: unknown) => this.#end({ kind: 'fault', fault: error as Error }));
  }

  #served(): ServedNode {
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
        { name: 'events', loops: () => [this.#webhooks.status(), this.#thresholds.status()] },
      ],
      ...this.#fleetSide.served,
      peering: cluster,
      sections: { set_aside: () => allSetAside(this.#parts.config.dataDir) },
      get isStopping(): boolean {
        return isStopping();
      },
      onBatch: (listener) => batches.listen(listener),
    };
  }
}

/** What a request did is in its answer; only its failures are worth a line, unless somebody is looking. */
function httpLogger(logger: Logger): Logger {
  const level = logger.level === 'info' ? 'warn' : logger.level;
  return logger.child({ part: 'http' }, { level });
}

async function madeDirectory(path: string): Promise<void> {
  await makeDirectory(path).catch((error: unknown) => {
    throw faultOf(error);
  });
}

interface LogParts {
  readonly config: Config;
  readonly logger: Logger;
  readonly faults: Feed<Error>;
  readonly batches: Feed<BatchReport>;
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
    onPoison: (fault) => faults.tell(fault),
    // Who has nobody to learn from serves what is whole.
    onDamage: (fault) => void repairsFromOthers(config).then((can) => can && faults.tell(fault)),
    onBatch: (report) => batches.tell(report),
    onDiskSilent: (isSilent) =>
      logger.warn(isSilent ? 'disk_does_not_answer' : 'disk_answers_again'),
    onLongScan: (bytes) => logger.info({ bytes }, 'checking_tables'),
  });
}

/** Whatever goes wrong from here on, the log is not left open. */
function closing(log: Log, clients?: ClientAccess): (fault: unknown) => Promise<never> {
  return async (fault) => {
    clients?.stop();
    await log.close();
    throw fault;
  };
}

async function openCluster(parts: MainParts): Promise<ClusterSide | undefined> {
  const { config, logger, log, faults, histories } = parts;
  const { cluster } = config;
  if (cluster === undefined) return undefined;
  const onFault = (fault: Error): void => faults.tell(fault);
  return ClusterSide.start({ config, cluster, logger, log, checks: [histories], onFault });
}
