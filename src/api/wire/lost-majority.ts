/** The texts with which a node that has no majority points to the way out. */
import type { Problem } from './problem.ts';

export const IF_MAJORITY_LOST = 'if the majority is lost for good, see `quorate recover --help`';

export const NO_LEADER = `the group has no leader at the moment; try again, and check that a majority of the voters is running; ${IF_MAJORITY_LOST}`;

/** In the mode etcd, one voter is enough to lead, and `quorate recover` does not help while etcd is down. */
export const IF_ON_ETCD = 'check that etcd and a voter are running, and see `quorate status`';

const NO_LEADER_ON_ETCD = `this node knows no leader or cannot use etcd at the moment; try again, ask another node, or read with consistency=local; ${IF_ON_ETCD}`;

/** Returns the problem with the advice that fits the engine. */
export function adviseFor(engine: string, found: Problem): Problem {
  const isReplaced = engine === 'etcd' && found.code === 'no-leader';
  return isReplaced ? { ...found, detail: NO_LEADER_ON_ETCD } : found;
}
