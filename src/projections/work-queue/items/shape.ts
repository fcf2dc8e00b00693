/**
 * Eligibility of a claimer for an item. An item's shape is a canonical string of all fields that affect eligibility.
 *
 * Items of the same shape are equivalent for every claimer, so under rules version 1 a claim examines each distinct
 * shape once, however many items wait (`lanes.ts`). Later versions store no shape and read the demand from the item.
 *
 * ```
 *  item ── shapeOf ──▶ string ── demandOf ──▶ Demand ─┐   vetoOf: node, work type, capabilities, GPU
 *    └────────────── demandOfRow ───────────▶         ├─▶ fits:   free resources
 *  filter ──────────── claimerOf ───────────▶ Claimer ┘
 * ```
 */
import { gpuKeys, gpuPower, acceptedGpuKeys } from '../../placement/gpu-power.ts';
import type { Moment, ReadonlyTables } from '../../state-machine/projection.ts';
import type { ClaimFilter } from '../../placement/claim-filter.ts';
import type { Requirements, WorkItem } from './work-item.ts';

/** The rules version in which the index of `pending-items.ts` replaced shapes and lanes. */
export const FIRST_FIT_SINCE = 2;

interface Shaped extends Pick<WorkItem, 'queue' | 'work_type' | 'requires' | 'target_node'> {
  readonly excluded_nodes: readonly string[];
}

/** Resources that an item needs or a claimer has free. `gpu_share_milli` is in thousandths of one GPU. */
export interface Amounts {
  readonly gpus: number;
  readonly gpu_share_milli: number;
  readonly cpu_milli: number;
  readonly memory_mib: number;
}

/** The parsed form of a shape. */
export interface Demand extends Amounts {
  readonly queue: string;
  readonly work_type: string;
  readonly target_node: string | null;
  readonly excluded_nodes: readonly string[];
  readonly capabilities: readonly string[];
  readonly gpu_models: readonly string[];
  readonly gpu_power_milli: number;
}

/** The machine that makes a claim, with its filter and free resources. */
export interface Claimer {
  readonly node_id: string;
  readonly queues: readonly string[];
  /** The accepted work types, or null for any type. */
  readonly work_types: ReadonlySet<string> | null;
  readonly capabilities: ReadonlySet<string>;
  readonly gpu_names: ReadonlySet<string>;
  readonly gpu_power_milli: number;
  readonly free: Amounts;
}

/** The GPU model used to rank a machine without a GPU. */
const NO_GPU = 'CPU';
/** The free resources assumed for a claimer that reports none. */
const NO_RESOURCES = { cpu_milli: 0, memory_mib: 0 } as const;

export function shapeOf(item: Shaped): string {
  const { requires } = item;
  const fields: readonly unknown[] = [
    item.queue,
    item.work_type,
    item.target_node,
    canonical(item.excluded_nodes),
    canonical(requires.capabilities),
    canonical(requires.gpu_models),
    requires.min_gpu_power_milli,
    gpusOf(requires),
    requires.cpu_milli,
    requires.memory_mib,
  ];
  return JSON.stringify(fields);
}

/** Returns the value of an item's `shape` column, which is '' since rules version 2. */
export function shapeIn({ rules }: Pick<Moment, 'rules'>, item: Shaped): string {
  return rules < FIRST_FIT_SINCE ? shapeOf(item) : '';
}

/** Sorts and deduplicates names, so that the caller's order has no effect. */
function canonical(names: readonly string[]): readonly string[] {
  return names.length < 2 ? names : [...new Set(names)].sort();
}

type GpuDemand = readonly [gpus: number, share_milli: number];
const NO_GPUS: GpuDemand = [0, 0];

/**
 * Returns the demand as either whole GPUs or a share of one GPU. A share of several GPUs is rounded up to whole GPUs.
 */
function gpusOf(requires: Requirements): GpuDemand {
  return requires.min_gpus + requires.min_gpu_milli === 0 ? NO_GPUS : someGpusOf(requires);
}

function someGpusOf({ min_gpus, min_gpu_milli }: Requirements): GpuDemand {
  const gpus = Math.max(min_gpus, Math.min(min_gpu_milli, 1));
  const isWhole = gpus > 1 || min_gpu_milli % 1000 === 0;
  return isWhole ? [gpus, 0] : [0, min_gpu_milli];
}

/** Returns an item's GPU demand, in thousandths of a GPU. */
export function gpuMilliOf(requires: Requirements): number {
  const gpu = gpusOf(requires);
  return gpu[0] * 1000 + gpu[1];
}

/** Returns an item's demand without building its shape string. */
export function demandOfRow(row: Shaped): Demand {
  const { queue, work_type, target_node, excluded_nodes, requires } = row;
  const gpu = gpusOf(requires);
  return {
    queue,
    work_type,
    target_node,
    excluded_nodes,
    capabilities: requires.capabilities,
    gpu_models: requires.gpu_models,
    gpu_power_milli: requires.min_gpu_power_milli,
    gpus: gpu[0],
    gpu_share_milli: gpu[1],
    cpu_milli: requires.cpu_milli,
    memory_mib: requires.memory_mib,
  };
}

type Fields = readonly [
  queue: string,
  work_type: string,
  target_node: string | null,
  excluded_nodes: readonly string[],
  capabilities: readonly string[],
  gpu_models: readonly string[],
  gpu_power_milli: number,
  gpu: GpuDemand,
  cpu_milli: number,
  memory_mib: number,
];

