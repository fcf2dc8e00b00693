/**
 * Lets idle groups stop their timers. After a number of idle heartbeats, if all followers are up to date, the leader
 * sends one heartbeat with the `quiesce` flag and the group stops its timers. A follower that misses this heartbeat
 * starts a pre-vote, which wakes the others. Client requests, messages and a suspicion of the leader also wake the
 * group.
 *
 * The leader does not wait for a peer that has been unreachable for a long time. Otherwise one dead node would keep
 * thousands of groups awake until it is replaced. The leader keeps that peer's progress, and wakes when the peer
 * reconnects.
 *
 * A group that never quiesces is eased instead. Each heartbeat announces that the next one is skipped, and followers
 * double their election timeout. Any activity restores the normal rate.
 *
 * ```
 *   normal ▌ ▌ ▌ ▌ ▌▌▌ ▌ ▌          the election timeout is in [least, most)
 *   eased            ▌   ▌   ▌▌▌     in [2 · least, 2 · most)
 *                  └ after ease_after idle heartbeats
 * ```
 *
 * The period in which a follower refuses votes after a leader's message is unchanged, so safety does not depend on the
 * longer timeout. The only cost is that a leader that freezes while idle is detected later.
 */
import type { EntryId } from './entry.ts';
import { type AppendEntriesResponse, EASED_BEATS, type Message } from './messages.ts';
import type { Progress } from './progress.ts';
import { randomDeadline, post } from './roles.ts';
import type { Follower, Leader, Raft, RoleState } from './state.ts';

/** A round number that belongs to no forwarded read, so that the response is ignored. */
const NO_ROUND = 0;

/**
 * Records activity, and wakes the core if it is quiesced. A woken follower resets its time of last leader contact,
 * because it has not missed any heartbeats.
 */
export function markActive(raft: Raft): void {
  const { role } = raft;
  if (role.kind === 'leader') resetIdleBeats(raft, role);
  if (isQuiesced(role)) WAKE[role.kind](raft);
}

/** Returns to the normal heartbeat rate, even if the last heartbeat announced a longer interval. */
function resetIdleBeats(raft: Raft, leader: Leader): void {
  if (isEased(raft, leader)) leader.heartbeatDue = Math.min(leader.heartbeatDue, nextBeat(raft, 1));
  leader.idleBeats = 0;
}

/** Reports whether the group has been idle long enough to skip every second heartbeat. */
export function isEased({ options }: Raft, { idleBeats }: Leader): boolean {
  return idleBeats > options.timing.ease_after;
}

/** Returns the interval to the next heartbeat, as a multiple of the normal interval. */
export function beatsApart(raft: Raft, leader: Leader): number {
  return isEased(raft, leader) ? EASED_BEATS : 1;
}

/**
 * Returns the time of the next heartbeat. Times are aligned to the interval, so that all leaders on a node can send
 * their heartbeats in one message.
 */
export function nextBeat({ now, options }: Raft, beats: number): number {
  const apart = options.timing.heartbeat * beats;
  return (Math.floor(now / apart) + 1) * apart;
}

/**
 * Reports whether a message wakes a quiesced group. Vote requests and read index requests do. An append response does
 * if it is from the current term and shows that the follower lacks entries. Messages from the leader wake a follower
 * through their `quiesce` flag instead.
 */
export function wakesGroup(raft: Raft, message: Message): boolean {
  if (message.kind === 'append_entries_response') return reportsLack(raft, message);
  return message.kind === 'request_vote' || message.kind === 'read_index';
}

/**
 * Reports whether the group has been idle long enough, has no pending work, and all reachable followers are up to date.
 */
export function mayQuiesce(raft: Raft, leader: Leader): boolean {
  if (leader.idleBeats <= raft.options.timing.quiesce_after) return false;
  return !isBusy(raft, leader) && isFullyReplicated(raft, leader);
}

/** Reports whether the core is quiesced and no follower is known to lack entries, so that the group can be unloaded. */
export function canUnload({ role, log }: Raft): boolean {
  if (!isQuiesced(role)) return false;
  return role.kind !== 'leader' || [...role.progress.values()].every((one) => has(one, log.last));
}

/** Wakes a quiesced leader when a peer that lacks entries reconnects. */
export function handleReconnect(raft: Raft, peer: string): void {
  if (isQuiesced(raft.role) && isLacking(raft, peer)) markActive(raft);
}

function isLacking({ role, log }: Raft, peer: string): boolean {
  const progress = role.kind === 'leader' ? role.progress.get(peer) : undefined;
  return progress !== undefined && !has(progress, log.last);
}

export function isQuiesced(role: RoleState): role is Follower | Leader {
  return 'quiesced' in role && role.quiesced;
}

function reportsLack({ term, log }: Raft, message: AppendEntriesResponse): boolean {
  if (message.term !== term) return false;
  return !message.success || message.match < log.last.index;
}

function isBusy({ disk }: Raft, { transfer, promotion, reads }: Leader): boolean {
  const isOpen = transfer !== undefined || promotion !== undefined;
  return isOpen || reads.size > 0 || disk.writesUnderWay > 0;
}

function isFullyReplicated(raft: Raft, { progress }: Leader): boolean {
  const { last } = raft.log;
  if (raft.commit !== last.index) return false;
  return [...progress.values()].every((one) => has(one, last) || isGone(raft, one));
}

function has({ match }: Progress, { index }: EntryId): boolean {
  return match === index;
}

function isGone({ now, options }: Raft, { lastContact }: Progress): boolean {
  return now - lastContact >= options.timing.absence;
}

/** Wakes the leader with a dummy read index request, so that heartbeats resume before the election timeout. */
function wakeLeader(raft: Raft, { leader: to }: Follower): void {
  const { id: from, store, term } = raft;
  if (to !== undefined) post(raft, { kind: 'read_index', from, store, to, term, round: NO_ROUND });
}

const WAKE: Record<'follower' | 'leader', (raft: Raft) => void> = {
  follower: (raft) => {
    const { role } = raft;
    if (role.kind !== 'follower') return;
    role.quiesced = false;
    role.heard = raft.now;
    role.deadline = randomDeadline(raft);
    wakeLeader(raft, role);
  },
  leader: (raft) => {
    const { role, now, options } = raft;
    if (role.kind !== 'leader') return;
    role.quiesced = false;
    role.heartbeatDue = now;
    role.quorumDue = now + options.timing.quorum_timeout;
    for (const progress of role.progress.values()) progress.lastContact = now;
  },
};
