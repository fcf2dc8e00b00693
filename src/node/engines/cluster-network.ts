/** Starts a node's peer network with its cluster settings and the real clock, and dials websockets to peers. */
import type { Logger } from 'pino';
import type { ClusterConfig } from '../../config/cluster.ts';
import { readTls } from '../../config/tls-files.ts';
import { Router, type RouterOptions } from '../../protocols/transport/router.ts';
import type { TlsSource } from '../../protocols/transport/certificates.ts';
import { TcpNetwork } from '../../protocols/transport/tcp-network.ts';
import { realClock } from '../../base/real-clock.ts';
import { WebSocket } from 'ws';
import type { Route } from '../../protocols/transport/host-resolver.ts';
import type { Websocket } from '../../protocols/transport/websocket-stream.ts';

export interface ClusterNetworkOptions {
  readonly nodeId: string;
  readonly storeId: string;
  /** Returns the cluster id, or undefined if the store does not have one yet. */
  readonly clusterId: () => string | undefined;
  readonly cluster: ClusterConfig;
  readonly listen: { readonly host: string; readonly port: number };
  readonly logger: Logger;
}

export interface ClusterNetwork {
  readonly exchange: Router;
  readonly network: TcpNetwork;
}

/** Returns the options of a router that logs what it does not understand. */
export function routerOptions(logger: Logger): RouterOptions {
  return { onNoise: (from, error) => logger.warn({ from, err: error }, 'peer_not_understood') };
}

/** @throws TlsFileError, or a listen error if the port is in use or the address is not local. */
export async function startNetwork(
  options: ClusterNetworkOptions,
  exchange = new Router(routerOptions(options.logger)),
): Promise<ClusterNetwork> {
  const { cluster, logger } = options;
  const network = await TcpNetwork.start({
    ...options,
    secret: cluster.secret,
    formerSecret: cluster.formerSecret,
    seeds: cluster.seeds,
    preferPublic: cluster.preferPublic,
    ...tlsOf(options),
    websocket: dialWebsocket,
    clock: realClock,
    random: Math.random,
    events: exchange,
    onError: (error) => logger.warn({ err: error }, 'network'),
  });
  exchange.use(network);
  return { exchange, network };
}

function tlsOf(options: ClusterNetworkOptions): { readonly tls?: TlsSource } {
  const { nodeId, cluster, logger } = options;
  const { tls: files } = cluster;
  if (files === undefined) return {};
  return {
    tls: {
      read: () => readTls(files, nodeId),
      renewed: (valid_to) => logger.info({ valid_to }, 'certificate_renewed'),
    },
  };
}

// Websockets carry peer traffic across networks that only allow HTTP.

/** Peer messages are at most 128 KiB (`websocket-stream.ts`). A message above this limit closes the connection. */
const MESSAGE_BYTES_MAX = 256 * 1024;

export function dialWebsocket(url: string, route?: Route): Websocket {
  return new WebSocket(url, { ...route, perMessageDeflate: false, maxPayload: MESSAGE_BYTES_MAX });
}
