/** The gossip service of a node. It derives the keys, finds the other nodes, and invites agents. */
import { randomUUID } from 'node:crypto';
import type { Logger } from 'pino';
import type { ServedSwim } from '../../api/state/served-node.ts';
import type { Config } from '../../config/config.ts';
import type { SwimConfig } from '../../config/membership.ts';
import { NO_CLUSTER } from '../../log/store/identity.ts';
import type { Log } from '../../log/log.ts';
import type { Group } from '../../protocols/group/group.ts';
import { Loop, type LoopStatus } from '../../base/loop.ts';
import { MEMBERS_MAX } from '../../protocols/swim/core/members.ts';
import type { GossipView } from '../../protocols/fleet/gossip-detector.ts';
import type { Gossip, GossipListener } from '../../protocols/swim/gossip.ts';
import {
  registerSeedHandler,
  requestSeed,
  type Invitation,
} from '../../protocols/swim/invitation.ts';
import { deriveGossipKey } from '../../protocols/swim/packet-cipher.ts';
import { isLoopback, parseAddress } from '../../protocols/transport/address.ts';
import type { NodeRpc } from '../../protocols/transport/router.ts';
import { realClock } from '../../base/real-clock.ts';
import { startGossip, expandWildcard } from './real-gossip.ts';

/** The interval for trying to start gossip and, once it runs, for checking that the leader is a gossip member. */
const LOOK_MS = 1_000;

export interface GossipServiceOptions {
  readonly config: Config;
  readonly log: Pick<Log, 'identity'>;
  readonly main: Group;
  /** The channel for requests to peers, or undefined for a standalone node. */
  readonly exchange: NodeRpc | undefined;
  readonly logger: Logger;
}

export class GossipService implements ServedSwim {
  readonly config: SwimConfig;
  gossip: Gossip | undefined;
  port: number | undefined;
  trouble: string | undefined;
  readonly #options: GossipServiceOptions;
  readonly #loop: Loop;
  #keys: readonly string[] = [];

  constructor(options: GossipServiceOptions) {
    this.#options = options;
    this.config = options.config.membership.swim;
    this.#loop = new Loop({
      name: 'gossip',
      clock: realClock,
      interval: LOOK_MS,
      run: () => this.#look(),
      onError: (error) => this.#failed(error),
    });
    if (options.exchange !== undefined)
      registerSeedHandler(options.exchange, () => this.gossip?.self);
  }

  /** The gossip view of the members, or undefined in `http` mode. */
  get view(): GossipView | undefined {
    const { mode } = this.config;
    return mode === 'http'
      ? undefined
      : {
          mode,
          members: () => this.gossip?.members(),
          takeSuspicions: () => this.gossip?.takeSuspicions() ?? [],
        };
  }

  get invitation(): Invitation | undefined {
    return this.gossip && { keys: this.#keys, seed: this.gossip.self, timing: this.config.timing };
  }

  start(): void {
    if (this.config.mode !== 'http') this.#loop.poke();
  }

  async stop(): Promise<void> {
    await Promise.all([this.gossip?.stop(), this.#loop.stop()]);
    // The last run of the loop may have started gossip.
    await this.gossip?.stop();
  }

  loops(): readonly LoopStatus[] {
    return this.config.mode === 'http' ? [] : [this.#loop.status()];
  }

  async #look(): Promise<void> {
    if (this.gossip === undefined) await this.#begin();
    const seed = await this.#leaderAsSeed();
    if (seed !== undefined) this.gossip?.introduce(seed);
  }

  async #leaderAsSeed(): ReturnType<typeof requestSeed> {
    const { main, exchange } = this.#options;
    if (exchange === undefined || main.leader === undefined || main.isLeader) return undefined;
    return requestSeed(exchange, main.leader);
  }

  async #begin(): Promise<void> {
    const { config, log, logger } = this.#options;
    const { clusterId } = log.identity;
    if (clusterId === NO_CLUSTER) return;
    this.#keys = secretsOf(config).map((secret) => deriveGossipKey(secret, clusterId));
    const { gossip, port } = await startGossip({
      ...this.config,
      node_id: config.nodeId,
      keys: this.#keys,
      host: listenHost(config),
      advertised: advertisedBy(config),
      relays: { urls: this.config.relayPeers, always: true },
      listener: createLoggingListener(logger),
    });
    Object.assign(this, { gossip, port, trouble: undefined });
    logger.info({ mode: this.config.mode, addresses: gossip.self.addresses }, 'gossip_started');
  }

  #failed(error: unknown): void {
    const trouble = `${(error as Error).message}. Heartbeats decide until gossip starts`;
    if (trouble !== this.trouble) this.#options.logger.warn({ trouble }, 'gossip_not_started');
    this.trouble = trouble;
  }
}

function secretsOf(config: Config): readonly string[] {
  const { cluster } = config;
  // A standalone node generates a key at each start. Its agents receive the key with their next heartbeat.
  if (cluster === undefined) return [randomUUID()];
  if (cluster.secret !== undefined)
    return [cluster.secret, cluster.formerSecret].filter((secret) => secret !== undefined);
  if ([listenHost(config), config.host].every(isLoopback)) return [''];
  throw new Error(
    'beyond loopback the gossip key is derived from CLUSTER_SECRET; set it on all nodes',
  );
}

function listenHost(config: Config): string {
  return config.membership.swim.host ?? (config.cluster ?? config).host;
}

function advertisedBy(config: Config): readonly string[] {
  const { addresses, host } = config.membership.swim;
  if (addresses.length > 0) return addresses;
  return (host === undefined ? knownHosts(config) : [host]).flatMap(expandWildcard);
}

/** Returns the hosts that this node advertises to peers, or the HTTP host of a standalone node. */
function knownHosts({ cluster, host }: Config): readonly string[] {
  if (cluster === undefined) return [host];
  const named = cluster.advertised.flatMap((address) => parseAddress(address)?.host ?? []);
  return named.length > 0 ? named : [cluster.advertiseHost];
}

function createLoggingListener(logger: Logger): GossipListener {
  return {
    onEvent: ({ node_id, state, observers }) =>
      logger.debug({ member: node_id, state, observers }, 'gossip_member_changed'),
    onRejected: ({ node_id }) =>
      logger.warn({ member: node_id, limit: MEMBERS_MAX }, 'gossip_member_refused'),
    onRelay: (url) => logger.info({ url }, 'gossip_relayed'),
  };
}
