/** Describes machines with the items that they run, and counts the GPUs of the fleet. */
import type { ReadonlyTables } from '../state-machine/projection.ts';
import { type NodeRow, NODES, unavailableReasonOf } from '../nodes/node-table.ts';
import { arrivalOf } from '../work-queue/items/pending-items.ts';
import { gpuMilliOf } from '../work-queue/items/shape.ts';
import { WORK, type WorkRow } from '../work-queue/items/work-table.ts';
import { isMachine } from './fleet-alerts.ts';
import type { Sliced } from './slices.ts';

const WHOLE = 1000;
/** The items of one machine that are listed. */
export const LISTED_MAX = 64;

export const CONDITIONS = [
  'alive',
  'suspect',
  'dead',
  'left',
  'drained',
  'benched',
  'degraded',
  'overloaded',
] as const;
export type Condition = (typeof CONDITIONS)[number];

export function conditionOf(row: NodeRow): Condition {
  return unavailableReasonOf(row) ?? 'alive';
}

export interface PlacedItem {
  readonly row: WorkRow;
  readonly gpu_milli: number;
  /** The positions of its GPUs, from 0. */
  readonly gpus: readonly number[];
}

export interface Placement {
  /** The thousandths in use of each GPU. */
  readonly used: readonly number[];
  readonly items: readonly PlacedItem[];
}

/**
 * Places the held items of a machine on its GPUs, oldest claim first, as a worker does: on the fullest GPUs that have
 * room. The log does not record which device a worker chose, so the positions are not device numbers.
 */
export function placeItems(tables: ReadonlyTables, { node_id, gpu_count }: NodeRow): Placement {
  const used = Array.from({ length: gpu_count }, () => 0);
  const items = [...tables.of(WORK).select('by_holder', [node_id])]
    .sort(
      (one, other) => Number(one.token) - Number(other.token) || arrivalOf(one) - arrivalOf(other),
    )
    .map((row) => {
      const gpu_milli = gpuMilliOf(row.requires);
      return { row, gpu_milli, gpus: gpu_milli === 0 ? [] : occupy(used, gpu_milli) };
    });
  return { used, items };
}

function occupy(used: number[], gpu_milli: number): readonly number[] {
  const each = Math.min(gpu_milli, WHOLE);
  const chosen = [...used.entries()]
    .filter(([, milli]) => milli + each <= WHOLE)
    .sort(([, one], [, other]) => other - one)
    .slice(0, gpu_milli / each);
  for (const [gpu, milli] of chosen) used[gpu] = milli + each;
  return chosen.map(([gpu]) => gpu);
}

export const GPU_USES = ['in_use', 'free', 'unavailable'] as const;
type GpuUse = (typeof GPU_USES)[number];

export interface GpuCount {
  readonly model: string | null;
  total: number;
  in_use: number;
  free: number;
  unavailable: number;
}

export interface FleetCount {
  readonly machines: Record<Condition, number>;
  readonly gpus: GpuCount[];
}

/** The conditions in which a machine is granted items. */
const SERVING: ReadonlySet<Condition> = new Set(['alive', 'suspect', 'degraded', 'overloaded']);

export function* countFleet(tables: ReadonlyTables): Sliced<FleetCount> {
  const machines = Object.fromEntries(CONDITIONS.map((one) => [one, 0])) as FleetCount['machines'];
  const byModel = new Map<string | null, GpuCount>();
  for (const row of [...tables.of(NODES).select('by_name', [])].filter(isMachine)) {
    machines[conditionOf(row)] += 1;
    yield row.gpu_count === 0 || row.state === 'left' ? 1 : addGpus(byModel, tables, row);
  }
  return { machines, gpus: [...byModel.values()].sort((one, other) => other.total - one.total) };
}

/** Counts the GPUs of one machine by their use. A machine that has left has none. */
export function useOfGpus(row: NodeRow, { used }: Placement): Readonly<Record<GpuUse, number>> {
  const in_use = used.filter((milli) => milli > 0).length;
  const unused = row.state === 'left' ? 0 : used.length - in_use;
  return isServing(row)
    ? { in_use, free: unused, unavailable: 0 }
    : { in_use, free: 0, unavailable: unused };
}

/** Returns the effort. */
function addGpus(
  byModel: Map<string | null, GpuCount>,
  tables: ReadonlyTables,
  row: NodeRow,
): number {
  const { gpu_model: model, gpu_count } = row;
  const count = byModel.get(model) ?? { model, total: 0, in_use: 0, free: 0, unavailable: 0 };
  const placement = placeItems(tables, row);
  const uses = useOfGpus(row, placement);
  count.total += gpu_count;
  for (const use of GPU_USES) count[use] += uses[use];
  byModel.set(model, count);
  return 1 + placement.items.length;
}

function isServing(row: NodeRow): boolean {
  return SERVING.has(conditionOf(row)) && !row.is_drained && row.benched_until === null;
}
