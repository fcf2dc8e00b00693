/**
 * Replicates the leader's log (§5.3), based on the progress of each follower (`progress.ts`). Messages are built when
 * the host takes the effects, so the entries appended in one turn are sent together. A message without entries serves
 * as a heartbeat, a probe, a read round or a commit notice.
 *
 * Two messages in flight keep a follower busy, because its disk writes one while the other waits. Entries appended in
 * the meantime are batched, so the cost per entry falls as the load rises. Messages with entries carry the commit
 * index. A separate commit notice is sent immediately unless one was sent recently. After a burst it is delayed,
 * because the clients usually send more entries, which then carry the commit index.
 *
 * A follower also learns of a commit from the response to a forwarded command or read, if its log has that entry.
 *
 * Raft assumes that a disk keeps acknowledged writes. A disk that loses its newest writes in a crash leaves a log that
 * is intact but shorter, so the node cannot detect the loss. The leader can. `checkForLostEntries` probes again in a
 * new round, so that a late rejection is not mistaken for a loss, and then resends the entries. A check at every start
 * would be worse, because after a power cut of all nodes it could keep the cluster from electing a leader.
 */
import type { Entry, EntryId } from './entry.ts';
import type { Input } from './input.ts';
import type { AppendEntriesResponse } from './messages.ts';
import type { Progress } from './progress.ts';
import { isEased } from './quiescence.ts';
import type { Leader, Raft } from './state.ts';
import { isRecent, advanceTransfer } from './transfer.ts';

/** The position before the first entry. It matches every log. */
const ORIGIN: EntryId = { term: 0, index: 0 };

const HEARTBEAT: readonly Entry[] = [];

/** A commit of at least this many entries counts as a burst. */
const BURST_ENTRIES = 16;
/**
 * Delay of the commit notice after a burst, in multiples of `timing.news`. It allows time to apply the burst, respond,
 * and receive the clients' next requests.
 */
const BURST_WAIT = 3;

interface Recipient {
  readonly to: string;
  readonly progress: Progress;
}

/** Sends all entries, heartbeats and commit notices that are due. */
export function replicate(raft: Raft, leader: Leader): void {
  for (const [to, progress] of leader.progress) sendEntries(raft, leader, { to, progress });
  for (const [to, progress] of leader.progress)
    if (needsHeartbeat(leader, progress)) sendEmpty(raft, leader, { to, progress });
  announceCommit(raft, leader);
}

/** Sends an empty message to followers that lack the commit index, at most once per `timing.news`. */
function announceCommit(raft: Raft, leader: Leader): void {
  const untold = [...leader.progress].filter(([, progress]) => lacksCommit(raft, progress));
  waitAfterBurst(raft, leader, untold);
  leader.isUntold = untold.length > 0;
  if (!leader.isUntold || raft.now < leader.newsFrom) return;
  for (const [to, progress] of untold) sendEmpty(raft, leader, { to, progress });
  leader.newsFrom = raft.now + raft.options.timing.news;
  leader.isUntold = false;
}

function waitAfterBurst(
  { commit, now, options }: Raft,
  leader: Leader,
  untold: readonly (readonly [string, Progress])[],
): void {
  const isBurst = untold.some(([, { toldCommit }]) => commit - toldCommit >= BURST_ENTRIES);
  // Delay only once, so that further commits cannot keep postponing the notice.
  if (isBurst && !leader.isUntold) leader.newsFrom = now + BURST_WAIT * options.timing.news;
}

/** Returns the lowest `match` of the active followers. None of them needs the entries up to that index again. */
export function lowestMatch(raft: Raft, leader: Leader): number {
  let least = Number.POSITIVE_INFINITY;
  for (const progress of leader.progress.values())
    if (isSentTo(raft, progress)) least = Math.min(least, progress.match);
  return least;
}

/**
 * Reports whether a follower is replicating, or is being probed and responded recently. Other followers are served from
 * disk when they return.
 */
function isSentTo(raft: Raft, progress: Progress): boolean {
  const { kind } = progress.state;
  return kind === 'replicate' || (kind === 'probe' && isRecent(raft, progress));
}

export function handleAppendResponse(raft: Raft, message: AppendEntriesResponse): void {
  const known = findFollower(raft, message.from);
  if (known === undefined || !isCurrent(raft, known.progress, message)) return;
  const { leader, progress } = known;
  progress.lastContact = raft.now;
  progress.round = Math.max(progress.round, message.round);
  if (message.success) handleSuccess(raft, known, message);
  else handleRejection(raft, known, message);
  advanceTransfer(raft, leader);
}

type Fetched = Extract<Input, { readonly kind: 'fetched' }>;

