/** Legacy routes for GPU rankings, background loops, cluster health and metrics. */
import { VERSION } from '../../base/version.ts';
import { gpuPower, gpuPowers } from '../../projections/placement/gpu-power.ts';
import type { ReadonlyTables } from '../../projections/state-machine/projection.ts';
import { listNodes } from '../../projections/nodes/node-queries.ts';
import { type NodeRow, NODES, NODES_MAX } from '../../projections/nodes/node-table.ts';
import { isUnhealthy, type LoopSummary, loopsOf } from '../state/background-loops.ts';
import { content, ok } from '../endpoint/endpoint.ts';
import type { ServedNode } from '../state/served-node.ts';
import { alivePeers } from '../state/quorum.ts';
import {
  LegacyClusterHealth,
  LegacyGpuRankings,
  LegacyLoopHealth,
  LegacyLoops,
} from './responses.ts';
import { seconds, legacyRoute, type LegacyRoute } from './legacy-route.ts';

/** The GPU models that the legacy API ranks. Operators can add others. */
const MODELS = ['GH200', 'H100', 'A100', 'RTX_5090', 'RTX_4090', 'A10', 'CPU'];
/** The number of top-ranked nodes that the legacy API selects for training. */
const TRAINERS_MAX = 5;
/** The disk usage at which the legacy API reports a warning. */
const DISK_WARNING_PERCENT = 85;
const MEMORY_WARNING_PERCENT = 85;

function rankedModels(tables: ReadonlyTables): readonly object[] {
  const added = gpuPowers.tables.flatMap((table) => [...tables.of(table).rows()].map(table.key));
  return [...new Set([...MODELS, ...added])]
    .map((model) => ({ model, power: gpuPower(tables, model) / 1000 }))
    .sort((one, other) => other.power - one.power);
}

interface RankedNode {
  readonly node_id: string;
  readonly gpu_name: string;
  readonly gpu_count: number;
  readonly gpu_power: number;
  /** Whether the node is alive and accepts new work. */
  readonly can_train: boolean;
}

/** Returns the nodes that have GPUs, by descending GPU power. Ties are ordered by name. */
function rankedNodes(tables: ReadonlyTables): readonly RankedNode[] {
  const { rows } = listNodes(tables, { limit: NODES_MAX, after: undefined });
  return rows
    .filter(({ gpu_count }) => gpu_count > 0)
    .map(({ node_id, gpu_model, gpu_count, can_accept_jobs: can_train }) => {
      const gpu_name = gpu_model ?? 'GPU';
      const gpu_power = (gpu_count * gpuPower(tables, gpu_name)) / 1000;
      return { node_id, gpu_name, gpu_count, gpu_power, can_train };
    })
    .sort((one, other) => other.gpu_power - one.gpu_power);
}

function toLegacyLoop(loop: LoopSummary): object {
  const { name, status } = loop;
  const known = 'runs' in loop ? loop : { ...NEVER_RAN, last_error: loop.error };
  return {
    name,
    status,
    running: status !== 'stopped',
    interval: seconds(known.interval_ms),
    stats: {
      total_runs: known.runs,
      successful_runs: known.runs - known.errors,
      failed_runs: known.errors,
      consecutive_errors: known.consecutive_errors,
      success_rate: 100 * known.success_fraction,
      last_error_message: known.last_error ?? '',
      last_run_duration_ms: known.last_duration_ms ?? 0,
    },
  };
}

const NEVER_RAN = {
  runs: 0,
  errors: 0,
  consecutive_errors: 0,
  success_fraction: 0,
  last_duration_ms: null,
  interval_ms: 0,
};

function loopsByName(loops: readonly LoopSummary[]): object {
  return {
    loops: Object.fromEntries(loops.map((loop) => [loop.name, toLegacyLoop(loop)])),
    total_count: loops.length,
  };
}

