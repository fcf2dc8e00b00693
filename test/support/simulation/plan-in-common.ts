/** The parts of a plan that the core simulator and the whole-node simulator share. */
import { CONSENSUS_MODES, type ConsensusMode } from '../../../src/config/consensus.ts';
import { Chance } from './raft-core/chance.ts';
import type { Noise } from './raft-core/network.ts';

/** With `mixed`, a node draws its mode at every start, as during a rolling change. `etcd` is for whole nodes. */
export const CONSENSUS_CHOICES = [...CONSENSUS_MODES, 'mixed', 'etcd'] as const;
export type ConsensusChoice = (typeof CONSENSUS_CHOICES)[number];

export interface ScheduledFault<Fault extends string = string> {
  readonly at: number;
  readonly fault: Fault;
  /** The leader at the time of the fault, or the index of a node. */
  readonly target: 'leader' | number;
  readonly lasts: number;
  /** Seeds the fault's own random choices, such as the sides of a partition. */
  readonly draw: number;
}

export interface PlanInCommon<Fault extends string = string> {
  readonly seed: number;
  readonly voters: number;
  /** The number of nodes that start outside the group. */
  readonly spares: number;
  /** Length of the fault phase. */
  readonly milliseconds: number;
  readonly clients: number;
  readonly noise: Noise;
  /** Default: `raft`. */
  readonly consensus?: ConsensusChoice | undefined;
  readonly happenings: readonly ScheduledFault<Fault>[];
}

/** Fixes parts of a plan. The seed decides the rest. */
export interface Wanted<Fault extends string = string> {
  /** The number of nodes, including spares. */
  readonly nodes?: number | undefined;
  readonly voters?: number | undefined;
  readonly milliseconds?: number | undefined;
  readonly consensus?: ConsensusChoice | undefined;
  /** The fault kinds to enable. Default: a random subset. */
  readonly faults?: readonly Fault[] | undefined;
}

type Size = Pick<PlanInCommon, 'voters' | 'spares'>;

/** With a fixed number of nodes, spares never reduce the voters below this count. */
const PREFERRED_VOTERS = 3;

/** Returns the enabled fault kinds. Each kind is chosen with its own random stream. */
export function faultsOf<Fault extends string>(
  wanted: readonly Fault[] | undefined,
  drawn: { readonly all: readonly Fault[]; readonly share: number; readonly chance: Chance },
): ReadonlySet<Fault> {
  const { all, share, chance } = drawn;
  return new Set(
    all.filter((fault) => wanted?.includes(fault) ?? chance.named(fault).happens(share)),
  );
}

/** Splits the nodes into voters and spares. */
export function sizeOf({ nodes, voters }: Wanted, drawn: Size): Size {
  if (nodes === undefined) return { voters: voters ?? drawn.voters, spares: drawn.spares };
  const spares = Math.min(drawn.spares, Math.max(0, nodes - (voters ?? PREFERRED_VOTERS)));
  return { voters: nodes - spares, spares };
}

/** Returns the consensus mode of a node in one of its lives. */
export function modeOf(plan: PlanInCommon, id: string, life: number): ConsensusMode {
  const { seed, consensus = 'raft' } = plan;
  if (consensus === 'etcd') return 'raft';
  if (consensus !== 'mixed') return consensus;
  return new Chance(seed).named(`mode of ${id} in life ${life}`).pick(CONSENSUS_MODES);
}
