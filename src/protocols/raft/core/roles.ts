/**
 * The transition to the follower role, the cleanup when a role ends, and helpers that all roles share. The transitions
 * to candidate and leader are in `election.ts` and `leader.ts`.
 */
import { isVoter } from './configuration.ts';
import { isOrdered, noteLeadership, waitForTurn } from './election-order.ts';
import type { Refusal, RequestResult } from './input.ts';
import type { Message } from './messages.ts';
import {
  configurationOf,
  leaderOf,
  type Follower,
  type Leader,
  type Raft,
  type RoleState,
} from './state.ts';
import type { Reader } from './read-rounds.ts';

/**
 * Reports whether this node may campaign at all. `mayCampaign` also checks for a stalled disk. A non-voter is eligible
 * if it was summoned, because it may have an entry that the others lack, for example during its own removal
 * (dissertation §4.2.2).
 */
export function isEligible(raft: Raft): boolean {
  const { stale, disk, summoned } = raft;
  if (stale || disk.failed) return false;
  return summoned || isVoter(configurationOf(raft), raft);
}

/**
 * Returns a randomized election deadline, so that few nodes campaign at once (§5.2). Returns Infinity if this node is
 * not eligible.
 */
export function randomDeadline(raft: Raft, beats = 1): number {
  if (!isEligible(raft)) return Number.POSITIVE_INFINITY;
  const { least, most } = raft.options.timing.election;
  if (isOrdered(raft)) return raft.now + orderedTimeout(raft) * beats;
  return raft.now + (least + raft.options.random() * (most - least)) * beats;
}

/**
 * Returns the election timeout of a voter that waits for its turn. Even the first waits half a heartbeat longer than
 * the minimum, because the others refuse their votes until the minimum has passed for them too.
 */
function orderedTimeout(raft: Raft): number {
  const { timing, random } = raft.options;
  return timing.election.least + waitForTurn(raft) + (timing.heartbeat * (1 + random())) / 2;
}

/** Maximum duration of an election, as a multiple of the normal timeout. */
const BACKOFF_MAX = 8;

/**
 * Returns the deadline of an election. The timeout doubles after each election without a winner, so that votes
 * eventually arrive in time over slow disks or links.
 */
export function randomElectionEnd(raft: Raft): number {
  return randomDeadline(raft, Math.min(2 ** Math.max(raft.elections - 1, 0), BACKOFF_MAX));
}

/** The interval in milliseconds over which nodes spread their campaigns when they detect a failure at the same time. */
const SPREAD = 10;
/** Minimum spread as a fraction of the write latency, because each split vote costs a write. */
const SPREAD_OF_LATENCY = 0.25;

/** Returns a deadline in the near future, with just enough jitter to avoid a split vote. */
export function earlyDeadline(raft: Raft): number {
  const { disk, options } = raft;
  const turn = raft.now + (isOrdered(raft) ? waitForTurn(raft) : 0);
  const latency = disk.latency(options.timing.disk_timeout);
  return turn + options.random() * Math.max(SPREAD, latency * SPREAD_OF_LATENCY);
}

export function becomeFollower(raft: Raft, leader: string | undefined, why: string): Follower {
  const before = raft.role;
  noteLeadership(raft);
  const follower: Follower = {
    kind: 'follower',
    leader,
    heard: raft.now,
    deadline: nextDeadline(raft, before, leader),
    quiesced: false,
  };
  raft.role = follower;
  if (before.kind !== 'follower') traceRole(raft, why);
  if (before.kind === 'leader') endLeadership(raft, before);
  refuseForwarded(raft);
  return follower;
}

/** Adopts a higher term, clears the vote and becomes a follower. */
export function adoptTerm(raft: Raft, term: number): void {
  raft.term = term;
  raft.vote = '';
  raft.disk.changeHardState();
  becomeFollower(raft, undefined, 'a higher term was seen');
}

export function traceRole(raft: Raft, why: string): void {
  raft.outbox.trace({ kind: 'became', role: raft.role.kind, term: raft.term, why });
}

export function settleAll(raft: Raft, settled: readonly RequestResult[]): void {
  for (const each of settled) raft.outbox.settle(each);
}

export function refuse(raft: Raft, id: number, reason: Refusal): void {
  raft.outbox.settle({ kind: 'refused', id, reason, leader: leaderOf(raft) });
}

/** Rejects a request because this node is not the leader. */
export function refuseAsFollower(raft: Raft, id: number): void {
  if (raft.disk.failed) return refuse(raft, id, 'disk_failed');
  refuse(raft, id, leaderOf(raft) === undefined ? 'no_leader' : 'not_leader');
}

/** Sends the read index to a local or remote reader. An undefined index rejects the read. */
export function respondToReader(raft: Raft, reader: Reader, index: number | undefined): void {
  if (reader.kind === 'remote') {
    const { id: from, store, term } = raft;
    const { from: to, round } = reader;
    return post(raft, { kind: 'read_index_response', from, store, to, term, round, index });
  }
  if (index === undefined) refuse(raft, reader.id, 'no_leader');
  else raft.outbox.settle({ kind: 'readable', id: reader.id, index });
}

/** Sends a message once the current term and vote are durable. */
export function post({ disk, outbox }: Raft, message: Message): void {
  if (disk.holdForHardState(message)) outbox.send(message);
}

/**
 * Settles the leader's pending reads, transfer and promotion. A transfer counts as successful if `timeout_now` was
 * sent.
 */
function endLeadership(raft: Raft, office: Leader): void {
  for (const reader of office.reads.abandon()) respondToReader(raft, reader, undefined);
  endTransfer(raft, office);
  if (office.promotion !== undefined) refuseAsFollower(raft, office.promotion.id);
  if (raft.disk.failed) settleAll(raft, raft.waiting.abandon());
}

function endTransfer(raft: Raft, { transfer }: Leader): void {
  if (transfer?.id === undefined) return;
  raft.outbox.settle({ kind: transfer.told ? 'transferred' : 'unknown', id: transfer.id });
}

/** Rejects all forwarded reads, because the leader that they wait for is gone. */
export function refuseForwarded(raft: Raft): void {
  for (const id of raft.forwarded.abandon()) refuse(raft, id, 'no_leader');
}

/**
 * Returns the election deadline for a new follower state. A higher term alone does not postpone a follower's election.
 * Only contact with a leader or a change of role resets the deadline.
 */
function nextDeadline(raft: Raft, before: RoleState, leader: string | undefined): number {
  if (before.kind === 'follower' && leader === undefined) return before.deadline;
  return randomDeadline(raft);
}
