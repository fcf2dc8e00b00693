/**
 * Leader election (Ongaro & Ousterhout 2014, §5.2, §5.4.1; pre-vote: dissertation §9.6; stickiness: §4.2.3).
 *
 * ```
 *   follower ──election timeout──▶ pre_candidate ──wins pre-vote──▶ candidate ──wins vote──▶ leader
 *      ▲    └────────────── leadership transfer ───────────────────▶ │                         │
 *      └───── majority rejects, message from a leader, or higher term ─────────────────────────┘
 * ```
 *
 * If a candidate gets no majority in time, it returns to the pre-vote. After a split vote that no other live voter can
 * decide, it does so within milliseconds.
 *
 * A vote is granted to an id *with its store*, so a node with an emptied disk is a different candidate. If the
 * configuration lists this node with another store, the node may have lost a vote that it cast, so it grants no votes.
 *
 * A node that is not a voter in its own configuration may still have to lead (`summon`). Configurations take effect on
 * append, so the newest entries may exist only on a node that has not learned of its promotion, or that is being
 * removed. A vote request from a candidate with an older log shows such a node that it is counted as a voter. The node
 * then campaigns, brings the others up to date, and steps down if it is not a voter.
 */
import { isReplaced, isMember, nameOf, votersOf, type Member } from './configuration.ts';
import type { EntryId } from './entry.ts';
import { becomeLeader } from './leader.ts';
import type { RequestVote, RequestVoteResponse } from './messages.ts';
import { jointVote, type VoteResult } from './quorum.ts';
import {
  traceRole,
  becomeFollower,
  randomDeadline,
  randomElectionEnd,
  isEligible,
  post,
  refuseForwarded,
  settleAll,
  earlyDeadline,
} from './roles.ts';
import {
  configurationOf,
  leaderOf,
  type Candidate,
  type PreCandidate,
  type Raft,
} from './state.ts';

/** Starts a pre-vote. A node that may not campaign waits for another election timeout instead. */
export function campaign(raft: Raft, why: string): void {
  if (!mayCampaign(raft)) return wait(raft);
  raft.question += 1;
  const deadline = randomDeadline(raft);
  raft.role = { kind: 'pre_candidate', votes: new Map(), deadline, candidacy: candidacyOf(raft) };
  raft.election = { why, term: raft.term + 1, at: raft.now };
  traceRole(raft, why);
  refuseForwarded(raft);
  raft.role.votes.set(nameOf(raft), true);
  for (const to of otherVoters(raft)) raft.outbox.send(voteRequest(raft, to, { pre: true }));
  tally(raft, raft.role);
}

/** Increments the term and requests votes. The requests are sent while the node's own vote is being written. */
export function becomeCandidate(raft: Raft, why: string, transfer: boolean): void {
  raft.question += 1;
  raft.term += 1;
  raft.vote = nameOf(raft);
  raft.disk.changeHardState();
  const { question } = raft;
  const ballot = raft.disk.nextSeq;
  raft.elections += 1;
  const deadline = randomElectionEnd(raft);
  raft.role = { kind: 'candidate', votes: new Map(), deadline, question, ballot };
  raft.election = { why, term: raft.term, at: raft.now };
  traceRole(raft, why);
  refuseForwarded(raft);
  for (const to of otherVoters(raft))
    raft.outbox.send(voteRequest(raft, to, { pre: false, transfer }));
}

/** Reports whether this node is eligible to lead (`isEligible`) and its disk is not stalled. */
export function mayCampaign(raft: Raft): boolean {
  const { disk, options, now } = raft;
  return isEligible(raft) && !disk.isStalled(now, options.timing.disk_timeout);
}

/**
 * Called when this node's vote is durable. A vote for itself counts from now on. A vote for another candidate is only
 * sent now, so the election timeout restarts. The timeout is extended by the latency of one write, because the votes of
 * other nodes may wait behind a flush on equally slow disks.
 */
export function handleVotePersisted(raft: Raft): void {
  const { role, disk, options } = raft;
  if (role.kind === 'leader') return;
  const latency = disk.latency(options.timing.disk_timeout);
  if (awaitsWinner(raft)) role.deadline = randomElectionEnd(raft) + latency;
  if (role.kind !== 'candidate') return;
  role.votes.set(nameOf(raft), true);
  tally(raft, role);
}

function awaitsWinner(raft: Raft): boolean {
  return raft.vote !== '' && leaderOf(raft) === undefined;
}

/** Reports whether a vote request with a higher term makes this node adopt that term. A pre-vote never does. */
export function raisesTerm(raft: Raft, message: RequestVote): boolean {
  return !message.pre && !isStale(raft, message) && !isDisruptive(raft, message);
}

