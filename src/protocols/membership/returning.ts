/**
 * Coming back to a group with another store: the node belongs to the group, but the store it had there is lost.
 *
 * ```
 *  not a voter of the group ── asks the others, once a round ──▶ learner ─ caught up ─▶ voter
 * ```
 *
 * Each round asks once and waits for nothing, since the group's own log says how far the node came. Where the
 * group has no leader, the question has woken it, and the next round asks again.
 *
 * `main` records which store a node has, so the leader of the group can check the request without asking other nodes.
 */
import type { GroupId } from '../../log/format/group.ts';
import type { Member } from '../../log/format/members.ts';
import type { Milliseconds } from '../../base/time.ts';
import { NOT_UNDERSTOOD, type Router, UNKNOWN_GROUP } from '../transport/router.ts';
import { RETURN_TOPIC } from './admitting.ts';

/** How long a node may take to wake a group and answer for it. */
const ANSWER_MS: Milliseconds = 2_000;

export interface ReturningOptions {
  readonly exchange: Pick<Router, 'ask'>;
  readonly self: Member;
  readonly group: GroupId;
  /** The others that take part in the group. */
  readonly others: readonly string[];
}

/** The answer of the leader, if it was reached; otherwise the last answer. */
export interface ReturningAnswer {
  readonly from: string;
  readonly verdict: string;
  readonly detail: string;
}

export async function askToReturn(options: ReturningOptions): Promise<ReturningAnswer> {
  let last: ReturningAnswer = { from: 'nobody', verdict: 'silence', detail: '' };
  for (const other of options.others) {
    last = await askOne(other, options).catch(() => last);
    if (!KEEP_ASKING.includes(last.verdict)) return last;
  }
  return last;
}

const WITHOUT_DETAIL = [UNKNOWN_GROUP, NOT_UNDERSTOOD];
/** Answers of nodes that follow, or do not have the group yet. */
const KEEP_ASKING = ['leader', 'silence', ...WITHOUT_DETAIL];

async function askOne(
  from: string,
  { exchange, self, group }: ReturningOptions,
): Promise<ReturningAnswer> {
  const values = [{ voters: [self], outgoing: [], learners: [] }, false];
  const answer = await exchange.ask(from, { group, topic: RETURN_TOPIC, values }, ANSWER_MS);
  const verdict = answer.text();
  return { from, verdict, detail: WITHOUT_DETAIL.includes(verdict) ? '' : answer.text() };
}
