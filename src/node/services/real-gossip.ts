/**
 * Starts gossip on a real network for nodes, agents and workers. Resolves the addresses, opens the port, and dials
 * relays.
 */
import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { WebSocket } from 'ws';
import { RELAY_ROUTE, relayLink } from '../../api/server/relay.ts';
import { SWIM_PORT } from '../../config/membership.ts';
import { STREAM_BYTES_MAX } from '../../protocols/swim/core/codec.ts';
import { ADDRESSES_MAX, MEMBER_ID_MAX } from '../../protocols/swim/core/messages.ts';
import { Gossip, type GossipOptions } from '../../protocols/swim/gossip.ts';
import { NO_NETWORK, type RelayLink } from '../../protocols/swim/network.ts';
import type { Relays } from '../../protocols/swim/relay.ts';
import { GossipSockets } from '../../protocols/swim/sockets.ts';
import {
  formatEndpoint,
  isLoopback,
  parseAddress,
  publicFirst,
} from '../../protocols/transport/address.ts';
import { readProxyChoice } from '../../base/env-proxy.ts';
import { dialThrough } from '../../base/proxy-websocket.ts';
import { realClock } from '../../base/real-clock.ts';

export interface RealGossipOptions extends Pick<
  GossipOptions,
  'node_id' | 'keys' | 'timing' | 'listener'
> {
  /**
   * The addresses to advertise, as `host` or `host:port`, in order of preference. If the list is empty, no port is
   * opened.
   */
  readonly advertised: readonly string[];
  /** The host to bind. Default: loopback if only loopback is advertised, otherwise all interfaces. */
  readonly host?: string | undefined;
  /** The port to bind. Default: the standard gossip port, or a free port if that one is in use. */
  readonly port: number | undefined;
  readonly preferPublic?: boolean;
  readonly relays: Omit<Relays, 'dial'>;
}

interface HostAndPort {
  readonly host: string;
  /** The external port, if a router or container maps the bound port to another one. */
  readonly port?: number;
}

/** @throws if no advertised name can be resolved, or the port cannot be opened */
export async function startGossip(
  options: RealGossipOptions,
): Promise<{ gossip: Gossip; port: number | undefined }> {
  const { network, addresses, port } = await openNetwork(options);
  const relays = { ...options.relays, dial };
  const id = randomInt(1, MEMBER_ID_MAX);
  return {
    port,
    gossip: new Gossip({
      ...options,
      id,
      network,
      addresses,
      relays,
      clock: realClock,
      random: Math.random,
    }),
  };
}

type Listening = Pick<GossipOptions, 'network' | 'addresses'> & { readonly port?: number };

async function openNetwork(options: RealGossipOptions): Promise<Listening> {
  if (options.advertised.length === 0) return { network: NO_NETWORK, addresses: [] };
  const places = await resolveHosts(options.advertised);
  const network = await openSockets(options.host ?? listenHost(places), options.port);
  const ordered = options.preferPublic === true ? publicFirst(places) : places;
  const addresses = new Set(
    ordered.map(({ host, port = network.port }) => formatEndpoint(host, port)),
  );
  return { network, addresses: [...addresses].slice(0, ADDRESSES_MAX), port: network.port };
}

/** Resolves host names and skips those that fail, such as the name of an overlay network that is down. */
async function resolveHosts(advertised: readonly string[]): Promise<readonly HostAndPort[]> {
  const found = await Promise.allSettled(
    advertised
      .map(parseHostAndPort)
      .map(async (place) => ({ ...place, host: (await lookup(place.host)).address })),
  );
  const places = found.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
  if (places.length > 0) return places;
  throw new Error(
    `${advertised.join(', ')} cannot be resolved; give an IP address of this machine`,
  );
}

function parseHostAndPort(text: string): HostAndPort {
  return (
    parseAddress(text.replace(/^http(?=s?:\/\/)/, 'ws')) ?? { host: text.replace(/^\[|\]$/g, '') }
  );
}

function listenHost(places: readonly HostAndPort[]): string {
  const hosts = places.map(({ host }) => host);
  if (hosts.every(isLoopback)) return String(hosts[0]);
  return hosts.some((host) => isIP(host) === 6) ? '::' : '0.0.0.0';
}

function openSockets(host: string, port: number | undefined): Promise<GossipSockets> {
  const open = (port: number): Promise<GossipSockets> =>
    GossipSockets.open({ host, port }, realClock);
  const opening = port === undefined ? open(SWIM_PORT).catch(() => open(0)) : open(port);
  return opening.catch(({ message }: Error) => {
    throw new Error(`${message}; free the port, or choose another one with --swim-port`);
  });
}

/** Expands a wildcard host to the IPv4 addresses of all external interfaces. */
export function expandWildcard(host: string): readonly string[] {
  if (host !== '0.0.0.0' && host !== '::') return [host];
  const all = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
  const outer = all.filter(({ internal, family }) => !internal && family === 'IPv4');
  return outer.length === 0 ? ['127.0.0.1'] : outer.map(({ address }) => address);
}

/** Returns the local addresses that the OS would use to reach the given addresses. Sends no packets. */
export async function findSourceAddresses(
  addresses: readonly string[],
): Promise<readonly string[]> {
  const found = await Promise.all(
    addresses.map((address) => findSourceAddress(parseHostAndPort(address))),
  );
  return [...new Set(found.flat())];
}

async function findSourceAddress({ host }: HostAndPort): Promise<readonly string[]> {
  const socket = createSocket(isIP(host) === 6 ? 'udp6' : 'udp4');
  try {
    socket.connect(SWIM_PORT, host);
    await once(socket, 'connect');
    return [socket.address().address];
  } catch {
    return [];
  } finally {
    socket.close();
  }
}

/** How long a proxy may take to open the tunnel to a relay. */
const TUNNEL_MS = 10_000;

function dial(url: string): RelayLink {
  const { origin, pathname } = new URL(url);
  const target = origin.replace(/^http/, 'ws') + pathname.replace(/\/$/, '') + RELAY_ROUTE;
  const options = { perMessageDeflate: false, maxPayload: STREAM_BYTES_MAX };
  return relayLink(
    dialThrough(readProxyChoice(process), {
      url: target,
      timeout: TUNNEL_MS,
      create: (route) => new WebSocket(target, { ...options, ...route }),
    }),
  );
}
