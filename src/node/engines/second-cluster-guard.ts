/** Wires the second-cluster check to the settings, the data directory and the network of a node. */
import type { Logger } from 'pino';
import type { ClusterConfig } from '../../config/cluster.ts';
import type { Config } from '../../config/config.ts';
import type { Log } from '../../log/log.ts';
import { membersById } from '../../log/format/members.ts';
import type { Check } from '../../protocols/membership/checks.ts';
import {
  type ClusterClaim,
  CLAIM_TOPIC,
  SecondClusterCheck,
  type SecondClusterOptions,
  successorIn,
} from '../../protocols/membership/second-cluster.ts';
import { startNetwork } from './cluster-network.ts';
import { type Conflict, conflictError, markConflict } from './conflict-marker.ts';
import { realClock } from '../../base/real-clock.ts';

export interface SecondClusterGuardOptions extends Pick<
  SecondClusterOptions,
  'engine' | 'exchange' | 'links'
> {
  readonly config: Config;
  readonly cluster: ClusterConfig;
  readonly log: Pick<Log, 'identity'>;
  readonly logger: Logger;
  readonly onFault: (fault: Error) => void;
}

export class SecondClusterGuard implements Check {
  readonly #options: SecondClusterGuardOptions;
  readonly #secondCluster: SecondClusterCheck;
  #stopping: Promise<void> | undefined;
  #hasWarned = false;

  constructor(options: SecondClusterGuardOptions) {
    this.#options = options;
    this.#secondCluster = new SecondClusterCheck({
      ...options,
      identity: () => options.log.identity,
      configuredClusterId: options.config.clusterId,
      peers: options.cluster.peers,
      clock: realClock,
      sendClaim: (addresses, values) => this.#sendClaim(addresses, values),
      onConflict: (claim) => this.#stop(conflictOf(claim)),
    });
  }

  check(): Promise<void> {
    this.#warnOfSettings();
    return this.#secondCluster.check();
  }

  /** Warns once if this node has other members, but would found a cluster alone on an empty directory. */
  #warnOfSettings(): void {
    const { engine, logger } = this.#options;
    if (this.#hasWarned || !this.#foundsAlone() || membersById(engine().members()).size < 2) return;
    this.#hasWarned = true;
    const remedy =
      'on an empty directory this node would begin a second cluster if no member reached it; set JOIN to the addresses of the other members';
    logger.warn({ remedy }, 'settings_name_no_other_voter');
  }

  #foundsAlone(): boolean {
    const { cluster, config } = this.#options;
    const contacts = [...cluster.join, ...cluster.seeds];
    return contacts.length === 0 && cluster.voters.every((id) => id === config.nodeId);
  }

  async #sendClaim(addresses: readonly string[], values: readonly unknown[]): Promise<void> {
    const { cluster, log, logger } = this.#options;
    const { nodeId, storeId } = log.identity;
    const { exchange, network } = await startNetwork({
      nodeId,
      storeId,
      clusterId: () => undefined,
      cluster,
      listen: { host: '127.0.0.1', port: 0 },
      logger,
    });
    // A lost claim is resent in the next round.
    const successors = await Promise.all(
      addresses.map((address) =>
        exchange
          .askNode({ address }, CLAIM_TOPIC, values)
          .then(successorIn)
          .catch(() => undefined),
      ),
    );
    await network.stop();
    const cluster_id = successors.find((id) => id !== undefined);
    if (cluster_id === undefined) return;
    const found = addresses.filter((_, at) => successors[at] === cluster_id);
    await this.#stop({
      cluster_id,
      reported_by: found.join(', '),
      addresses: found,
      is_superseded: true,
    });
  }

  #stop(report: ConflictReport): Promise<void> {
    return (this.#stopping ??= this.#stopServing(report));
  }

  async #stopServing(report: ConflictReport): Promise<void> {
    const { config, log, logger, onFault } = this.#options;
    const conflict = { store_id: log.identity.storeId, ...report };
    await markConflict(config.dataDir, conflict).catch((err: unknown) =>
      logger.error({ err }, 'conflict_marker_not_written'),
    );
    onFault(conflictError(conflict));
  }
}

type ConflictReport = Omit<Conflict, 'store_id'>;

function conflictOf({ from, clusterId, members }: ClusterClaim): ConflictReport {
  const addresses = [...(membersById(members).get(from.nodeId)?.addresses ?? [])];
  return { cluster_id: clusterId, reported_by: from.nodeId, addresses };
}
