/**
 * Starts a node whose store may be damaged. A cluster node can do without its store, because a majority holds every
 * acknowledged entry. It moves the store aside and rejoins with a new store, which has no vote until it has caught up.
 *
 * ```
 *  start ── ok ───────────────────────────────────────────────────────▶ serving
 *    │ damaged, or marked by the previous run and confirmed by a scan     ▲
 *    │ (no scan if the node diverged from the majority)                   │
 *    ▼                                                                    │
 *  peers confirm that they do not need the store ── move aside ── start empty
 *    │ no confirmation within CONFIRM_MS, no peers, or disabled in the settings
 *    ▼
 *  exits with a message that names the damage; nothing was changed
 * ```
 */
import { randomUUID } from 'node:crypto';
import type { Logger } from 'pino';
import {
  readPeerAddresses,
  markMustJoin,
  canRepairFromPeers,
  readJoinAddresses,
} from './engines/known-peers.ts';
import { startNetwork } from './engines/cluster-network.ts';
import type { ClusterConfig } from '../config/cluster.ts';
import type { Config } from '../config/config.ts';
import { verifyStore } from '../log/recovery/store-check.ts';
import { isDamage, LogError } from '../log/format/log-error.ts';
import {
  readDamageMark,
  markDamaged,
  quarantineStore,
  clearDamageMark,
} from '../log/recovery/quarantine.ts';
import type { Milliseconds } from '../base/time.ts';
import { Node } from './node.ts';
import { Loop } from '../base/loop.ts';
import {
  requestConfirmation,
  type Confirmation,
} from '../protocols/membership/quorum-confirmation.ts';
import { getSoloUpgrade } from '../protocols/upgrade/upgrade.ts';
import { realClock } from '../base/real-clock.ts';
import { VERSION } from '../base/version.ts';

/**
 * Long enough for a restarted cluster to elect a leader. After a timeout, a supervisor can restart the node to try
 * again.
 */
const CONFIRM_MS: Milliseconds = 10_000;
/** The interval of the upgrade check. It can be coarse, because the upgrade delay is a day. */
const UPGRADE_LOOK_MS: Milliseconds = 60_000;

/**
 * Starts a node, and first repairs its store if necessary.
 * @throws the errors of `Node.start`, or LogError `damaged` if the store is damaged and was not moved aside.
 */
export async function startWithRepair(config: Config, logger: Logger): Promise<Node> {
  const { cluster } = config;
  // A cluster node upgrades in `engines/raft.ts`, because it must query the rules versions of its peers.
  if (cluster === undefined)
    return Node.start(config, logger, (node) => startSoloUpgrade(node, logger));
  return startOrRepair({ config, cluster, logger });
}

/**
 * Upgrades a standalone node to the newest rules: immediately on a new log, and after a day on a log written by an
 * older build.
 */
async function startSoloUpgrade(node: Node, logger: Logger): Promise<void> {
  const { nodeId, main: group } = node;
  const upgrade = getSoloUpgrade({ nodeId, build: VERSION, clock: realClock, group });
  const onError = (err: unknown): void => logger.warn({ err }, 'rules_upgrade_failed');
  const loop = new Loop({
    name: 'upgrade',
    clock: realClock,
    interval: UPGRADE_LOOK_MS,
    run: () => upgrade.check(),
    onError,
  });
  await upgrade.check().catch(onError);
  loop.start();
  void node.ended.then(() => loop.stop());
}

async function startOrRepair({ config, cluster, logger }: RepairContext): Promise<Node> {
  if (!(await canRepairFromPeers(config)))
    return Node.start(await withJoinAddresses(config), logger);
  try {
    await assertUnmarked(config, logger);
    return await Node.start(await withJoinAddresses(config), logger);
  } catch (error) {
    await repair(damageOf(error), { config, cluster, logger });
    return Node.start(await withJoinAddresses(config), logger);
  }
}

/**
 * Adds the cached peers to the join addresses. A node whose store was moved aside must rejoin them, even if it founded
 * the cluster.
 */
async function withJoinAddresses(config: Config): Promise<Config> {
  const { cluster, dataDir } = config;
  if (cluster === undefined) return config;
  const join = [...cluster.join, ...(await readJoinAddresses(dataDir))];
  return { ...config, cluster: { ...cluster, join } };
}

/**
 * Checks for a damage marker from an earlier run, and removes the marker if a scan finds no damage.
 * @throws LogError `damaged` if the marker is certain, or if the scan confirms it.
 */
async function assertUnmarked({ dataDir }: Config, logger: Logger): Promise<void> {
  const damage = await readDamageMark(dataDir);
  if (damage === undefined) return;
  if (damage.certain === true) throw new LogError('damaged', damage.reason);
  logger.warn({ ...damage }, 'store_examined');
  await verifyStore(dataDir);
  await clearDamageMark(dataDir);
}

/** Returns the error if it indicates damage. Rethrows any other error, which a repair would not fix. */
function damageOf(error: unknown): LogError {
  if (isDamage(error)) return error;
  throw error;
}

interface RepairContext {
  readonly config: Config;
  readonly cluster: ClusterConfig;
  readonly logger: Logger;
}

async function repair(damage: LogError, repairing: RepairContext): Promise<void> {
  const { config, logger } = repairing;
  const { dataDir } = config;
  const { message: reason } = damage;
  logger.error({ reason }, 'store_damaged');
  const confirmation = await confirmWithPeers(repairing);
  if (confirmation.kind === 'refused') throw unconfirmedError(damage, confirmation.reason);
  await markDamaged(dataDir, { found_at: realClock.now(), reason });
  await markMustJoin(dataDir);
  const directory = await quarantineStore(dataDir);
  logger.error({ reason, directory }, 'store_set_aside');
}

/**
 * Requests confirmation from the peers. Uses a random store id instead of reading the damaged store, because peers
 * identify this node by its node id.
 */
async function confirmWithPeers({ config, cluster, logger }: RepairContext): Promise<Confirmation> {
  const { nodeId, clusterId } = config;
  const { exchange, network } = await startNetwork({
    nodeId,
    storeId: randomUUID(),
    clusterId: () => clusterId,
    cluster,
    // No incoming connections are expected, so any loopback port will do.
    listen: { host: '127.0.0.1', port: 0 },
    logger,
  });
  try {
    return await requestConfirmation({
      exchange,
      addresses: await readPeerAddresses(config),
      clock: realClock,
      timeout: CONFIRM_MS,
    });
  } finally {
    await network.stop();
  }
}

function unconfirmedError(damage: LogError, reason: string): LogError {
  return new LogError(
    'damaged',
    `${damage.message}; it was not set aside, because the other nodes may need it: ${reason}`,
    { cause: damage },
  );
}