export function handleRequestVote(raft: Raft, message: RequestVote): void {
  const refusal = REFUSALS.find(({ applies }) => applies(raft, message));
  if (refusal === undefined) return GRANTS[message.pre ? 'pre' : 'real'](raft, message);
  refuseVote(raft, message, refusal.why);
  refusal.then?.(raft);
}

/**
 * Makes a non-voter eligible to campaign after a candidate with an older log requested its vote. An entry that this
 * node has not received may have made it a voter, and it may be the only node that can win.
 */
function summon(raft: Raft): void {
  if (raft.role.kind !== 'follower' || isEligible(raft)) return;
  raft.summoned = true;
  raft.role.deadline = randomDeadline(raft);
}

/**
 * Counts a vote response. Only responses to an open request count. A late response may be meant for an earlier store
 * with this node id, and would wrongly mark this store as removed.
 */
export function handleRequestVoteResponse(raft: Raft, message: RequestVoteResponse): void {
  if (!isMember(configurationOf(raft), senderOf(message))) return;
  const ballot = ballotOf(raft, message);
  if (ballot === undefined) return;
  if (message.stale_member) return markStale(raft);
  count(ballot, message);
  tally(raft, ballot);
}

interface VoteRefusal {
  readonly why: string;
  readonly applies: (raft: Raft, message: RequestVote) => boolean;
  /** An action to run after the vote is refused. */
  readonly then?: (raft: Raft) => void;
}

/** Reasons to refuse a vote. The first reason that applies is reported. */
const REFUSALS: readonly VoteRefusal[] = [
  { why: 'the candidate is no longer a member', applies: isStale },
  { why: 'this node hears a leader', applies: isDisruptive },
  { why: 'this node has no vote yet', applies: mayHaveLostVote },
  { why: 'the term of the candidate is too old', applies: isOlder },
  { why: 'this node already voted in this term', applies: hasVotedForAnother },
  {
    why: 'the log of the candidate is behind',
    applies: ({ log }, { last }) => isNewer(log.last, last),
    then: summon,
  },
];

/**
 * Reports whether the candidate has been removed. That is the case if the committed configuration does not contain it
 * and its log is not newer than the local commit point, so that none of its other entries can ever commit.
 */
function isStale({ history, commit, log }: Raft, message: RequestVote): boolean {
  const { configuration } = history.at(commit);
  if (configuration.voters.length === 0 || isNewer(message.last, log.entryIdAt(commit)))
    return false;
  return !isMember(configuration, senderOf(message));
}

/**
 * Reports whether the request would disrupt a live leader. Leadership transfers are exempt, and a leader that this node
 * suspects does not count as live.
 */
function isDisruptive(raft: Raft, { transfer }: RequestVote): boolean {
  return !transfer && hasLeader(raft);
}

function hasLeader(raft: Raft): boolean {
  const { role, options, now } = raft;
  const leader = leaderOf(raft);
  if (leader === undefined || raft.suspected.has(leader)) return false;
  return role.kind !== 'follower' || now - role.heard < options.timing.election.least;
}

/**
 * Reports whether this node may have lost an earlier vote, because it has no configuration or is listed with another
 * store.
 */
function mayHaveLostVote(raft: Raft): boolean {
  const configuration = configurationOf(raft);
  return configuration.voters.length === 0 || isReplaced(configuration, raft);
}

function isOlder({ term }: Raft, message: RequestVote): boolean {
  return message.pre ? message.term <= term : message.term < term;
}

function hasVotedForAnother({ vote }: Raft, message: RequestVote): boolean {
  return !message.pre && vote !== '' && vote !== nameOf(senderOf(message));
}

/** Reports whether `one` is more up to date than `other`, by term and then by index (§5.4.1). */
function isNewer(one: EntryId, other: EntryId): boolean {
  return one.term === other.term ? one.index > other.index : one.term > other.term;
}

const GRANTS: Record<'pre' | 'real', (raft: Raft, message: RequestVote) => void> = {
  /** Granting a pre-vote changes no state. The response carries the term of the request. */
  pre: (raft, message) => answer(raft, message, { granted: true, term: message.term }),
  real: (raft, message) => {
    if (raft.vote === '') raft.elections += 1;
    raft.vote = nameOf(senderOf(message));
    raft.disk.changeHardState();
    if (raft.role.kind === 'follower') raft.role.deadline = randomElectionEnd(raft);
    answer(raft, message, { granted: true, term: raft.term });
  },
};

function refuseVote(raft: Raft, message: RequestVote, why: string): void {
  const { from: to, term } = message;
  raft.outbox.trace({ kind: 'refused_vote', to, term, why });
  answer(raft, message, { granted: false, term: raft.term });
}