function healthOf(node: ServedNode): object {
  const { voters, learners, leader_id = null } = node.main.status();
  const members = [...new Set([...voters, ...learners])];
  const alive = new Set([node.nodeId, ...alivePeers(node)]);
  const missing = members.filter((id) => !alive.has(id));
  const machines = [...node.main.machine.tables.of(NODES).rows()].filter(
    ({ node_id, state }) => state !== 'left' && !members.includes(node_id),
  );
  const unhealthy = [
    ...missing.map((node_id) => ({ node_id, issues: [UNREACHED] })),
    ...machines
      .filter(({ state }) => state !== 'alive')
      .map(({ node_id, state }) => ({
        node_id,
        issues: [{ code: state, description: `it is ${state}` }],
      })),
  ];
  const total_nodes = members.length + machines.length;
  const healthy_nodes = total_nodes - unhealthy.length;
  return {
    success: true,
    timestamp: seconds(node.clock.now()),
    leader_id,
    cluster_health: {
      total_nodes,
      healthy_nodes,
      unhealthy_nodes: unhealthy.length,
      health_percent: total_nodes === 0 ? 0 : (100 * healthy_nodes) / total_nodes,
    },
    issues: {
      unhealthy_nodes: unhealthy,
      code_version_mismatches: versionMismatches(node),
      disk_warnings: diskWarnings(node),
      memory_warnings: memoryWarnings(node),
    },
  };
}

const UNREACHED = { code: 'unreachable', description: 'this node has no connection to it' };

function diskWarnings({ nodeId, log }: ServedNode): readonly object[] {
  const disk_percent = 100 * log.usage().disk_fraction;
  return disk_percent < DISK_WARNING_PERCENT ? [] : [{ node_id: nodeId, disk_percent }];
}

function aliveRows({ main }: ServedNode): readonly NodeRow[] {
  return [...main.machine.tables.of(NODES).rows()].filter(({ state }) => state === 'alive');
}

function versionMismatches(node: ServedNode): readonly object[] {
  return aliveRows(node)
    .filter(({ version }) => version !== null && version !== VERSION)
    .map(({ node_id, version }) => ({ node_id, version, expected: VERSION }));
}

function memoryWarnings(node: ServedNode): readonly object[] {
  return aliveRows(node)
    .map(({ node_id }) => ({ node_id, memory_percent: node.fleet.loadOf(node_id)?.memory_percent }))
    .filter(({ memory_percent = 0 }) => memory_percent >= MEMORY_WARNING_PERCENT);
}

export const NODE_ROUTES: readonly LegacyRoute[] = [
  legacyRoute({
    method: 'GET',
    path: '/gpu/rankings',
    operation: 'getGpuRankings',
    summary: 'Rank nodes and GPU models by power.',
    role: 'reader',
    response: LegacyGpuRankings,
    reply: ({ serving: { node } }) => {
      const { tables } = node.main.machine;
      const rankings = rankedNodes(tables);
      const trainers = rankings.filter(({ can_train }) => can_train).slice(0, TRAINERS_MAX);
      return ok({
        rankings,
        training_primary_nodes: trainers.map(({ node_id }) => node_id),
        training_node_count: trainers.length,
        models: rankedModels(tables),
      });
    },
  }),
  legacyRoute({
    method: 'GET',
    path: '/loops/status',
    operation: 'getLoops',
    summary: 'Get the background loops of the node.',
    role: 'reader',
    response: LegacyLoops,
    reply: ({ serving }) => ok(loopsByName(loopsOf(serving.node))),
  }),
  legacyRoute({
    method: 'GET',
    path: '/loops/health',
    operation: 'getLoopHealth',
    summary: 'Get the background loops of the node and the names of those in trouble.',
    role: 'reader',
    response: LegacyLoopHealth,
    reply: ({ serving }) => {
      const loops = loopsOf(serving.node);
      const unhealthy_loops = loops.filter(isUnhealthy).map(({ name }) => name);
      return ok({
        ...loopsByName(loops),
        unhealthy_count: unhealthy_loops.length,
        unhealthy_loops,
      });
    },
  }),
  legacyRoute({
    method: 'GET',
    path: '/cluster/health',
    operation: 'getClusterHealth',
    summary: 'Get the health of the cluster, as the node that is asked sees it.',
    role: 'reader',
    response: LegacyClusterHealth,
    reply: ({ serving }) => ok(healthOf(serving.node)),
  }),
  {
    ...legacyRoute({
      method: 'GET',
      path: '/metrics/prometheus',
      operation: 'getPrometheusMetrics',
      summary: 'Get the metrics of the node, as `/metrics` does.',
      role: 'reader',
      reply: async ({ serving: { metrics } }) =>
        content(await metrics.text(), { 'content-type': metrics.contentType }),
    }),
    produces: ['text/plain'],
  },
];
