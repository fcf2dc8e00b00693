/**
 * Handles the leader's entries and snapshots on a follower (§5.3).
 *
 * ```
 *   own   1 1 1 2 2          previous (4, term 1) has another term here, so the message is rejected. The
 *   sent        ▲ 3 3        response carries the hint (3, term 1), because no later entry can match.
 *
 *   own   1 1 1 2 2          previous (3, term 1) matches. Conflicting entries are truncated, and the new
 *   sent      ▲ 3 3 3        entries are appended and acknowledged once they are durable.
 * ```
 *
 * Committed entries are in the log of every later leader, so they match without comparison and are never truncated.
 */
import { activateConfiguration } from './append.ts';
import { invariant } from './bug.ts';
import { commitTo } from './commit.ts';
import type { Entry, EntryId } from './entry.ts';
import {
  type AppendEntries,
  type AppendEntriesResponse,
  EASED_BEATS,
  type InstallSnapshot,
  type SnapshotMetadata,
} from './messages.ts';
import { becomeFollower, randomDeadline, post } from './roles.ts';
import type { Follower, Raft } from './state.ts';

/** A round number that confirms no reads. */
const NO_ROUND = 0;

type Outcome =
  | { readonly success: true; readonly match: number }
  | { readonly success: false; readonly previous: number; readonly conflict: EntryId };

export function handleAppendEntries(raft: Raft, message: AppendEntries): void {
  if (message.term < raft.term) refuse(raft, message, message.previous);
  else if (isWellFormed(message)) follow(raft, message);
}

function follow(raft: Raft, message: AppendEntries): void {
  const follower = recordLeaderContact(raft, message.from);
  if (isAnchored(raft, message.previous)) accept(raft, follower, message);
  else refuse(raft, message, message.previous);
  if (!follower.quiesced) follower.deadline = randomDeadline(raft, message.eased ? EASED_BEATS : 1);
}

export function handleInstallSnapshot(raft: Raft, message: InstallSnapshot): void {
  const { snapshot, term } = message;
  if (term < raft.term) return refuse(raft, message, snapshot);
  const follower = recordLeaderContact(raft, message.from);
  if (snapshot.index > raft.commit) restoreSnapshot(raft, snapshot);
  follower.deadline = randomDeadline(raft);
  const outcome = { success: true, match: raft.commit } as const;
  if (raft.commit <= raft.disk.persisted) respond(raft, message, outcome);
  else respondWhenDurable(raft, message, outcome);
}

/** Follows the sender as the leader, and records the time of contact. */
function recordLeaderContact(raft: Raft, leader: string): Follower {
  const { role } = raft;
  invariant(role.kind !== 'leader', 'two leaders in one term');
  raft.stale = false;
  raft.summoned = false;
  raft.elections = 0;
  const known = role.kind === 'follower' && role.leader === leader;
  const follower = known ? role : becomeFollower(raft, leader, 'it heard from a leader');
  follower.heard = raft.now;
  follower.quiesced = false;
  raft.ledAt = raft.now;
  return follower;
}

function accept(raft: Raft, follower: Follower, message: AppendEntries): void {
  const { previous, entries } = message;
  const fresh = newEntriesOf(raft, message);
  const end = previous.index + entries.length;
  adopt(raft, end - fresh.length + 1, fresh);
  const match = Math.max(raft.commit, end);
  commitTo(raft, Math.min(message.commit, match));
  if (fresh.length > 0) respondWhenDurable(raft, message, { success: true, match });
  // With no new entries, report the durable index immediately, so that a slow disk does not make the node look dead.
  else respond(raft, message, { success: true, match: Math.min(match, raft.disk.persisted) });
  if (message.quiesce && isComplete(raft, message)) quiesce(follower);
}

/** Stops the election timer, because the leader is about to stop sending heartbeats. */
function quiesce(follower: Follower): void {
  follower.quiesced = true;
  follower.deadline = Number.POSITIVE_INFINITY;
}