function answer(
  raft: Raft,
  request: RequestVote,
  { granted, term }: { readonly granted: boolean; readonly term: number },
): void {
  post(raft, {
    kind: 'request_vote_response',
    from: raft.id,
    store: raft.store,
    to: request.from,
    asker: request.store,
    question: request.question,
    term,
    pre: request.pre,
    granted,
    stale_member: isStale(raft, request),
  });
}

type Ballot = PreCandidate | Candidate;

/**
 * Returns the open pre-vote or election that a response belongs to, if any. Other responses may be for a request sent
 * before a restart, when the log had a tail that the disk has since lost, or by another store with this node id.
 */
function ballotOf(raft: Raft, message: RequestVoteResponse): Ballot | undefined {
  if (message.asker !== raft.store) return undefined;
  return message.pre ? preCandidacyOf(raft, message) : openCandidacyOf(raft, message);
}

function preCandidacyOf(raft: Raft, message: RequestVoteResponse): PreCandidate | undefined {
  const { role, question } = raft;
  return role.kind === 'pre_candidate' && message.question === question ? role : undefined;
}

function openCandidacyOf(raft: Raft, message: RequestVoteResponse): Candidate | undefined {
  const candidacy = candidacyOf(raft);
  return candidacy?.question === message.question ? candidacy : undefined;
}

/**
 * Returns this node's open election. A candidate that times out starts a pre-vote for the next term, but can still win
 * the current term until it increments the term.
 */
function candidacyOf({ role }: Raft): Candidate | undefined {
  if (role.kind === 'candidate') return role;
  return role.kind === 'pre_candidate' ? role.candidacy : undefined;
}

/** Records a vote. Only the first response of each voter counts. */
function count({ votes }: Ballot, message: RequestVoteResponse): void {
  const name = nameOf(senderOf(message));
  if (!votes.has(name)) votes.set(name, message.granted);
}

function tally(raft: Raft, role: Ballot): void {
  const result = jointVote(configurationOf(raft), (member) => role.votes.get(nameOf(member)));
  TALLIED[result](raft, role);
}

const TALLIED: Record<VoteResult, (raft: Raft, role: Ballot) => void> = {
  won: (raft, role) => {
    if (role.kind === 'pre_candidate') campaignAfterPreVote(raft);
    else if (raft.disk.has(role.ballot)) becomeLeader(raft);
  },
  lost: (raft, role) => {
    if (raft.role === role) becomeFollower(raft, undefined, 'a majority refused');
  },
  pending: (raft, role) => {
    // Only a candidate retries early. A pre-candidate that is rejected waits for its timeout.
    if (role.kind === 'candidate' && isSplit(raft, role))
      role.deadline = Math.min(role.deadline, earlyDeadline(raft));
  },
};

function campaignAfterPreVote(raft: Raft): void {
  becomeCandidate(raft, raft.election?.why ?? '', false);
}

/**
 * Reports whether the vote is split, so that this candidate cannot win without voters that are suspected to be dead.
 */
function isSplit(raft: Raft, { votes }: Candidate): boolean {
  const voteOf = (member: Member): boolean | undefined =>
    votes.get(nameOf(member)) ?? (raft.suspected.has(member.id) ? false : undefined);
  return jointVote(configurationOf(raft), voteOf) === 'lost';
}

function wait(raft: Raft): void {
  const follower = becomeFollower(raft, undefined, 'it cannot be elected now');
  follower.deadline = randomDeadline(raft);
}

/**
 * Handles a report that this node has been removed. Pending proposals settle as `unknown`, and the node stops
 * campaigning.
 */
function markStale(raft: Raft): void {
  raft.stale = true;
  settleAll(raft, raft.waiting.abandon());
  const follower = becomeFollower(raft, undefined, 'it is no longer a member');
  follower.deadline = Number.POSITIVE_INFINITY;
}

function otherVoters(raft: Raft): readonly string[] {
  return [...votersOf(configurationOf(raft)).keys()].filter((id) => id !== raft.id);
}

function voteRequest(
  raft: Raft,
  to: string,
  { pre, transfer = false }: { readonly pre: boolean; readonly transfer?: boolean },
): RequestVote {
  const { id, store, log, question } = raft;
  const { term, index } = log.last;
  const asked = pre ? raft.term + 1 : raft.term;
  const last = { term, index };
  return { kind: 'request_vote', from: id, store, to, term: asked, question, pre, transfer, last };
}

function senderOf({ from, store }: { readonly from: string; readonly store: string }) {
  return { id: from, store };
}
