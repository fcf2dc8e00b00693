/** Queries on the nodes of the fleet. */
import { type Page, pageOfRows, type PageRequest } from '../tables/page.ts';
import type { ReadonlyTables } from '../state-machine/projection.ts';
import { type NodeRow, NODES, type NodeState, unavailableReasonOf } from './node-table.ts';

export interface NodeView extends NodeRow {
  /** True if the node is alive, not drained or benched, and neither degraded nor overloaded. */
  readonly can_accept_jobs: boolean;
}

/** Returns the view of a node, or undefined if the node is not registered. */
export function nodeView(tables: ReadonlyTables, node_id: string): NodeView | undefined {
  const row = tables.of(NODES).get(node_id);
  return row && viewOf(row);
}

/** Lists nodes by name. With a state filter, lists them in the order of their last change. */
export function listNodes(
  tables: ReadonlyTables,
  { state, ...page }: PageRequest & { readonly state?: NodeState | undefined },
): Page<NodeView> {
  const selection =
    state === undefined ? { index: 'by_name', prefix: [] } : { index: 'by_state', prefix: [state] };
  const { rows, next } = pageOfRows(tables.of(NODES), selection, page);
  return { rows: rows.map(viewOf), next };
}

function viewOf(row: NodeRow): NodeView {
  return { ...row, can_accept_jobs: unavailableReasonOf(row) === undefined };
}
