/**
 * Lets voters campaign in the order of their ids, the highest first, as in the Bully algorithm (Garcia-Molina 1982).
 *
 * ```
 *   leader e is gone ──▶ d ──one heartbeat──▶ c ──one heartbeat──▶ b ──▶ …    until one of them wins
 * ```
 *
 * The order only sets timers. Votes follow Raft's rules, so a candidate with an older log loses, and safety does not
 * depend on the voters agreeing about the order or on all of them using one.
 */
import type { Progress } from './progress.ts';
import { configurationOf, leaderOf, type Raft } from './state.ts';

/** Reports whether the order applies now. */
export function isOrdered({ options: { order }, role, now, ledAt }: Raft): boolean {
  const leaderless = role.kind === 'leader' ? 0 : now - ledAt;
  return order !== undefined && leaderless >= order.after;
}

/** Returns the reason for a campaign, and names the order if it applies. */
export function explainCampaign(raft: Raft, why: string): string {
  return isOrdered(raft) ? `${why}, and it was its turn in the order of node ids` : why;
}

/** Records that the group has had a leader until now, if this node is that leader. */
export function noteLeadership(raft: Raft): void {
  if (raft.role.kind === 'leader') raft.ledAt = raft.now;
}

/** Returns how long this node waits for the voters ahead of it. Voters that yield come last, in the same order. */
export function waitForTurn(raft: Raft): number {
  const { id: own, options } = raft;
  const yields = (id: string): boolean => options.order?.yields(id) === true;
  const isAhead = (id: string): boolean => (yields(id) === yields(own) ? id > own : yields(own));
  const ahead = configurationOf(raft).voters.filter(({ id }) => isAhead(id) && isRival(raft, id));
  return ahead.length * options.timing.heartbeat;
}

/**
 * If the order always applies, returns the highest of the given voters that has almost all entries and does not yield.
 * A hand-over to any other voter would be followed by a second one.
 */
export function preferredSuccessor(
  { options: { order, bounds }, log }: Raft,
  voters: readonly (readonly [id: string, progress: Progress])[],
): string | undefined {
  if (order?.after !== 0) return undefined;
  const fit = voters.filter(
    ([id, { match }]) => !order.yields(id) && log.last.index - match <= bounds.promotion_lag,
  );
  return fit
    .map(([id]) => id)
    .sort()
    .at(-1);
}

/** Reports whether the voter is expected to campaign. The leader is not, because its silence causes the election. */
function isRival(raft: Raft, id: string): boolean {
  return id !== leaderOf(raft) && !raft.suspected.has(id);
}
