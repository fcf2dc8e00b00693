/** Derives peer liveness and quorum status from this node's links and from the log. */
import { NODES } from '../../projections/nodes/node-table.ts';
import type { LinkStatus } from '../../protocols/transport/network.ts';
import type { ServedNode } from './served-node.ts';

/** Returns the ids of the other members that this node is connected to. */
export function alivePeers({ nodeId, main, peering }: ServedNode): readonly string[] {
  if (peering === undefined) return [];
  const { voters, learners } = main.status();
  const up = new Set(
    peering
      .links()
      .filter(isUp)
      .map(({ node_id }) => node_id),
  );
  return [...voters, ...learners].filter((id) => id !== nodeId && up.has(id));
}

/**
 * Returns the number of other machines that are alive. Members count by their links, and the rest of the fleet as the
 * log has it. Without a leader nobody records deaths, so only members count.
 */
export function countAlivePeers(node: ServedNode): number {
  const { main, nodeId } = node;
  const linked = alivePeers(node).length;
  if (main.leader === undefined) return linked;
  const { voters, learners } = main.status();
  const members = new Set([nodeId, ...voters, ...learners]);
  const alive = [...main.machine.tables.of(NODES).select('by_state', ['alive'])];
  return linked + alive.filter(({ node_id }) => !members.has(node_id)).length;
}

function isUp({ state }: LinkStatus): boolean {
  return state === 'up';
}

export interface Quorum {
  readonly alive: number;
  /** The quorum size, which is a majority of the voters. */
  readonly size: number;
}

export function quorumOf(node: ServedNode): Quorum {
  const { voters } = node.main.status();
  const alive = new Set([node.nodeId, ...alivePeers(node)]);
  return {
    alive: voters.filter((voter) => alive.has(voter)).length,
    size: Math.floor(voters.length / 2) + 1,
  };
}

export function hasQuorum({ alive, size }: Quorum): boolean {
  return alive >= size;
}