/** Sends entries that were read from disk, if the follower still needs them next. */
export function handleFetched(raft: Raft, { peer, from, entries }: Fetched): void {
  const known = findFollower(raft, peer);
  if (known === undefined) return;
  const { leader, progress } = known;
  progress.fetching = false;
  if (progress.next === from && !progress.isPaused(raft.options.bounds))
    sendFetched(raft, leader, { to: peer, progress }, entries);
}

type SnapshotSent = Extract<Input, { readonly kind: 'snapshot_sent' }>;

export function handleSnapshotSent(raft: Raft, { peer, index, ok }: SnapshotSent): void {
  const known = findFollower(raft, peer);
  if (known?.progress.state.kind !== 'snapshot') return;
  if (ok) known.progress.probe(index + 1);
  else known.progress.snapshotFailed();
}

/**
 * Handles a lost connection. If the peer crashed, its disk may have lost its newest writes, so acknowledgements still
 * in flight do not count and the peer must confirm again in a new round. That is unnecessary if the peer has already
 * acknowledged the entire log.
 */
export function handleUnreachable(raft: Raft, peer: string): void {
  const known = findFollower(raft, peer);
  if (known === undefined) return;
  const { leader, progress } = known;
  progress.handleUnreachable();
  if (progress.match < raft.log.last.index) progress.countsFrom = leader.reads.begin();
}

/** Reports whether the response is from the current term and from the member's store. */
function isCurrent({ term }: Raft, { store }: Progress, message: AppendEntriesResponse): boolean {
  return message.term === term && message.store === store;
}

function findFollower({ role: leader }: Raft, peer: string): TrackedFollower | undefined {
  if (leader.kind !== 'leader') return undefined;
  const progress = leader.progress.get(peer);
  return progress && { leader, progress };
}

type Confirmed = Extract<AppendEntriesResponse, { readonly success: true }>;
type Refused = Extract<AppendEntriesResponse, { readonly success: false }>;

/** Records that the follower's log is durable up to `message.match`. */
function handleSuccess(
  raft: Raft,
  { leader, progress }: TrackedFollower,
  message: Confirmed,
): void {
  if (provesNothing(raft, progress, message)) return;
  if (progress.acknowledge(message.match)) leader.recount = true;
}

/**
 * Reports whether to ignore an acknowledgement. It is ignored if it is past the end of the log, or if it covers
 * uncommitted entries that the follower may have lost since.
 */
function provesNothing(
  { log, commit }: Raft,
  { countsFrom }: Progress,
  { match, round }: Confirmed,
): boolean {
  return match > log.last.index || (match > commit && round < countsFrom);
}

/** The progress of a follower, together with the leader state that tracks it. */
interface TrackedFollower {
  readonly leader: Leader;
  readonly progress: Progress;
}

function handleRejection(raft: Raft, known: TrackedFollower, message: Refused): void {
  const { progress } = known;
  const { index: hint } = raft.log.newestAtMost(message.conflict);
  if (message.previous > progress.match) progress.handleRejection(message.previous, hint);
  else if (progress.state.kind === 'probe') checkForLostEntries(raft, known, message, hint);
}

/**
 * Handles a rejection of entries that the follower had acknowledged. Either the rejection is late, or the follower's
 * disk lost its newest writes. The leader probes again in a new round, and resends the entries if that probe is
 * rejected too. Otherwise this leader would consider the follower up to date, and the follower would never catch up.
 */
function checkForLostEntries(
  { outbox }: Raft,
  { leader, progress }: TrackedFollower,
  { from: peer, round }: Refused,
  has: number,
): void {
  progress.believedFrom ??= leader.reads.begin();
  if (round < progress.believedFrom) return;
  outbox.trace({ kind: 'lost_entries', peer, had: progress.match, has });
  progress.handleLostEntries(has);
}

function sendEntries(raft: Raft, leader: Leader, recipient: Recipient): void {
  const { progress } = recipient;
  while (progress.next <= sendable(raft) && maySend(raft, progress))
    sendNext(raft, leader, recipient);
}

function sendable({ log, disk }: Raft): number {
  return disk.sendable(log.last.index);
}

function maySend(raft: Raft, progress: Progress): boolean {
  const { bounds } = raft.options;
  if (progress.isPaused(bounds)) return false;
  // Read from disk in few large chunks, each while the previous chunk is in flight.
  if (progress.next < raft.log.inMemoryFrom)
    return progress.flight.bytes <= bounds.in_flight_bytes / 2;
  return !progress.isBatching(bounds) || isFull(raft, progress.next);
}

/** Reports whether the entries from `next` on fill a message. */
function isFull({ log, options }: Raft, next: number): boolean {
  const { message_entries: entries, message_bytes: bytes } = options.bounds;
  const { index: last } = log.last;
  if (last - next + 1 >= entries) return true;
  return log.bytesBetween(next - 1, last) >= bytes;
}

