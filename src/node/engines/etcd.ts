/** Assembles the etcd engine on a real node. This module and the gRPC client are loaded only in that mode. */
import { realClock, yieldTurn } from '../../base/real-clock.ts';
import type { EtcdConfig } from '../../config/etcd.ts';
import { LogError } from '../../log/format/log-error.ts';
import { membersById } from '../../log/format/members.ts';
import type { Log } from '../../log/log.ts';
import { FORMAT_VERSION, NO_CLUSTER } from '../../log/store/identity.ts';
import { EtcdEngine, type EtcdEngineOptions } from '../../protocols/etcd/etcd-engine.ts';
import type { EtcdStore } from '../../protocols/etcd/etcd-store.ts';
import { decodeHead, Keys, nameOf } from '../../protocols/etcd/layout.ts';
import { assertCluster } from '../../protocols/etcd/mismatch.ts';
import { EtcdRuntime } from '../../protocols/etcd/runtime.ts';
import { Router } from '../../protocols/transport/router.ts';
import { connectEtcd } from '../etcd/connect.ts';
import { routerOptions } from './cluster-network.ts';
import type { EngineAssembly, EngineHost, EngineParts, Engines, EngineStart } from './engines.ts';

const MAIN = { id: 'main', incarnation: 0 } as const;

interface EtcdParts extends EngineParts {
  readonly etcd: EtcdConfig;
  readonly store: EtcdStore;
  readonly router: Router;
}

/**
 * Connects to etcd, marks the store, and passes the assembly to `start`. The connection is closed if that fails.
 * @throws LogError `foreign-store` if the store cannot be used with this prefix, or an error of the connection
 */
export async function withEtcd<Started>(
  parts: EngineParts,
  etcd: EtcdConfig,
  start: (assembly: EngineAssembly) => Promise<Started>,
): Promise<Started> {
  const { log, logger } = parts;
  if (log.identity.engine !== 'etcd') assertMayMove(log);
  const store = await connectEtcd(etcd, logger);
  try {
    await assertOwnPrefix(store, etcd, log);
    await log.markEtcd();
    const router = new Router(routerOptions(logger));
    return await start({
      router,
      assemble: (host) => new EtcdEngines({ ...parts, etcd, store, router }, host),
    });
  } catch (error) {
    store.close();
    throw error;
  }
}

/** Only a store without other members may move to etcd, because every entry in it then counts as committed. */
function assertMayMove(log: Log): void {
  const { nodeId, formatVersion } = log.identity;
  const configurations = log
    .groups()
    .flatMap((group) => log.hardState(group)?.members.slice(-1) ?? []);
  const ids = configurations.flatMap(({ configuration }) => [...membersById(configuration).keys()]);
  if (formatVersion === FORMAT_VERSION && ids.every((id) => id === nodeId)) return;
  throw new LogError(
    'foreign-store',
    'this data directory belongs to a cluster on Raft, or to an older release; start it without CONSENSUS_MODE=etcd, or move to etcd with `quorate backup` and `quorate restore`',
  );
}

/** Runs before the store is marked, so that a wrong prefix leaves the directory as it was. */
async function assertOwnPrefix(store: EtcdStore, { prefix }: EtcdConfig, log: Log): Promise<void> {
  const { clusterId } = log.identity;
  if (clusterId === NO_CLUSTER) return;
  // If etcd does not answer, the engine makes the same check at its first read.
  const [found] = await store.range({ key: new Keys(prefix).head(nameOf(MAIN)) }).catch(() => []);
  if (found !== undefined) assertCluster(decodeHead(found.value).fields, clusterId);
}

class EtcdEngines implements Engines {
  readonly preference = { isFallingBack: false, passedOver: () => ({}) };
  readonly checks = [];
  readonly sections = { etcd: () => this.#status() };
  readonly #parts: EtcdParts;
  readonly #host: EngineHost;
  readonly #runtime: EtcdRuntime;
  #main: EtcdEngine | undefined;

  constructor(parts: EtcdParts, host: EngineHost) {
    const { etcd, store, config, log, logger, router } = parts;
    this.#parts = parts;
    this.#host = host;
    this.#runtime = new EtcdRuntime({
      ...etcd,
      store,
      isRestored: config.restored,
      log,
      clock: realClock,
      exchange: router,
      main: host.main,
      onSpace: (lack) =>
        lack === undefined ? logger.info('etcd_has_space') : logger.warn({ lack }, 'etcd_full'),
      onEvicted: (leader) => logger.info({ leader }, 'etcd_lease_revoked'),
      onError: (error) => logger.warn({ reason: (error as Error).message }, 'etcd'),
    });
  }

  get loops(): Engines['loops'] {
    return this.#runtime.loops;
  }

  async startMain(start: EngineStart): Promise<EtcdEngine> {
    const { logger } = this.#parts;
    this.#main = await EtcdEngine.start({
      ...this.#optionsOf(start),
      onMembers: (members) => {
        logger.info({ configuration: members }, 'etcd_configuration');
        this.#host.onMembers(members);
      },
      onRole: (change) => {
        logger.info(change, 'etcd_became');
        if (change.role === 'leader') this.#host.onLeading();
      },
    });
    return this.#main;
  }

  /** There may be thousands of groups, so their changes are logged at debug level. */
  startGroup(start: EngineStart): Promise<EtcdEngine> {
    return EtcdEngine.start({
      ...this.#optionsOf(start),
      onMembers: () => undefined,
      onRole: (change) =>
        this.#parts.logger.debug({ group: start.group.id, ...change }, 'etcd_became'),
    });
  }

  get backend(): Engines['backend'] {
    return this.#runtime.health;
  }

  start(): void {
    this.#runtime.start();
  }

  async stop(): Promise<void> {
    await this.#runtime.stop();
    this.#parts.store.close();
  }

  #status(): object {
    const head = this.#main?.head;
    const log =
      head === undefined
        ? null
        : { last_index: head.index, trimmed_index: head.trimmed, bytes: head.written - head.freed };
    return { endpoints: this.#parts.etcd.endpoints, ...this.#runtime.status(), log };
  }

  #optionsOf(start: EngineStart): Omit<EtcdEngineOptions, 'onMembers' | 'onRole'> {
    const { config, log, logger, router, onFault } = this.#parts;
    return {
      ...start,
      runtime: this.#runtime,
      log,
      nodeId: config.nodeId,
      clock: this.#host.clocks,
      exchange: router,
      nextTurn: yieldTurn,
      onError: (error) => logger.warn({ group: start.group.id, err: error }, 'etcd'),
      onFault,
    };
  }
}
