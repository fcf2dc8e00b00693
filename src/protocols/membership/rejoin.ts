/**
 * Rejoins a group with a new store. This is needed when a node belongs to the group but has lost its previous store.
 *
 * ```
 *  not a voter of the group ── one request per round ──▶ learner ─ caught up ─▶ voter
 * ```
 *
 * Each round sends the request once and does not wait for promotion, because the group's own log records the progress.
 * If the group has no leader, the request wakes the group and the next round retries.
 *
 * `main` records the store of each node, so the group's leader can validate the request without contacting other nodes.
 */
import type { GroupId } from '../../log/format/group.ts';
import type { Member } from '../../log/format/members.ts';
import type { Milliseconds } from '../../base/time.ts';
import { NOT_UNDERSTOOD, type Router, UNKNOWN_GROUP } from '../transport/router.ts';
import { REJOIN_TOPIC } from './join-handler.ts';

/** The request timeout, which includes the time that the peer needs to wake the group. */
const REQUEST_TIMEOUT_MS: Milliseconds = 2_000;

export interface RejoinOptions {
  readonly exchange: Pick<Router, 'ask'>;
  readonly self: Member;
  readonly group: GroupId;
  /** The ids of the other members of the group. */
  readonly others: readonly string[];
}

/** The leader's response, or the last response if the leader was not reached. */
export interface RejoinResponse {
  readonly from: string;
  readonly verdict: string;
  readonly detail: string;
}

export async function requestRejoin(options: RejoinOptions): Promise<RejoinResponse> {
  let last: RejoinResponse = { from: 'nobody', verdict: 'silence', detail: '' };
  for (const other of options.others) {
    last = await askOne(other, options).catch(() => last);
    if (!KEEP_ASKING.includes(last.verdict)) return last;
  }
  return last;
}

const WITHOUT_DETAIL = [UNKNOWN_GROUP, NOT_UNDERSTOOD];
/** Responses after which the next peer is tried, because this peer is a follower, is unreachable or lacks the group. */
const KEEP_ASKING = ['leader', 'silence', ...WITHOUT_DETAIL];

async function askOne(
  from: string,
  { exchange, self, group }: RejoinOptions,
): Promise<RejoinResponse> {
  const values = [{ voters: [self], outgoing: [], learners: [] }, false];
  const answer = await exchange.ask(
    from,
    { group, topic: REJOIN_TOPIC, values },
    REQUEST_TIMEOUT_MS,
  );
  const verdict = answer.text();
  return { from, verdict, detail: WITHOUT_DETAIL.includes(verdict) ? '' : answer.text() };
}
