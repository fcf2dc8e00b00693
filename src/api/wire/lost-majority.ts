/** The texts with which a node that has no majority points to the way out. */

export const IF_MAJORITY_LOST = 'if the majority is lost for good, see `quorate recover --help`';

export const NO_LEADER = `the group has no leader at the moment; try again, and check that a majority of the voters is running; ${IF_MAJORITY_LOST}`;
