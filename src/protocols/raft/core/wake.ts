/** Runs the timeouts that have expired at a wake-up, and computes the next wake-up time. Deadlines are plain data. */
import { campaign } from './election.ts';
import { explainCampaign } from './election-order.ts';
import { checkQuorum } from './leader.ts';
import { expirePromotion } from './membership.ts';
import { beatsApart, mayQuiesce, nextBeat } from './quiescence.ts';
import { randomDeadline, refuse } from './roles.ts';
import type { Follower, Leader, Raft, RoleState } from './state.ts';
import { expireTransfer, handOver, advanceTransfer } from './transfer.ts';

export function wake(raft: Raft): void {
  DUE[raft.role.kind](raft);
}

/** Returns the earliest deadline in stall-adjusted time, or Infinity if there is none. */
export function nextDeadline(raft: Raft): number {
  const { role } = raft;
  if (role.kind === 'leader') return leaderDeadline(role);
  return role.kind === 'follower' ? followerDeadline(raft, role) : role.deadline;
}

const DUE: Record<RoleState['kind'], (raft: Raft) => void> = {
  follower: (raft) => {
    expireReads(raft);
    campaignWhenDue(raft, 'no leader was heard');
  },
  pre_candidate: (raft) => campaignWhenDue(raft, 'no majority answered'),
  candidate: (raft) => campaignWhenDue(raft, 'no majority voted'),
  leader: (raft) => {
    for (const duty of [expireTransfer, checkQuorumWhenDue, beatWhenDue])
      if (raft.role.kind === 'leader') duty(raft, raft.role);
  },
};

/**
 * Starts a campaign if the election deadline has passed. The deadline is extended while the term or vote is not
 * durable, because a node with a slow disk would otherwise abandon every election before it could be won.
 */
function campaignWhenDue(raft: Raft, cause: string): void {
  const { role, now, disk } = raft;
  if (role.kind === 'leader' || now < role.deadline) return;
  const why = explainCampaign(raft, cause);
  if (disk.hasHardState) campaign(raft, why);
  else role.deadline = randomDeadline(raft);
}

/** Rejects the forwarded reads that got no response within an election timeout. Their callers may retry. */
function expireReads(raft: Raft): void {
  const before = raft.now - raft.options.timing.election.most;
  for (const id of raft.forwarded.takeExpired(before)) refuse(raft, id, 'no_leader');
}

function checkQuorumWhenDue(raft: Raft, leader: Leader): void {
  if (!leader.quiesced && raft.now >= leader.quorumDue) checkQuorum(raft, leader);
}

/**
 * Marks a heartbeat as due for every follower, and runs the leader's periodic checks. Any message serves as the
 * heartbeat.
 */
function beatWhenDue(raft: Raft, leader: Leader): void {
  if (leader.quiesced || raft.now < leader.heartbeatDue) return;
  leader.idleBeats += 1;
  leader.heartbeatDue = nextBeat(raft, beatsApart(raft, leader));
  for (const progress of leader.progress.values()) progress.beatDue = true;
  leader.quiesced = mayQuiesce(raft, leader);
  expirePromotion(raft, leader);
  checkDisk(raft, leader);
}

/** Starts a leadership transfer if the disk is stalled. Also resends `timeout_now` in case it was lost. */
function checkDisk(raft: Raft, leader: Leader): void {
  const { disk, now, options } = raft;
  if (disk.isStalled(now, options.timing.disk_timeout))
    handOver(raft, leader, 'its disk does not answer');
  advanceTransfer(raft, leader);
}

function leaderDeadline(leader: Leader): number {
  if (leader.quiesced) return Number.POSITIVE_INFINITY;
  const due = Math.min(leader.heartbeatDue, leader.quorumDue, commitNoticeDue(leader));
  return leader.transfer === undefined ? due : Math.min(due, leader.transfer.deadline);
}

/** Returns the time at which to wake up and send a pending commit notice, or Infinity if there is none. */
function commitNoticeDue({ isUntold, newsFrom }: Leader): number {
  return isUntold ? newsFrom : Number.POSITIVE_INFINITY;
}

function followerDeadline({ forwarded, options }: Raft, { deadline }: Follower): number {
  const { oldest } = forwarded;
  return oldest === undefined
    ? deadline
    : Math.min(deadline, oldest + options.timing.election.most);
}
