/**
 * How a leader sends its log (§5.3), to each follower by what it knows of it (`progress.ts`). Messages are
 * made when effects are taken, so that what one turn appended leaves together; an empty message is a
 * heartbeat, a probe, a read round, or the news that something is committed.
 *
 * Two messages on their way keep a follower busy: its disk works on one while the next waits. What is appended
 * meanwhile gathers, as the disk's batches do, so that the more there is to do, the less each entry costs. The commit
 * index travels with entries. A message for it alone leaves at once if none has left of late, but after a burst it waits: its
 * callers mostly come back with more, and those entries carry it.
 *
 * A follower also learns of a commit from the answer to a command or read that it forwarded, if its log has that entry.
 *
 * Raft assumes that a disk keeps what it confirmed. A disk that lost its newest writes in a crash leaves a log that is
 * whole, only shorter, so its node cannot see the loss. Its leader can: `contradicted` asks again in a new round, so that a
 * late refusal is not taken for a loss, and sends the entries once more. Asking at every start would be worse: after a power
 * cut of all nodes it could keep the cluster from electing a leader.
 */
import type { Entry, Place } from './entry.ts';
import type { Input } from './input.ts';
import type { AppendEntriesResponse } from './messages.ts';
import type { Progress } from './progress.ts';
import { isEased } from './quiescence.ts';
import type { Leader, Raft } from './state.ts';
import { isRecent, proceed } from './transfer.ts';

/** Before every log; it matches everywhere. */
const ORIGIN: Place = { term: 0, index: 0 };

const HEARTBEAT: readonly Entry[] = [];

/** So many entries committed together are a burst. */
const BURST_ENTRIES = 16;
/** In multiples of `timing.news`: time to apply a burst, to answer it, and for its callers to come back. */
const BURST_WAIT = 3;

interface Recipient {
  readonly to: string;
  readonly progress: Progress;
}

/** Everything there is to say to anybody now. */
export function replicate(raft: Raft, leader: Leader): void {
  for (const [to, progress] of leader.progress) sendEntries(raft, leader, { to, progress });
  for (const [to, progress] of leader.progress)
    if (mustSpeak(leader, progress)) sendEmpty(raft, leader, { to, progress });
  tellCommit(raft, leader);
}

/** Alone, and not too often. */
function tellCommit(raft: Raft, leader: Leader): void {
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
  // Once: further commits must not put it off again.
  if (isBurst && !leader.isUntold) leader.newsFrom = now + BURST_WAIT * options.timing.news;
}

/** Up to where all have the log to whom it is sent: none of them will ask for that. */
export function heldByAll(raft: Raft, leader: Leader): number {
  let least = Number.POSITIVE_INFINITY;
  for (const progress of leader.progress.values())
    if (isSentTo(raft, progress)) least = Math.min(least, progress.match);
  return least;
}

/** In step, or about to be. Who was not heard for long asks of the disk when it is back. */
function isSentTo(raft: Raft, progress: Progress): boolean {
  const { kind } = progress.state;
  return kind === 'replicate' || (kind === 'probe' && isRecent(raft, progress));
}

export function appendResponse(raft: Raft, message: AppendEntriesResponse): void {
  const known = knownAs(raft, message.from);
  if (known === undefined || !isOfNow(raft, known.progress, message)) return;
  const { leader, progress } = known;
  progress.lastContact = raft.now;
  progress.round = Math.max(progress.round, message.round);
  if (message.success) matched(raft, known, message);
  else refused(raft, known, message);
  proceed(raft, leader);
}

type Fetched = Extract<Input, { readonly kind: 'fetched' }>;

/** Old entries came from the disk: they leave, if they are still the next ones. */
export function fetched(raft: Raft, { peer, from, entries }: Fetched): void {
  const known = knownAs(raft, peer);
  if (known === undefined) return;
  const { leader, progress } = known;
  progress.fetching = false;
  if (progress.next === from && !progress.isPaused(raft.options.bounds))
    sendFetched(raft, leader, { to: peer, progress }, entries);
}

type SnapshotSent = Extract<Input, { readonly kind: 'snapshot_sent' }>;

export function snapshotSent(raft: Raft, { peer, index, ok }: SnapshotSent): void {
  const known = knownAs(raft, peer);
  if (known?.progress.state.kind !== 'snapshot') return;
  if (ok) known.progress.probe(index + 1);
  else known.progress.snapshotFailed();
}

/**
 * The connection is lost. If that was because the peer crashed, its disk may have lost its newest writes: confirmations that
 * are still on their way prove nothing, and it is asked again. There are none where it has confirmed everything.
 */
export function unreachable(raft: Raft, peer: string): void {
  const known = knownAs(raft, peer);
  if (known === undefined) return;
  const { leader, progress } = known;
  progress.lost();
  if (progress.match < raft.log.last.index) progress.countsFrom = leader.reads.begin();
}

/** An answer of this term, by the store that is a member. */
function isOfNow({ term }: Raft, { store }: Progress, message: AppendEntriesResponse): boolean {
  return message.term === term && message.store === store;
}

