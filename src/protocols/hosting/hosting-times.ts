/** How long the host of groups waits for what. */
import type { Milliseconds } from '../../base/time.ts';
import type { NodeMemory } from '../group/node-memory.ts';

export interface HostingTimes {
  /** How often it is looked what may rest, and what is due. */
  readonly round: Milliseconds;
  /** A group that was quiet for so long leaves memory. */
  readonly rest: Milliseconds;
  /**
   * How long a node that has not come to the seal of a group waits for it, once `main` has recorded it. The
   * others end the group meanwhile, so that nobody may be left to ask. A log that is kept is copied instead,
   * and a copy that failed is tried again after this time.
   */
  readonly sealTimeout: Milliseconds;
  /** How long a request that wakes a group waits for its leader. */
  readonly led: Milliseconds;
}

export const HOSTING_TIMES: HostingTimes = {
  round: 1_000,
  rest: 30_000,
  sealTimeout: 30_000,
  led: 3_000,
};

/** How long a quiet group stays in memory now. One round is left for the request that woke it. */
export function restNow({ rest, round }: HostingTimes, memory: NodeMemory): Milliseconds {
  return memory.isCrowdedByGroups ? Math.min(rest, round) : rest;
}
