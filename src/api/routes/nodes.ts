/** HTTP endpoints for fleet nodes. Nodes are registered and drained through `POST /v1/commands`. */
import { z } from 'zod';
import { COUNT, IDENTIFIER, INDEX, TIME } from '../../projections/state-machine/fields.ts';
import type { ReadonlyTables } from '../../projections/state-machine/projection.ts';
import { WORK } from '../../projections/work-queue/items/work-table.ts';
import type { Page, PageRequest } from '../../projections/tables/page.ts';
import { listNodes, type NodeView, nodeView } from '../../projections/nodes/node-queries.ts';
import { NODE_LEVELS, NODE_STATES } from '../../projections/nodes/node-table.ts';
import { type Load, LOAD, loadScore } from '../../protocols/fleet/report.ts';
import { pageOf } from '../responses/parts.ts';
import type { Endpoint } from '../endpoint/endpoint.ts';
import { HEARTBEAT } from './heartbeat.ts';
import { list, LIST } from '../endpoint/list.ts';
import { HISTORY_QUERY, NodeHistory, nodeHistory } from './node-history.ts';
import { fetchingQuery, longQuery, query, resourceOr404 } from '../endpoint/query.ts';
import { command } from '../endpoint/write.ts';
import { OWN_NAME } from '../endpoint/machine-limits.ts';

const STATE = z
  .enum(NODE_STATES)
  .describe('The state in the log. `suspect`: it did not answer and may be dead.');

const FleetNode = z
  .object({
    node_id: z.string(),
    roles: z.array(z.string()).describe('The roles of the node. Its operator chooses the names.'),
    gpu_model: z.string().nullable().describe('Null: it has no GPU.'),
    gpu_count: COUNT.describe('Its GPUs.'),
    cpu_milli: COUNT.describe('Its CPUs, in thousandths.'),
    memory_mib: COUNT.describe('Its memory in MiB.'),
    datacenter: z.string().nullable().describe('The location.'),
    addresses: z.array(z.string()).describe('Its addresses, best first.'),
    version: z.string().nullable().describe('Its version of Quorate.'),
    worker: z
      .object({
        queues: z.array(z.string()).describe('The queues that it claims from.'),
        work_types: z.array(z.string()).nullable().describe('Its types of work; null: any.'),
        capabilities: z.array(z.string()).describe('Labels that items of work can require.'),
      })
      .nullable()
      .describe('The work that it claims; null: it runs no worker.'),
    reports: z.boolean().describe('It sends heartbeats. If they stop, the node counts as dead.'),
    state: STATE,
    incarnation: COUNT.describe('Rises when the node refutes a false report about it.'),
    is_drained: z.boolean().describe('It gets no new work.'),
    level: z
      .enum(NODE_LEVELS)
      .describe('Its load and health. Unless `normal`, it gets items last, and no jobs.'),
    benched_until: TIME.nullable().describe(
      'It failed items that others completed, and gets no work until then; null: it is not benched.',
    ),
    slowed_until: TIME.nullable().describe(
      'It fails item after item, and gets the next one no sooner; null: it does not have to wait.',
    ),
    can_accept_jobs: z
      .boolean()
      .describe('It is alive, at the level `normal`, and neither drained nor benched.'),
    registered_index: INDEX.describe('The entry that first registered it.'),
    state_since: TIME.describe('The time of its last change of state.'),
    died_at: TIME.nullable().describe('When it was last found dead; null: never.'),
    entry_index: INDEX.describe('The entry that changed it last.'),
    changed_index: INDEX,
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

function withLoads(
  loads: ReadonlyMap<string, Load | null>,
  tables: ReadonlyTables,
  page: Page<NodeView>,
): Page<ListedNode> {
  const rows = page.rows.map((row) => ({
    ...row,
    ...loadFields(loads.get(row.node_id) ?? null, row),
    held: [...tables.of(WORK).select('by_holder', [row.node_id])].length,
  }));
  return { ...page, rows };
}

export const NODES: readonly Endpoint[] = [
  fetchingQuery({
    path: '/v1/nodes',
    operation: 'listNodes',
    summary: 'List the nodes of the fleet.',
    response: pageOf(ListedNode).meta({ id: 'FleetNodePage', description: 'A page of nodes.' }),
    query: { ...LIST, state: STATE.optional() },
    consistency: 'local',
    reply: async ({ serving, group, query: { state, ...asked } }) => {
      const read = (page: PageRequest) => listNodes(group.machine.tables, { ...page, state });
      const names = read({ limit: asked.limit, after: asked.cursor }).rows.map(
        (row) => row.node_id,
      );
      const { peers, fleet } = serving.node;
      const found = (await peers?.loadsOf(names)) ?? names.map((name) => fleet.loadOf(name));
      const loads = new Map(names.map((name, place) => [name, found[place] ?? null]));
      return () => list(asked, (page) => withLoads(loads, group.machine.tables, read(page)));
    },
  }),
  query({
    path: '/v1/nodes/{node_id}',
    operation: 'getNode',
    summary: 'Get a node of the fleet.',
    machines: OWN_NAME,
    response: FleetNode,
    params: { node_id: IDENTIFIER },
    consistency: 'linearizable',
    problems: ['not-found'],
    reply: ({ group, params, incoming }) => {
      const view = nodeView(group.machine.tables, params.node_id);
      return resourceOr404(`node with the id ${params.node_id}`, view, incoming);
    },
  }),
  longQuery({
    path: '/v1/nodes/{node_id}/history',
    operation: 'getNodeHistory',
    summary: 'Get the changes of a node, newest first.',
    response: NodeHistory,
    params: { node_id: IDENTIFIER },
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
