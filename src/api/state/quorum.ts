/** Derives peer liveness and quorum status from this node's links. */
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
