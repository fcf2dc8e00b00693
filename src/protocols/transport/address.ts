/**
 * Parses and formats peer addresses. The supported formats are:
 *
 * ```
 *   host:port   10.0.0.7:4321   [fd00::7]:4321          TCP
 *   ws://host:port   wss://host:port/v1/peers           a websocket on the HTTP port; the default path is /v1/peers
 * ```
 */
import { BlockList, isIPv6 } from 'node:net';

const WEBSOCKET_PATH = '/v1/peers';
const TCP = /^(?:\[([0-9a-fA-F:.%\w]+)\]|([^\s:/[\]]+)):(\d{1,5})$/;
const PORT_MAX = 65_535;
/** Matches 127.0.0.0/8 (also in IPv4-mapped form), ::1 and `localhost`. */
const LOOPBACK = /^(?:(?:::ffff:)?127(?:\.\d{1,3}){3}|::1|localhost)$/;

export type Target =
  | { readonly kind: 'tcp'; readonly host: string; readonly port: number }
  | { readonly kind: 'websocket'; readonly url: string; readonly host: string };

/** Returns undefined if the address is invalid. */
export function parseAddress(address: string): Target | undefined {
  return /^wss?:\/\//.test(address) ? websocketTarget(address) : tcpTarget(address);
}

function tcpTarget(address: string): Target | undefined {
  const [, v6, name, digits] = TCP.exec(address) ?? [];
  const port = Number(digits);
  return isPort(port) ? { kind: 'tcp', host: String(v6 ?? name), port } : undefined;
}

function isPort(port: number): boolean {
  return port > 0 && port <= PORT_MAX;
}

function websocketTarget(address: string): Target | undefined {
  if (!URL.canParse(address)) return undefined;
  const url = new URL(address);
  if (url.pathname === '/') url.pathname = WEBSOCKET_PATH;
  const host = url.hostname.replace(/^\[|\]$/g, '');
  return { kind: 'websocket', url: url.href, host };
}

/** Reports whether the host is a loopback address. */
export function isLoopback(host: string): boolean {
  return LOOPBACK.test(host);
}

/** Formats a connection's remote end as `host:port` for messages. The host is undefined once the socket is closed. */
export function formatEndpoint(host: string | undefined, port: number | undefined): string {
  if (host === undefined) return 'somewhere';
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** The private ranges of RFC 1918, RFC 4193 and RFC 6598. Overlay networks such as Tailscale use the last one. */
const PRIVATE = new BlockList();
PRIVATE.addSubnet('10.0.0.0', 8);
PRIVATE.addSubnet('172.16.0.0', 12);
PRIVATE.addSubnet('192.168.0.0', 16);
PRIVATE.addSubnet('100.64.0.0', 10);
PRIVATE.addSubnet('fc00::', 7, 'ipv6');

/** Moves public addresses and host names to the front, and keeps the order otherwise. */
export function publicFirst<Place extends { readonly host: string }>(
  places: readonly Place[],
): readonly Place[] {
  const rank = ({ host }: Place): number =>
    Number(isLoopback(host) || PRIVATE.check(host, isIPv6(host) ? 'ipv6' : 'ipv4'));
  return places.toSorted((one, other) => rank(one) - rank(other));
}
