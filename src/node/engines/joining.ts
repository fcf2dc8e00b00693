/** Wires the join protocol to the settings, the store and the network of a real node. */
import type { Logger } from 'pino';
import type { ClusterConfig } from '../../config/cluster.ts';
import type { Config } from '../../config/config.ts';
import type { Log } from '../../log/log.ts';
import type { Milliseconds } from '../../base/time.ts';
import {
  ClusterJoiner,
  type ClusterJoinerOptions,
} from '../../protocols/membership/cluster-joiner.ts';
import type { LinkStatus } from '../../protocols/transport/network.ts';
import type { Seed } from '../../protocols/transport/seeds.ts';
import { addressesOf, markMustJoin } from './known-peers.ts';
import { realClock } from '../../base/real-clock.ts';

/**
 * How long to listen for an existing cluster. Members of every release redial a lost member at least every 2 s, and the
 * third second allows for the handshake.
 */
const LISTEN_MS: Milliseconds = 3_000;

interface JoiningParts extends Pick<ClusterJoinerOptions, 'self' | 'engine' | 'exchange'> {
  readonly config: Config;
  readonly cluster: ClusterConfig;
  readonly log: Log;
  readonly logger: Logger;
  readonly links: () => readonly LinkStatus[];
  readonly seeds?: () => readonly Seed[];
}

export function createJoining(parts: JoiningParts): ClusterJoiner {
  const { config, cluster, log, logger, self, engine, exchange, links } = parts;
  return new ClusterJoiner({
    self,
    get voters() {
      return votersOf(parts);
    },
    join: cluster.join,
    listenFor: isFindable(cluster) ? LISTEN_MS : 0,
    connected: () => links().flatMap(({ node_id, state }) => (state === 'up' ? [node_id] : [])),
    mustJoin: (members) => markMustJoin(config.dataDir, addressesOf(members, self.id)),
    engine,
    exchange,
    clock: realClock,
    clusterId: () => log.identity.clusterId,
    belong: (clusterId) => log.joinCluster(config.clusterId ?? clusterId),
    isJoining: () => log.identity.isJoining === true,
    isTaken: () => log.identity.isTaken === true,
    taken: () => log.markAccepted(),
    arrived: () => log.markJoined(),
    onProgress: (what) => logger.info({ what }, 'joining'),
  });
}

/**
 * Returns the voters of a new cluster, as far as the seeds are identified. A seed that has not answered is listed under
 * its address. No node has that id, so the cluster is not founded without the seed.
 */
function votersOf({ self, cluster, seeds }: JoiningParts): ClusterJoinerOptions['voters'] {
  const found = seeds?.() ?? cluster.seeds.map((address) => ({ address, nodeId: undefined }));
  const seeded = found.map(({ address, nodeId = address }) => ({
    id: nodeId,
    addresses: [address],
  }));
  const known = [self, ...cluster.peers, ...seeded];
  const ids = cluster.saysVoters ? cluster.voters : known.map(({ id }) => id);
  return [...new Set(ids)].map(
    (id) => known.find((each) => each.id === id) ?? { id, addresses: [] },
  );
}

/**
 * Reports whether this node can get a link to an existing cluster. Members cannot dial a port that the OS has just
 * assigned.
 */
function isFindable({ port, advertised, peers, seeds }: ClusterConfig): boolean {
  return port !== 0 || [...advertised, ...peers, ...seeds].length > 0;
}
