/**
 * Computes quorum results for acknowledged values and for votes. In a joint configuration, the majorities of both voter
 * sets must agree (Ongaro & Ousterhout 2014, §6).
 *
 * ```
 *  reached   7  5  4        the majority has reached 5, the middle value in descending order
 *  votes     ✓  ✗  ·        pending until the third vote arrives
 * ```
 */
import type { Configuration, Member } from './configuration.ts';

export type VoteResult = 'won' | 'lost' | 'pending';

/** Returns the highest value that a majority has reached. Returns Infinity for an empty set, which imposes no limit. */
export function majorityReached(
  voters: readonly Member[],
  markOf: (member: Member) => number,
): number {
  const marks = voters.map(markOf).sort(downwards);
  return marks[voters.length >> 1] ?? Number.POSITIVE_INFINITY;
}

/** Returns the highest value that both majorities have reached. */
export function jointReached(
  { voters, outgoing }: Configuration,
  markOf: (member: Member) => number,
): number {
  const incoming = majorityReached(voters, markOf);
  return outgoing.length === 0 ? incoming : Math.min(incoming, majorityReached(outgoing, markOf));
}

/**
 * Returns the result of a vote among one set of voters.
 *
 * @param voteOf returns true if the voter granted, false if it refused, and undefined if it has not responded
 */
export function majorityVote(
  voters: readonly Member[],
  voteOf: (member: Member) => boolean | undefined,
): VoteResult {
  if (voters.length === 0) return 'won';
  const votes = voters.map(voteOf);
  const majority = (voters.length >> 1) + 1;
  if (votes.filter((vote) => vote === true).length >= majority) return 'won';
  const refused = votes.filter((vote) => vote === false).length;
  return voters.length - refused < majority ? 'lost' : 'pending';
}

export function jointVote(
  { voters, outgoing }: Configuration,
  voteOf: (member: Member) => boolean | undefined,
): VoteResult {
  const results = [majorityVote(voters, voteOf), majorityVote(outgoing, voteOf)];
  if (results.includes('lost')) return 'lost';
  return results.includes('pending') ? 'pending' : 'won';
}

function downwards(left: number, right: number): number {
  return right - left;
}