/** Returns the message's entries from the first one that is missing from the local log or conflicts with it. */
function newEntriesOf(
  { log, commit }: Raft,
  { previous, entries }: AppendEntries,
): readonly Entry[] {
  if (previous.index === log.last.index) return entries;
  const committed = Math.max(commit - previous.index, 0);
  const first = entries.findIndex(
    ({ index, term }, at) => at >= committed && log.termOf(index) !== term,
  );
  return first === -1 ? [] : entries.slice(first);
}

/** Appends the entries, the first of which has index `from`, after truncating any conflicting entries. */
function adopt(raft: Raft, from: number, entries: readonly Entry[]): void {
  if (entries.length === 0) return;
  if (from <= raft.log.last.index) truncateLog(raft, from);
  for (const entry of entries) append(raft, entry);
}

function append(raft: Raft, entry: Entry): void {
  raft.log.append(entry);
  if (entry.configuration !== undefined)
    activateConfiguration(raft, entry.index, entry.configuration);
}

function truncateLog(raft: Raft, from: number): void {
  invariant(from > raft.commit, 'a committed entry was contradicted');
  raft.log.truncate(from);
  raft.disk.truncate(from);
  if (raft.history.truncate(from))
    raft.outbox.trace({ kind: 'configuration', ...raft.history.current });
}

/**
 * Replaces the log with a snapshot. If the log already contains the snapshot's last entry, only the commit index
 * advances.
 */
function restoreSnapshot(raft: Raft, snapshot: SnapshotMetadata): void {
  const { index, term, configuration } = snapshot;
  if (raft.log.termOf(index) !== term) {
    raft.disk.replace(snapshot, Math.min(raft.disk.persisted, raft.commit));
    raft.log.replace(snapshot);
    raft.history.replace({ index, configuration });
    raft.applied = Math.max(raft.applied, index);
    raft.outbox.trace({ kind: 'configuration', index, configuration });
  }
  commitTo(raft, index);
}

function isAnchored({ log, commit }: Raft, { term, index }: EntryId): boolean {
  return index < commit || log.termOf(index) === term;
}

/** Reports whether the local log ends where the leader's log ends, and is fully committed. */
function isComplete({ log }: Raft, { previous, commit }: AppendEntries): boolean {
  return previous.index === log.last.index && commit === log.last.index;
}

/** Reports whether the entries follow `previous` without gaps or decreasing terms. A correct leader sends no others. */
function isWellFormed({ previous, entries, term }: AppendEntries): boolean {
  let before = previous;
  for (const entry of entries) {
    if (entry.index !== before.index + 1 || entry.term < before.term) return false;
    before = entry;
  }
  return before.term <= term;
}

/**
 * Rejects the request with a conflict hint. Committed entries always match, so the hint is never below the commit
 * index.
 */
function refuse(raft: Raft, request: AppendEntries | InstallSnapshot, previous: EntryId): void {
  const { log, commit } = raft;
  const hint = log.newestAtMost(previous);
  const conflict = hint.index < commit ? log.entryIdAt(commit) : hint;
  respond(raft, request, { success: false, previous: previous.index, conflict });
}

function respond(raft: Raft, request: AppendEntries | InstallSnapshot, outcome: Outcome): void {
  post(raft, responseTo(raft, request, outcome));
}

function respondWhenDurable(
  raft: Raft,
  request: AppendEntries | InstallSnapshot,
  outcome: Outcome,
): void {
  const response = responseTo(raft, request, outcome);
  if (raft.disk.holdForLog(response, raft.log)) raft.outbox.send(response);
}

function responseTo(
  { id: from, store, term }: Raft,
  request: AppendEntries | InstallSnapshot,
  outcome: Outcome,
): AppendEntriesResponse {
  const kind = 'append_entries_response';
  const round = roundOf(request, term);
  const { from: to } = request;
  const { success } = outcome;
  if (success) return { kind, from, store, to, term, round, success, match: outcome.match };
  const { previous, conflict } = outcome;
  return { kind, from, store, to, term, round, success, previous, conflict };
}

/**
 * Returns the read round to echo. Rounds are numbered per term, so echoing a round from an earlier term could confirm
 * unrelated reads.
 */
function roundOf(request: AppendEntries | InstallSnapshot, term: number): number {
  return request.kind === 'append_entries' && request.term === term ? request.round : NO_ROUND;
}