export function demandOf(shape: string): Demand {
  // The cast is safe because only shapeOf produces this string.
  const fields = JSON.parse(shape) as Fields;
  const [queue, work_type, target_node, excluded_nodes, capabilities, gpu_models] = fields;
  const [, , , , , , gpu_power_milli, [gpus, gpu_share_milli], cpu_milli, memory_mib] = fields;
  return {
    queue,
    work_type,
    target_node,
    excluded_nodes,
    capabilities,
    gpu_models,
    gpu_power_milli,
    gpus,
    gpu_share_milli,
    cpu_milli,
    memory_mib,
  };
}

export function claimerOf(tables: ReadonlyTables, node_id: string, filter: ClaimFilter): Claimer {
  const { gpu, work_types } = filter;
  const gpu_model = gpu === null ? NO_GPU : gpu.model;
  return {
    node_id,
    queues: canonical(filter.queues),
    work_types: work_types && new Set(work_types),
    capabilities: setOf(filter.capabilities),
    gpu_names: gpuKeys(tables, gpu_model),
    gpu_power_milli: gpuPower(tables, gpu_model),
    free: freeIn(filter),
  };
}

const NO_NAMES: ReadonlySet<string> = new Set();

function setOf(names: readonly string[]): ReadonlySet<string> {
  return names.length === 0 ? NO_NAMES : new Set(names);
}

function freeIn({ gpu, resources }: ClaimFilter): Amounts {
  const { gpus, gpu_share_milli } = freeGpus(gpu);
  const { cpu_milli, memory_mib } = resources ?? NO_RESOURCES;
  return { gpus, gpu_share_milli, cpu_milli, memory_mib };
}

type HostAmounts = Pick<Amounts, 'cpu_milli' | 'memory_mib'>;
type FreeGpus = Pick<Amounts, 'gpus' | 'gpu_share_milli'>;

/** Returns the claimer's free GPUs. `gpu.milli` describes the least used GPU, so below 1000 no whole GPU is free. */
function freeGpus(gpu: ClaimFilter['gpu']): FreeGpus {
  if (gpu === null || gpu.count === 0) return { gpus: 0, gpu_share_milli: 0 };
  return gpu.milli < 1000
    ? { gpus: 0, gpu_share_milli: gpu.milli }
    : { gpus: gpu.count, gpu_share_milli: 0 };
}

type Veto = (demand: Demand, claimer: Claimer) => boolean;

/**
 * Conditions that make a claimer ineligible regardless of free resources. The keys are returned to callers as reasons.
 */
const VETOES = {
  'target-node': ({ target_node }, { node_id }) => target_node !== null && target_node !== node_id,
  'excluded-node': ({ excluded_nodes }, { node_id }) => excluded_nodes.includes(node_id),
  'work-type': ({ work_type }, { work_types }) => work_types !== null && !work_types.has(work_type),
  capabilities: (demand, claimer) =>
    !demand.capabilities.every((capability) => claimer.capabilities.has(capability)),
  'gpu-model': ({ gpu_models }, { gpu_names }) =>
    gpu_models.length > 0 &&
    !gpu_models.some((name) => acceptedGpuKeys(name).some((key) => gpu_names.has(key))),
  'gpu-power': (demand, claimer) => claimer.gpu_power_milli < demand.gpu_power_milli,
} as const satisfies Readonly<Record<string, Veto>>;

const ALL_VETOES: readonly Veto[] = Object.values(VETOES);
const VETO_NAMES = Object.keys(VETOES) as readonly (keyof typeof VETOES)[];

/**
 * The vetoes that still apply to a claim by id without a filter. The caller is responsible for the other requirements.
 */
const NODE_VETOES = ['target-node', 'excluded-node'] as const;

/** Returns the name of the first veto that applies, if any. */
export function vetoOf(demand: Demand, claimer: Claimer): string | undefined {
  return VETO_NAMES.find((name) => VETOES[name](demand, claimer));
}

export function nodeVetoOf(demand: Demand, claimer: Claimer): string | undefined {
  return NODE_VETOES.find((name) => VETOES[name](demand, claimer));
}

/** Reports whether the free resources cover the demand. */
export function fits(demand: Amounts, free: Amounts): boolean {
  return fitsGpus(demand, free) && fitsHost(demand, free);
}

function fitsHost(demand: HostAmounts, free: HostAmounts): boolean {
  return demand.cpu_milli <= free.cpu_milli && demand.memory_mib <= free.memory_mib;
}

/** Reports whether the GPU demand fits. A share comes from the partly used GPU, or else from a free whole GPU. */
function fitsGpus(demand: FreeGpus, free: FreeGpus): boolean {
  if (demand.gpus > free.gpus) return false;
  return demand.gpu_share_milli <= free.gpu_share_milli || free.gpus > 0;
}

/** Subtracts a demand from the free resources. The demand must fit. */
export function subtractDemand(free: Amounts, demand: Amounts): Amounts {
  const broken = demand.gpu_share_milli > free.gpu_share_milli ? 1 : 0;
  return {
    gpus: free.gpus - demand.gpus - broken,
    // If the share needs a new GPU, the remainder of the previous GPU is not used again in this claim.
    gpu_share_milli: free.gpu_share_milli * (1 - broken) + 1000 * broken - demand.gpu_share_milli,
    cpu_milli: free.cpu_milli - demand.cpu_milli,
    memory_mib: free.memory_mib - demand.memory_mib,
  };
}

/**
 * Reports whether the claimer is eligible for the item and has room for it. A claim may call this for thousands of
 * items.
 */
export function canClaim(claimer: Claimer, row: Shaped): boolean {
  const { free } = claimer;
  if (!fitsHost(row.requires, free) || !claimer.queues.includes(row.queue)) return false;
  const demand = demandOfRow(row);
  return fitsGpus(demand, free) && !isVetoed(demand, claimer);
}

function isVetoed(demand: Demand, claimer: Claimer): boolean {
  for (const vetoes of ALL_VETOES) if (vetoes(demand, claimer)) return true;
  return false;
}
