/**
 * A preload that redirects a node's connections to its peers through proxies.
 *
 * The settings and the log keep the real addresses, so a membership change cannot bypass the proxies.
 */
import type { Mesh } from '../faults/mesh.ts';

const SOURCE = `
  import { Socket } from 'node:net';
  const ways = new Map(JSON.parse(process.env.CAMPAIGN_WAYS));
  const { connect } = Socket.prototype;
  Socket.prototype.connect = function (...words) {
    const options = Array.isArray(words[0]) ? words[0][0] : words[0];
    const port = ways.get(Number(options?.port));
    if (port !== undefined) options.port = port;
    return connect.apply(this, words);
  };
`;

/** Flags of Node.js. */
export const REROUTE: readonly string[] = [
  '--import',
  `data:text/javascript,${encodeURIComponent(SOURCE)}`,
];

/** Returns the environment that maps the port of each peer to its proxy, for the node `dialler`. */
export function rerouteEnv(
  mesh: Mesh,
  dialler: string,
  peers: readonly { readonly id: string; readonly raftPort: number }[],
): Readonly<Record<string, string>> {
  const others = peers.filter(({ id }) => id !== dialler);
  const ways = others.map(({ id, raftPort }) => [raftPort, mesh.port(dialler, id)]);
  return { CAMPAIGN_WAYS: JSON.stringify(ways) };
}
