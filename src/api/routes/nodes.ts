/** HTTP endpoints for fleet nodes. Nodes are registered and drained through `POST /v1/commands`. */
import { z } from 'zod';
import { COUNT, NODE_ID } from '../../projections/state-machine/fields.ts';
import type { ReadonlyTables } from '../../projections/state-machine/projection.ts';
import { isGranted, WORK, type WorkRow } from '../../projections/work-queue/items/work-table.ts';
import type { PageRequest } from '../../projections/tables/page.ts';
import { listNodes, type NodeView, nodeView } from '../../projections/nodes/node-queries.ts';
import { NODES as NODE_TABLE } from '../../projections/nodes/node-table.ts';
import { type Load, LOAD, loadScore } from '../../protocols/fleet/report.ts';
import { pageOf } from '../responses/parts.ts';
import type { Endpoint } from '../endpoint/endpoint.ts';
import { HEARTBEAT } from './heartbeat.ts';
import { list, LIST } from '../endpoint/list.ts';
import { fits, type ListRows, watchable } from '../endpoint/list-query.ts';
import { dependsOn, rowsOf } from '../endpoint/list-source.ts';
import { HISTORY_QUERY, NodeHistory, nodeHistory } from './node-history.ts';
import { fetchingQuery, longQuery, query, resourceOr404 } from '../endpoint/query.ts';
import { command } from '../endpoint/write.ts';
import { OWN_NAME } from '../endpoint/machine-limits.ts';

const FleetNode = NODE_TABLE.schema
  .extend({
    can_accept_jobs: z
      .boolean()
      .describe('It is alive, at the level `normal`, and neither drained nor benched.'),
  })
  .meta({ id: 'FleetNode', description: 'A node of the fleet.' });

/** A node with its load. Only lists include the load, because heartbeats do not change the ETag of a single node. */
export interface ListedNode extends NodeView {
  readonly load: Load | null;
  /** The load in percent that is compared with `LOAD_MAX_FOR_NEW_JOBS`. Null if `load` is null. */
  readonly load_score: number | null;
  /** The number of items that it holds. */
  readonly held: number;
}

const ListedNode = FleetNode.extend({
  load: LOAD.nullable().describe(
    'Its load in the last heartbeat. Null if it is silent, if no leader answers, and in the past.',
  ),
  load_score: z
    .number()
    .nullable()
    .describe(
      'The highest of `cpu_percent`, `memory_percent` and the load average in percent of its CPUs (of ten, if it names none). Null if `load` is null.',
    ),
  held: COUNT.describe('The items that it holds.'),
}).meta({ id: 'ListedFleetNode', description: 'A node of the fleet, with its load.' });

function loadFields(load: Load | null, node: NodeView): Pick<ListedNode, 'load' | 'load_score'> {
  if (load === null) return { load: null, load_score: null };
  return { load, load_score: Math.round(10 * loadScore(load, node)) / 10 };
}

function listed(tables: ReadonlyTables, node: NodeView, load: Load | null): ListedNode {
  const held = [...tables.of(WORK).select('by_holder', [node.node_id])].length;
  return { ...node, ...loadFields(load, node), held };
}

function holderOf(row: WorkRow): string | undefined {
  return isGranted(row) ? row.claimed_by : undefined;
}

const FILTERS = { state: FleetNode.shape.state.optional().describe('Only nodes in this state.') };

/** The nodes without their load, which is not in the log. */
const ROWS: ListRows<typeof FILTERS, NodeView, ListedNode> = {
  filters: FILTERS,
  page: ({ tables }, { state }, request) => {
    const { rows, next } = listNodes(tables, { ...request, state });
    return { rows: rows.map((node) => listed(tables, node, null)), next };
  },
  matcher: (filter) => (node) => fits(node.state, filter.state),
  key: (node) => node.node_id,
  source: {
    dependencies: [
      rowsOf(NODE_TABLE),
      dependsOn(WORK, (row) => [holderOf(row) ?? []].flat(), holderOf),
    ],
    row: ({ tables }, node_id) => nodeView(tables, node_id),
    view: ({ tables }, node) => listed(tables, node, null),
  },
};

const LIST_NODES = fetchingQuery({
  path: '/v1/nodes',
  operation: 'listNodes',
  summary: 'List the nodes of the fleet.',
  response: pageOf(ListedNode).meta({ id: 'FleetNodePage', description: 'A page of nodes.' }),
  query: { ...LIST, ...FILTERS },
  consistency: 'local',
  reply: async ({ serving, group, query: { state, ...asked } }) => {
    const read = (page: PageRequest) => listNodes(group.machine.tables, { ...page, state });
    const names = read({ limit: asked.limit, after: asked.cursor }).rows.map((row) => row.node_id);
    const { peers, fleet } = serving.node;
    const found = (await peers?.loadsOf(names)) ?? names.map((name) => fleet.loadOf(name));
    const loads = new Map(names.map((name, place) => [name, found[place] ?? null]));
    const withLoad = (node: NodeView): ListedNode =>
      listed(group.machine.tables, node, loads.get(node.node_id) ?? null);
    return () =>
      list(asked, (page) => {
        const { rows, next } = read(page);
        return { rows: rows.map(withLoad), next };
      });
  },
});

export const NODES: readonly Endpoint[] = [
  watchable(LIST_NODES, ROWS),
  query({
    path: '/v1/nodes/{node_id}',
    operation: 'getNode',
    summary: 'Get a node of the fleet.',
    machines: OWN_NAME,
    response: FleetNode,
    params: { node_id: NODE_ID },
    consistency: 'linearizable',
    problems: ['not-found'],
    reply: ({ group, params, incoming }) => {
      const view = nodeView(group.machine.tables, params.node_id);
      return resourceOr404(`node with the id ${params.node_id}`, view, { group, incoming });
    },
  }),
  longQuery({
    path: '/v1/nodes/{node_id}/history',
    operation: 'getNodeHistory',
    summary: 'Get the changes of a node, newest first.',
    response: NodeHistory,
    params: { node_id: NODE_ID },
    query: HISTORY_QUERY,
    consistency: 'linearizable',
    problems: ['not-found'],
    reply: ({ group, params, query: wanted }) => nodeHistory(group, params.node_id, wanted),
  }),
  {
    ...command({
      method: 'POST',
      path: '/v1/nodes/{node_id}/unbench',
      type: 'unbench_node',
      problems: ['not-found', 'upgrade-required'],
    }),
    operation: 'unbenchNode',
  },
  HEARTBEAT,
];
