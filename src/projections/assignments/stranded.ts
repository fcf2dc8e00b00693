/** Finds the assignments that are still on a node that died or left, because no node could take them or too many had to move. */
import { type NodeRow, NODES } from '../nodes/node-table.ts';
import {
  type Due,
  type Moment,
  NOTHING_DUE,
  type ReadonlyTables,
} from '../state-machine/projection.ts';
import { ASSIGNMENTS } from './assignment-table.ts';
import { hasEligibleNode } from './next-node.ts';

/** The rules version since which a duty moves stranded assignments. */
export const STRANDED_MOVES_SINCE = 3;

/** Maximum number of nodes per round of duties. Each gets an entry of its own. */
const NODES_PER_ROUND = 10;

export function isGoneNode(tables: ReadonlyTables, node_id: string): boolean {
  const state = tables.of(NODES).get(node_id)?.state;
  return state === 'dead' || state === 'left';
}

/** Returns the ids of the gone nodes that have active assignments. Walks the shorter of the two sets. */
function strandedNodes(tables: ReadonlyTables): readonly string[] {
  const nodes = tables.of(NODES);
  const busy = tables.of(ASSIGNMENTS).counts('active_on_node');
  if (busy.size <= nodes.count('state', 'dead') + nodes.count('state', 'left'))
    return [...busy.keys()].filter((node_id) => isGoneNode(tables, node_id));
  const gone: NodeRow[] = [
    ...nodes.select('by_state', ['dead']),
    ...nodes.select('by_state', ['left']),
  ];
  return gone.map(({ node_id }) => node_id).filter((node_id) => busy.has(node_id));
}

export function dueMoves(tables: ReadonlyTables, { rules, at }: Moment): Due {
  const stranded = rules < STRANDED_MOVES_SINCE ? [] : strandedNodes(tables);
  if (stranded.length === 0 || !hasEligibleNode(tables)) return NOTHING_DUE;
  const first = stranded.toSorted().slice(0, NODES_PER_ROUND);
  return {
    duties: first.map((node_id) => ({ type: 'move_assignments', data: { node_id } })),
    next_at: at,
  };
}
