/**
 * The leader role. A leader starts its term with a no-op, counts the acknowledgements of its followers, completes
 * membership changes, and steps down when it must.
 *
 * Counting commits only entries of the leader's own term. Earlier entries commit along with them (§5.4.2). The leader
 * counts its own log only up to the last durable entry, and not at all if it is not a voter.
 */
import { appendOwn, trackMembers } from './append.ts';
import { commitTo } from './commit.ts';
import { isJoint, isMember, isVoter, finalConfiguration, type Member } from './configuration.ts';
import { promoteWhenAnswered } from './membership.ts';
import type { Progress } from './progress.ts';
import { nextBeat } from './quiescence.ts';
import { jointReached } from './quorum.ts';
import { ReadRounds } from './read-rounds.ts';
import { respondToReader, traceRole, becomeFollower, settleAll } from './roles.ts';
import { configurationOf, type Leader, type Raft } from './state.ts';
import { resign } from './transfer.ts';

export function becomeLeader(raft: Raft): void {
  const { options, now, log } = raft;
  const leader: Leader = {
    kind: 'leader',
    termStart: log.last.index + 1,
    progress: new Map(),
    reads: new ReadRounds(),
    heartbeatDue: nextBeat(raft, 1),
    quorumDue: now + options.timing.quorum_timeout,
    transfer: undefined,
    promotion: undefined,
    recount: true,
    newsFrom: now,
    isUntold: false,
    idleBeats: 0,
    quiesced: false,
  };
  raft.role = leader;
  raft.elections = 0;
  traceRole(raft, 'a majority voted for it');
  trackMembers(raft, leader, leader.termStart);
  const { frames } = options;
  for (const frame of frames.opening?.(log.last.index) ?? []) appendOwn(raft, leader, frame);
  appendOwn(raft, leader, frames.noOp(reasonOf(raft)));
}

/**
 * Runs after every step. On a leader, advances the commit index, releases confirmed reads and continues a promotion.
 */
export function finishStep(raft: Raft): void {
  while (raft.role.kind === 'leader' && raft.role.recount) count(raft, raft.role);
  if (raft.role.kind !== 'leader') return;
  releaseReads(raft, raft.role);
  promoteWhenAnswered(raft, raft.role);
}

/** Steps down if no majority has responded within the quorum timeout, because another leader may exist. */
export function checkQuorum(raft: Raft, leader: Leader): void {
  const { quorum_timeout: timeout } = raft.options.timing;
  const heard = quorumMark(raft, leader, (progress) => progress.lastContact, raft.now);
  if (raft.now - heard < timeout) leader.quorumDue = heard + timeout;
  else becomeFollower(raft, undefined, `no majority was heard for ${timeout} ms`);
}

/** Starts a round for the reads that arrived since the last round, once the leader has committed in its term (§8). */
export function openReads(raft: Raft, leader: Leader): void {
  if (raft.commit < leader.termStart) return;
  leader.reads.open(raft.commit);
  releaseReads(raft, leader);
}

function count(raft: Raft, leader: Leader): void {
  leader.recount = false;
  const reached = quorumMark(raft, leader, ({ match }) => match, raft.disk.persisted);
  if (reached <= raft.commit || raft.log.termOf(reached) !== raft.term) return;
  commitTo(raft, reached);
  advanceConfiguration(raft, leader);
}

/**
 * Acts on a committed configuration. Leaves it if it is joint, and otherwise steps down if the leader is not a voter.
 */
function advanceConfiguration(raft: Raft, leader: Leader): void {
  const { index, configuration } = raft.history.current;
  if (index > raft.commit) return;
  if (isJoint(configuration)) leaveJoint(raft, leader);
  else if (!isVoter(configuration, raft)) stepAside(raft, leader);
}

/** Appends the final configuration. If the disk has failed, the next leader does this instead. */
function leaveJoint(raft: Raft, leader: Leader): void {
  if (raft.disk.failed) return;
  const newer = finalConfiguration(configurationOf(raft));
  appendOwn(raft, leader, raft.options.frames.configuration(newer), newer);
}

/**
 * Resigns after the leader's removal from the voters. If it is not a learner either, it will never learn the results of
 * its pending proposals, so they settle as `unknown`.
 */
function stepAside(raft: Raft, leader: Leader): void {
  raft.summoned = false;
  if (!isMember(configurationOf(raft), raft)) settleAll(raft, raft.waiting.abandon());
  resign(raft, leader, 'its removal is committed');
}

function releaseReads(raft: Raft, leader: Leader): void {
  if (leader.reads.size === 0) return;
  const reached = quorumMark(raft, leader, ({ round }) => round, leader.reads.newest);
  for (const { reader, index } of leader.reads.release(reached))
    respondToReader(raft, reader, index);
}

/** Returns the highest value that a quorum has reached, using `own` for the leader and `markOf` for its followers. */
function quorumMark(
  raft: Raft,
  { progress }: Leader,
  markOf: (progress: Progress) => number,
  own: number,
): number {
  return jointReached(configurationOf(raft), (member) => {
    if (member.id === raft.id) return member.store === raft.store ? own : 0;
    return markOfStore(progress.get(member.id), member, markOf);
  });
}

/** Returns the member's value, or 0 if the progress belongs to another store with the same node id. */
function markOfStore(
  progress: Progress | undefined,
  { store }: Member,
  markOf: (progress: Progress) => number,
): number {
  return progress?.store === store ? markOf(progress) : 0;
}

/** Returns why this node stood for election. */
function reasonOf({ election }: Raft): string | undefined {
  return election?.why;
}
