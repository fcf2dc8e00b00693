/**
 * The health of each datacenter, derived from the nodes registered in it. Jobs go to the first datacenter in the list.
 *
 * ```
 *  healthy   at least half of the managers and of the workers are alive and not degraded
 *  busy      like healthy, but no worker accepts more work
 *  degraded  most managers or most workers are degraded or not alive
 *  unhealthy no manager is alive, or no worker is alive
 * ```
 */
import { z } from 'zod';
import type { ReadonlyTables } from '../state-machine/projection.ts';
import { type NodeRow, NODES } from './node-table.ts';
import { COUNT } from '../state-machine/fields.ts';

/** Health states, best first. */
export const HEALTH_STATES = ['healthy', 'busy', 'degraded', 'unhealthy'] as const;
export type Health = (typeof HEALTH_STATES)[number];

export const Datacenter = z
  .object({
    dc_id: z.string().describe('The name of the datacenter.'),
    health: z
      .enum(HEALTH_STATES)
      .describe('The health of the datacenter. Prefer a healthy one for new jobs.'),
    managers: COUNT.describe('Managers that are alive.'),
    workers: COUNT.describe('Workers that are alive.'),
    free_workers: COUNT.describe('Workers that can take more work.'),
  })
  .meta({ id: 'Datacenter', description: 'A datacenter, with the health of its nodes.' });
export type DatacenterView = Readonly<z.output<typeof Datacenter>>;

/** Returns the datacenters of all registered nodes, sorted by health (best first) and then by name. */
export function listDatacenters(tables: ReadonlyTables): readonly DatacenterView[] {
  const byName = new Map<string, NodeRow[]>();
  for (const node of tables.of(NODES).rows()) {
    if (node.datacenter === null) continue;
    const nodes = byName.get(node.datacenter);
    if (nodes === undefined) byName.set(node.datacenter, [node]);
    else nodes.push(node);
  }
  return [...byName].map(([dc_id, nodes]) => datacenterOf(dc_id, nodes)).toSorted(bestFirst);
}

function bestFirst(one: DatacenterView, other: DatacenterView): number {
  const rank = HEALTH_STATES.indexOf(one.health) - HEALTH_STATES.indexOf(other.health);
  if (rank !== 0) return rank;
  return one.dc_id < other.dc_id ? -1 : 1;
}

function datacenterOf(dc_id: string, nodes: readonly NodeRow[]): DatacenterView {
  const managers = nodes.filter(({ roles }) => roles.includes('manager'));
  const workers = nodes.filter(isWorker);
  const free = workers.filter(isFree);
  return {
    dc_id,
    health: healthOf(managers, workers),
    managers: managers.filter(isAlive).length,
    workers: workers.filter(isAlive).length,
    free_workers: free.length,
  };
}

/** Reports whether a node is a worker. A node without roles counts as a worker. */
function isWorker({ roles }: NodeRow): boolean {
  return roles.includes('worker') || roles.length === 0;
}

function isAlive({ state }: NodeRow): boolean {
  return state === 'alive';
}

function isHealthy(node: NodeRow): boolean {
  return isAlive(node) && node.level !== 'degraded';
}

function isFree(node: NodeRow): boolean {
  return isAlive(node) && node.level === 'normal' && !node.is_drained;
}

export function healthOf(managers: readonly NodeRow[], workers: readonly NodeRow[]): Health {
  const both = [managers, workers];
  if (both.some((nodes) => !nodes.some(isAlive))) return 'unhealthy';
  if (both.some((nodes) => nodes.filter(isHealthy).length * 2 < nodes.length)) return 'degraded';
  return workers.some(isFree) ? 'healthy' : 'busy';
}
