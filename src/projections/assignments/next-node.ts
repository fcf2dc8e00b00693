/**
 * Chooses a new node for a job whose node died or left. The first choice is the job's best remaining candidate. The
 * fallback is the node with the most GPU power per active job.
 */
import { gpuPower } from '../placement/gpu-power.ts';
import type { ReadonlyTables } from '../state-machine/projection.ts';
import { isLogOnly, type NodeRow, NODES, unavailableReasonOf } from '../nodes/node-table.ts';
import { ASSIGNMENTS } from './assignment-table.ts';
import { firstFit, PLACEMENTS } from './placement.ts';

interface EligibleNode {
  readonly node_id: string;
  readonly power: number;
}

interface EligibleNodes {
  /** Ids of the nodes that can accept a job. */
  readonly able: ReadonlySet<string>;
  /**
   * The least busy eligible nodes, sorted by name. The list has one node per job to move, so no node outside it can
   * become the least busy.
   */
  readonly best: readonly EligibleNode[];
}

/**
 * Returns the nodes that can take over jobs.
 * @param jobs the number of jobs to move
 */
export function findEligibleNodes(tables: ReadonlyTables, jobs: number): EligibleNodes {
  const rows = [...tables.of(NODES).select('by_name', [])];
  const all = rows
    .filter(isEligible)
    .map((row) => ({ node_id: row.node_id, power: powerOf(tables, row) }));
  const best = new Set(rankByLoad(tables, all).slice(0, jobs));
  return {
    able: new Set(all.map(({ node_id }) => node_id)),
    best: all.filter(({ node_id }) => best.has(node_id)),
  };
}

/** Reports whether any node can take over a job. */
export function hasEligibleNode(tables: ReadonlyTables): boolean {
  for (const row of tables.of(NODES).select('by_state', ['alive']))
    if (isEligible(row)) return true;
  return false;
}

function isEligible(row: NodeRow): boolean {
  return !isLogOnly(row) && unavailableReasonOf(row) === undefined;
}

function powerOf(tables: ReadonlyTables, { gpu_model, gpu_count }: NodeRow): number {
  return gpuPower(tables, gpu_model ?? 'CPU') * Math.max(1, gpu_count);
}

/** Returns the id of the node that should take over the job, or undefined if no node can. */
export function chooseNextNode(
  tables: ReadonlyTables,
  job_id: string,
  { able, best }: EligibleNodes,
): string | undefined {
  const { candidates = [] } = tables.of(PLACEMENTS).get(job_id) ?? {};
  const next = firstFit(candidates.filter(({ node_id }) => able.has(node_id)));
  return next === undefined ? rankByLoad(tables, best)[0] : next.node_id;
}

/** Returns the node ids, least busy first. Ties keep their order by name. */
function rankByLoad(tables: ReadonlyTables, takers: readonly EligibleNode[]): readonly string[] {
  const jobsOf = (node_id: string): number =>
    tables.of(ASSIGNMENTS).count('active_on_node', node_id);
  const shares = takers.map(({ node_id, power }) => ({
    node_id,
    share: Math.floor((1000 * power) / (1 + jobsOf(node_id))),
  }));
  return shares.sort((one, other) => other.share - one.share).map(({ node_id }) => node_id);
}