/** Sends the next entries from memory, requests them from disk, or requests a snapshot if they are compacted. */
function sendNext(raft: Raft, leader: Leader, recipient: Recipient): void {
  const { log, options, outbox } = raft;
  const { to, progress } = recipient;
  const { message_bytes: bytes, message_entries: most } = options.bounds;
  if (entryIdBefore(raft, progress.next) === undefined)
    return awaitSnapshot(raft, recipient, log.floor.index);
  const entries = Math.min(most, sendable(raft) - progress.next + 1);
  if (progress.next >= log.inMemoryFrom)
    return sendThese(raft, leader, recipient, log.slice(progress.next, { entries, bytes }));
  // Probe with an empty message, to avoid reading entries that the follower may reject.
  if (progress.state.kind === 'probe') return sendThese(raft, leader, recipient, HEARTBEAT);
  progress.fetching = true;
  const room = options.bounds.in_flight_bytes - progress.flight.bytes;
  outbox.fetch({ peer: to, from: progress.next, bytes: room });
}

function sendFetched(
  raft: Raft,
  leader: Leader,
  recipient: Recipient,
  entries: readonly Entry[],
): void {
  if (entries.length === 0) awaitSnapshot(raft, recipient, recipient.progress.next);
  else if (isOwn(raft, entries)) sendInParts(raft, leader, recipient, entries);
}

function sendInParts(
  raft: Raft,
  leader: Leader,
  recipient: Recipient,
  entries: readonly Entry[],
): void {
  let rest = entries;
  while (rest.length > 0 && !recipient.progress.isPaused(raft.options.bounds)) {
    const part = cut(raft, rest);
    sendThese(raft, leader, recipient, part);
    rest = rest.slice(part.length);
  }
}

/** Returns the longest prefix of the entries that fits into one message, at least one entry. */
function cut({ options }: Raft, entries: readonly Entry[]): readonly Entry[] {
  const { message_entries: most, message_bytes: room } = options.bounds;
  let bytes = 0;
  const tooMany = entries.findIndex(({ frame }, count) => {
    bytes += frame.length;
    return count === most || bytes > room;
  });
  return tooMany === -1 ? entries : entries.slice(0, Math.max(tooMany, 1));
}

function sendThese(
  raft: Raft,
  leader: Leader,
  recipient: Recipient,
  entries: readonly Entry[],
): void {
  const previous = entryIdBefore(raft, recipient.progress.next) ?? ORIGIN;
  send(raft, leader, recipient, { previous, entries });
  const bytes = entries.reduce((sum, { frame }) => sum + frame.length, 0);
  recipient.progress.recordSent(previous.index + entries.length, bytes);
}

function awaitSnapshot({ outbox }: Raft, { to, progress }: Recipient, atLeast: number): void {
  progress.awaitSnapshot(atLeast);
  outbox.needSnapshot(to, atLeast);
}

function needsHeartbeat({ reads }: Leader, progress: Progress): boolean {
  return progress.beatDue || progress.toldRound < reads.newest;
}

function lacksCommit({ commit }: Raft, { state, toldCommit }: Progress): boolean {
  return state.kind === 'replicate' && toldCommit < commit;
}

/** Sends a message without entries. For a follower that waits for a snapshot, it serves only as a heartbeat. */
function sendEmpty(raft: Raft, leader: Leader, recipient: Recipient): void {
  const previous = entryIdBefore(raft, recipient.progress.next);
  if (previous === undefined && recipient.progress.state.kind !== 'snapshot')
    awaitSnapshot(raft, recipient, raft.log.floor.index);
  send(raft, leader, recipient, { previous: previous ?? ORIGIN, entries: HEARTBEAT });
}

function send(
  raft: Raft,
  leader: Leader,
  { to, progress }: Recipient,
  { previous, entries }: { readonly previous: EntryId; readonly entries: readonly Entry[] },
): void {
  const { id, store, term, commit, outbox } = raft;
  const round = leader.reads.newest;
  outbox.send({
    kind: 'append_entries',
    from: id,
    store,
    to,
    term,
    previous,
    entries,
    commit,
    round,
    quiesce: leader.quiesced,
    eased: isEased(raft, leader),
  });
  progress.toldRound = round;
  progress.toldCommit = commit;
  progress.beatDue = false;
}

/** Returns the id of the entry before `next`, or undefined if that entry is compacted. */
function entryIdBefore({ log }: Raft, next: number): EntryId | undefined {
  const term = log.termOf(next - 1);
  return typeof term === 'number' ? { term, index: next - 1 } : undefined;
}

/**
 * Reports whether entries read from disk still belong to the log, which may have been truncated during the read. If the
 * last entry matches, all entries match.
 */
function isOwn({ log }: Raft, entries: readonly Entry[]): boolean {
  const last = entries.at(-1);
  return last !== undefined && log.termOf(last.index) === last.term;
}
