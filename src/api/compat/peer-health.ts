/**
 * Reports the health of other nodes. Cluster members are rated by their links, and fleet nodes by their state in the
 * log.
 *
 * ```
 *  critical   a disconnected member, or a dead node
 *  degraded   a suspect node, or a node whose load or health is not normal
 *  healthy    all other nodes
 * ```
 */
import { listNodes } from '../../projections/nodes/node-queries.ts';
import type { NodeRow } from '../../projections/nodes/node-table.ts';
import type { LinkStatus } from '../../protocols/transport/network.ts';
import type { ServedNode } from '../state/served-node.ts';
import { seconds } from './legacy-route.ts';

/** The maximum number of fleet nodes in the response. `GET /v1/nodes` lists all of them. */
const NODES_SHOWN = 1000;

/** Maps link states to the circuit breaker states of the legacy API. */
const BREAKERS = { up: 'closed', connecting: 'half-open', waiting: 'open' } as const;

type Health = 'healthy' | 'degraded' | 'critical';

interface Peer {
  readonly peer_id: string;
  readonly isMember: boolean;
  readonly link: LinkStatus | undefined;
  readonly row: NodeRow | undefined;
}

function peersOf({ nodeId, main, peering }: ServedNode): readonly Peer[] {
  const { voters, learners } = main.status();
  const members = new Set([...voters, ...learners]);
  const links = new Map((peering?.links() ?? []).map((link) => [link.node_id, link]));
  const page = { after: undefined, limit: NODES_SHOWN };
  const fleet = listNodes(main.machine.tables, page).rows.filter(({ state }) => state !== 'left');
  const rows = new Map(fleet.map((row) => [row.node_id, row]));
  return [...new Set([...members, ...rows.keys()])]
    .filter((id) => id !== nodeId)
    .map((id) => ({
      peer_id: id,
      isMember: members.has(id),
      link: links.get(id),
      row: rows.get(id),
    }));
}

function healthOf(peer: Peer): Health {
  if (isDisconnectedMember(peer)) return 'critical';
  return peer.row === undefined ? 'healthy' : healthInLog(peer.row);
}

function isDisconnectedMember({ isMember, link }: Peer): boolean {
  return isMember && link?.state !== 'up';
}

function healthInLog({ state, level }: NodeRow): Health {
  if (state === 'dead') return 'critical';
  return state === 'suspect' || level !== 'normal' ? 'degraded' : 'healthy';
}

function describePeer(peer: Peer): object {
  const health = healthOf(peer);
  const { peer_id, link } = peer;
  return {
    health: { peer_id, is_degraded: health !== 'healthy', is_critical: health === 'critical' },
    ...(link && { circuit_breaker: { state: BREAKERS[link.state] } }),
  };
}

export function peerHealth(
  node: ServedNode,
  { isTroubledOnly }: { readonly isTroubledOnly: boolean },
): object {
  const peers = peersOf(node).filter((peer) => !isTroubledOnly || healthOf(peer) !== 'healthy');
  const count = (health: Health): number =>
    peers.filter((peer) => healthOf(peer) === health).length;
  return {
    peers: Object.fromEntries(peers.map((peer) => [peer.peer_id, describePeer(peer)])),
    summary: {
      total_peers: peers.length,
      healthy: count('healthy'),
      degraded: count('degraded'),
      critical: count('critical'),
      open_breakers: peers.filter(({ link }) => link?.state === 'waiting').length,
    },
    timestamp: seconds(node.clock.now()),
  };
}
