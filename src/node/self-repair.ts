/**
 * Starting a node whose store may be damaged. One of a cluster does not need it: what was acknowledged is held
 * by a majority, so it puts the store aside and comes back as another store, which has no vote before it holds
 * what the others hold.
 *
 * ```
 *  start ── fine ─────────────────────────────────────────────▶ serving
 *    │ damaged; or so marked by the run before, and examined       ▲
 *    │ unless that was certain: it decided otherwise than most     │
 *    ▼                                                             │
 *  others confirm that they can do without it ── put aside ── start, empty
 *    │ nobody does within CONFIRM_MS, it is alone, or the settings forbid it
 *    ▼
 *  ends with the line that says what is damaged; nothing was changed
 * ```
 */
import { randomUUID } from 'node:crypto';
import type { Logger } from 'pino';
import {
  addressesOfOthers,
  mustJoin,
  repairsFromOthers,
  toBeJoined,
} from './engines/known-peers.ts';
import { startNetwork } from './engines/cluster-network.ts';
import type { ClusterConfig } from '../config/cluster.ts';
import type { Config } from '../config/config.ts';
import { examine } from '../log/recovery/store-check.ts';
import { isDamage, LogFault } from '../log/format/fault.ts';
import { damageIn, markDamaged, setAside, unmark } from '../log/recovery/quarantine.ts';
import type { Milliseconds } from '../base/time.ts';
import { Node } from './node.ts';
import { Loop } from '../base/loop.ts';
import { askToConfirm, type Confirmation } from '../protocols/membership/confirming.ts';
import { upgradeAlone } from '../protocols/upgrade/upgrade.ts';
import { realClock } from '../base/real-clock.ts';
import { VERSION } from '../base/version.ts';

/** A cluster that was started as a whole has elected somebody by then; a supervisor asks again later. */
const CONFIRM_MS: Milliseconds = 10_000;
/** Whether a day has passed is no matter of seconds. */
const UPGRADE_LOOK_MS: Milliseconds = 60_000;

/** @throws as `Node.start`; LogFault `damaged` where the store stays in its place */
export async function startRepairing(config: Config, logger: Logger): Promise<Node> {
  const { cluster } = config;
  // A node of a cluster has to ask the others for their rules versions (`raft.ts`).
  if (cluster === undefined)
    return Node.start(config, logger, (node) => keepRulesNew(node, logger));
  return startOrRepair({ config, cluster, logger });
}

/** A node alone has the newest rules at once on a new log, and after a day on one that an older build wrote. */
async function keepRulesNew(node: Node, logger: Logger): Promise<void> {
  const { nodeId, main: group } = node;
  const upgrade = upgradeAlone({ nodeId, build: VERSION, clock: realClock, group });
  const onError = (err: unknown): void => logger.warn({ err }, 'rules_upgrade_failed');
  const loop = new Loop({
    name: 'upgrade',
    clock: realClock,
    interval: UPGRADE_LOOK_MS,
    run: () => upgrade.look(),
    onError,
  });
  await upgrade.look().catch(onError);
  loop.start();
  void node.ended.then(() => loop.stop());
}

async function startOrRepair({ config, cluster, logger }: Repairing): Promise<Node> {
  if (!(await repairsFromOthers(config))) return Node.start(await joining(config), logger);
  try {
    await assertUnmarked(config, logger);
    return await Node.start(await joining(config), logger);
  } catch (error) {
    await repair(damageOf(error), { config, cluster, logger });
    return Node.start(await joining(config), logger);
  }
}

/** A node whose store went aside had others, so it joins them, whatever it began as. */
async function joining(config: Config): Promise<Config> {
  const { cluster, dataDir } = config;
  if (cluster === undefined) return config;
  const join = [...cluster.join, ...(await toBeJoined(dataDir))];
  return { ...config, cluster: { ...cluster, join } };
}

/** @throws LogFault `damaged` where an earlier run has seen damage, and it is there, or need not be looked for */
async function assertUnmarked({ dataDir }: Config, logger: Logger): Promise<void> {
  const damage = await damageIn(dataDir);
  if (damage === undefined) return;
  if (damage.certain === true) throw new LogFault('damaged', damage.reason);
  logger.warn({ ...damage }, 'store_examined');
  await examine(dataDir);
  await unmark(dataDir);
}

/** The fault, where it is damage; whatever else was wrong is not repaired. */
function damageOf(error: unknown): LogFault {
  if (isDamage(error)) return error;
  throw error;
}

interface Repairing {
  readonly config: Config;
  readonly cluster: ClusterConfig;
  readonly logger: Logger;
}

async function repair(damage: LogFault, repairing: Repairing): Promise<void> {
  const { config, logger } = repairing;
  const { dataDir } = config;
  const { message: reason } = damage;
  logger.error({ reason }, 'store_damaged');
  const confirmation = await confirmed(repairing);
  if (confirmation.kind === 'refused') throw unconfirmed(damage, confirmation.reason);
  await markDamaged(dataDir, { found_at: realClock.now(), reason });
  await mustJoin(dataDir);
  const directory = await setAside(dataDir);
  logger.error({ reason, directory }, 'store_set_aside');
}

/** The store is not asked whose it is: the others know who we are. */
async function confirmed({ config, cluster, logger }: Repairing): Promise<Confirmation> {
  const { nodeId, clusterId } = config;
  const { exchange, network } = await startNetwork({
    nodeId,
    storeId: randomUUID(),
    clusterId: () => clusterId,
    cluster,
    // Nobody is expected: this is not where the others look for us.
    listen: { host: '127.0.0.1', port: 0 },
    logger,
  });
  try {
    return await askToConfirm({
      exchange,
      addresses: await addressesOfOthers(config),
      clock: realClock,
      timeout: CONFIRM_MS,
    });
  } finally {
    await network.stop();
  }
}

function unconfirmed(damage: LogFault, reason: string): LogFault {
  return new LogFault(
    'damaged',
    `${damage.message}; it was not set aside, because the other nodes may need it: ${reason}`,
    { cause: damage },
  );
}