function knownAs({ role: leader }: Raft, peer: string): Known | undefined {
  if (leader.kind !== 'leader') return undefined;
  const progress = leader.progress.get(peer);
  return progress && { leader, progress };
}

type Confirmed = Extract<AppendEntriesResponse, { readonly success: true }>;
type Refused = Extract<AppendEntriesResponse, { readonly success: false }>;

/** A follower's disk has the log up to here. */
function matched(raft: Raft, { leader, progress }: Known, message: Confirmed): void {
  if (provesNothing(raft, progress, message)) return;
  if (progress.accepted(message.match)) leader.recount = true;
}

/** It names an entry that does not exist, or its sender may have lost since what could commit now. */
function provesNothing(
  { log, commit }: Raft,
  { countsFrom }: Progress,
  { match, round }: Confirmed,
): boolean {
  return match > log.last.index || (match > commit && round < countsFrom);
}

/** A follower, as its leader knows it. */
interface Known {
  readonly leader: Leader;
  readonly progress: Progress;
}

function refused(raft: Raft, known: Known, message: Refused): void {
  const { progress } = known;
  const { index: hint } = raft.log.newestAtMost(message.conflict);
  if (message.previous > progress.match) progress.rejected(message.previous, hint);
  else if (progress.state.kind === 'probe') contradicted(raft, known, message, hint);
}

/**
 * It refuses what it had confirmed. That is a late word, or its disk lost the newest writes while it was away: so it is
 * asked again, in a round that begins now. If it refuses that too it is believed, and sent them anew: otherwise it
 * would be taken for up to date as long as this leader leads, and never be.
 */
function contradicted(
  { outbox }: Raft,
  { leader, progress }: Known,
  { from: peer, round }: Refused,
  has: number,
): void {
  progress.believedFrom ??= leader.reads.begin();
  if (round < progress.believedFrom) return;
  outbox.trace({ kind: 'lost_entries', peer, had: progress.match, has });
  progress.forgot(has);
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
  // What is on the disk only is read in few large pieces, each while the one before it is on its way.
  if (progress.next < raft.log.inMemoryFrom)
    return progress.flight.bytes <= bounds.in_flight_bytes / 2;
  return !progress.gathers(bounds) || isFull(raft, progress.next);
}

/** Whether the entries from `next` on fill a message. */
function isFull({ log, options }: Raft, next: number): boolean {
  const { message_entries: entries, message_bytes: bytes } = options.bounds;
  const { index: last } = log.last;
  if (last - next + 1 >= entries) return true;
  return log.bytesBetween(next - 1, last) >= bytes;
}

/** From memory; or the disk is asked; or, if it no longer has them, a snapshot goes instead. */
function sendNext(raft: Raft, leader: Leader, recipient: Recipient): void {
  const { log, options, outbox } = raft;
  const { to, progress } = recipient;
  const { message_bytes: bytes, message_entries: most } = options.bounds;
  if (placeBefore(raft, progress.next) === undefined)
    return awaitSnapshot(raft, recipient, log.floor.index);
  const entries = Math.min(most, sendable(raft) - progress.next + 1);
  if (progress.next >= log.inMemoryFrom)
    return sendThese(raft, leader, recipient, log.slice(progress.next, { entries, bytes }));
  // Where the logs part is asked without reading what may not be needed.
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

/** As many as may share a message, but at least one. */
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
  const previous = placeBefore(raft, recipient.progress.next) ?? ORIGIN;
  send(raft, leader, recipient, { previous, entries });
  const bytes = entries.reduce((sum, { frame }) => sum + frame.length, 0);
  recipient.progress.sent(previous.index + entries.length, bytes);
}

function awaitSnapshot({ outbox }: Raft, { to, progress }: Recipient, atLeast: number): void {
  progress.awaitSnapshot(atLeast);
  outbox.needSnapshot(to, atLeast);
}

function mustSpeak({ reads }: Leader, progress: Progress): boolean {
  return progress.beatDue || progress.toldRound < reads.newest;
}

function lacksCommit({ commit }: Raft, { state, toldCommit }: Progress): boolean {
  return state.kind === 'replicate' && toldCommit < commit;
}

/** To who waits for a snapshot, only that there is a leader. */
function sendEmpty(raft: Raft, leader: Leader, recipient: Recipient): void {
  const previous = placeBefore(raft, recipient.progress.next);
  if (previous === undefined && recipient.progress.state.kind !== 'snapshot')
    awaitSnapshot(raft, recipient, raft.log.floor.index);
  send(raft, leader, recipient, { previous: previous ?? ORIGIN, entries: HEARTBEAT });
}

function send(
  raft: Raft,
  leader: Leader,
  { to, progress }: Recipient,
  { previous, entries }: { readonly previous: Place; readonly entries: readonly Entry[] },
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

/** Undefined: compacted. */
function placeBefore({ log }: Raft, next: number): Place | undefined {
  const term = log.termOf(next - 1);
  return typeof term === 'number' ? { term, index: next - 1 } : undefined;
}

/** What was read is of this log, and not of one that was taken back since: the same end, the same all. */
function isOwn({ log }: Raft, entries: readonly Entry[]): boolean {
  const last = entries.at(-1);
  return last !== undefined && log.termOf(last.index) === last.term;
}
