/**
 * The least demand is a lower bound on the requirements of a set of items. A claimer that does not meet it is eligible
 * for none of the items, so a claim can skip thousands of items with one comparison.
 *
 * ```
 *  items           4 CPUs, 1 GB, training     1 CPU, 8 GB, selfplay
 *  least demand    1 CPU,  1 GB, training or selfplay                  2 CPUs and 2 GB free: examine each item
 *                                                                      half a CPU free: skip all items
 * ```
 *
 * Names are hashed to the bits of a mask, and several names can share a bit. This allows false positives but no false
 * negatives.
 */
import { acceptedGpuKeys } from '../../placement/gpu-power.ts';
import type { Claimer } from './shape.ts';
import { gpuMilliOf } from './shape.ts';
import type { WorkRow } from './work-row.ts';

/** Greater than any amount that an item can require. */
const AMOUNT_MAX = 2 ** 31 - 1;
const ALL_BITS = -1;
/** The bit for items that accept any GPU model. */
const ANY_MODEL = 1;

export interface LeastDemand {
  cpu_milli: number;
  memory_mib: number;
  gpu_milli: number;
  gpu_power_milli: number;
  /**
   * A mask of the work types of all items. `other_type_bits` is a second hash, since there may be thousands of types.
   */
  work_types: number;
  other_type_bits: number;
  /** A mask of the GPU models that at least one item accepts. */
  gpu_models: number;
  /** A mask of the capabilities that every item requires. */
  capabilities: number;
  /**
   * The nodes that every item excludes, or null for all nodes. Stored by name, because a hash collision would hide
   * items from another node.
   */
  excluded_nodes: readonly string[] | null;
}

/** Returns the least demand of an empty set, which no claimer meets. */
export function noDemand(): LeastDemand {
  return {
    cpu_milli: AMOUNT_MAX,
    memory_mib: AMOUNT_MAX,
    gpu_milli: AMOUNT_MAX,
    gpu_power_milli: AMOUNT_MAX,
    work_types: 0,
    other_type_bits: 0,
    gpu_models: 0,
    capabilities: ALL_BITS,
    excluded_nodes: null,
  };
}

export function demandOfItem({ requires, work_type, excluded_nodes }: WorkRow): LeastDemand {
  return {
    cpu_milli: requires.cpu_milli,
    memory_mib: requires.memory_mib,
    gpu_milli: gpuMilliOf(requires),
    gpu_power_milli: requires.min_gpu_power_milli,
    work_types: bitOf(work_type),
    other_type_bits: otherBitOf(work_type),
    gpu_models:
      requires.gpu_models.length === 0
        ? ANY_MODEL
        : bitsOf(requires.gpu_models.flatMap(acceptedGpuKeys)),
    capabilities: bitsOf(requires.capabilities),
    excluded_nodes,
  };
}

/** Lowers `least` in place, so that it also covers the items of `other`. */
export function mergeDemand(least: LeastDemand, other: LeastDemand): void {
  least.cpu_milli = Math.min(least.cpu_milli, other.cpu_milli);
  least.memory_mib = Math.min(least.memory_mib, other.memory_mib);
  least.gpu_milli = Math.min(least.gpu_milli, other.gpu_milli);
  least.gpu_power_milli = Math.min(least.gpu_power_milli, other.gpu_power_milli);
  least.work_types |= other.work_types;
  least.other_type_bits |= other.other_type_bits;
  least.gpu_models |= other.gpu_models;
  least.capabilities &= other.capabilities;
  if (least.excluded_nodes !== other.excluded_nodes)
    least.excluded_nodes = inBoth(least.excluded_nodes, other.excluded_nodes);
}

type Excluded = LeastDemand['excluded_nodes'];

function inBoth(these: Excluded, those: Excluded): Excluded {
  if (these === null) return those;
  if (those === null || these.length === 0) return these;
  const named = new Set(those);
  return these.filter((node) => named.has(node));
}

export function excludes({ excluded_nodes }: LeastDemand, node_id: string): boolean {
  return excluded_nodes === null || excluded_nodes.includes(node_id);
}

/** A claimer's work types, GPU names and capabilities, as bit masks. */
export interface ClaimerBits {
  readonly work_types: number;
  readonly other_type_bits: number;
  readonly gpu_models: number;
  readonly capabilities: number;
}

export function bitsOfClaimer({ work_types, gpu_names, capabilities }: Claimer): ClaimerBits {
  return {
    work_types: work_types === null ? ALL_BITS : bitsOf(work_types),
    other_type_bits: work_types === null ? ALL_BITS : bitsOf(work_types, otherBitOf),
    gpu_models: ANY_MODEL | bitsOf(gpu_names),
    capabilities: bitsOf(capabilities),
  };
}

/** Reports whether the claimer's masks are compatible with `least`. False positives are possible. */
export function matchesBits(least: LeastDemand, claimer: ClaimerBits): boolean {
  if ((least.work_types & claimer.work_types) === 0) return false;
  if ((least.other_type_bits & claimer.other_type_bits) === 0) return false;
  if ((least.gpu_models & claimer.gpu_models) === 0) return false;
  return (least.capabilities & ~claimer.capabilities) === 0;
}

function bitsOf(names: Iterable<string>, bit = bitOf): number {
  let bits = 0;
  for (const name of names) bits |= bit(name);
  return bits;
}

function bitOf(name: string): number {
  return 1 << (hashOf(name) & 31);
}

function otherBitOf(name: string): number {
  return 1 << ((hashOf(name) >>> 5) & 31);
}

function hashOf(name: string): number {
  let sum = 0;
  for (let at = 0; at < name.length; at++) sum = (sum * 33 + name.charCodeAt(at)) | 0;
  return sum;
}
