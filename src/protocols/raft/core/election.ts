/**
 * Elections (Ongaro & Ousterhout 2014, §5.2, §5.4.1; pre-vote: dissertation §9.6; stickiness: §4.2.3).
 *
 * ```
 *   follower ──no leader for a timeout──▶ pre_candidate ──a majority would──▶ candidate ──a majority did──▶ leader
 *      ▲    └──────────told by its leader to take over────────────────────────▶ │                            │
 *      └───── a majority refuses, a leader speaks, or a higher term is seen ──────────────────────────────────┘
 * ```
 *
 * If a candidate gets no majority in time, it returns to the pre-vote. After a split vote that no other live voter can
 * decide, it does so within milliseconds.
 *
 * A vote is given to an id *with its store*, so a node with an emptied disk is another candidate. If the members know a core
 * under another store, the core may have lost a vote that it gave. It grants no votes.
 *
 * A node that is not a voter, to its own knowledge, may have to lead (`summon`). Members are in force once they are appended,
 * so the newest entries may lie on a node that does not know yet that it votes, or that is being removed. When another node
 * asks it for a vote and its log is behind, this node learns that it is counted on. It then stands for election, brings the
 * others up to date, and steps down if it is no voter.
 */
import { isReplaced, isMember, nameOf, votersOf, type Member } from './configuration.ts';
import type { Place } from './entry.ts';
import { becomeLeader } from './leading.ts';
import type { RequestVote, RequestVoteResponse } from './messages.ts';
import { jointVote, type VoteResult } from './quorum.ts';
import {
  became,
  becomeFollower,
  drawDeadline,
  drawElectionEnd,
  isEligible,
  post,
  refuseForwarded,
  settleAll,
  soon,
} from './roles.ts';
import {
  configurationOf,
  leaderOf,
  type Candidate,
  type PreCandidate,
  type Raft,
} from './state.ts';

/** It is time to ask: at first whether it would win. Who may not lead waits for another timeout. */
export function campaign(raft: Raft, why: string): void {
  if (!mayCampaign(raft)) return wait(raft);
  raft.question += 1;
  const deadline = drawDeadline(raft);
  raft.role = { kind: 'pre_candidate', votes: new Map(), deadline, candidacy: candidacyOf(raft) };
  raft.election = { why, term: raft.term + 1, at: raft.now };
  became(raft, why);
  refuseForwarded(raft);
  raft.role.votes.set(nameOf(raft), true);
  for (const to of otherVoters(raft)) raft.outbox.send(voteRequest(raft, to, { pre: true }));
  tally(raft, raft.role);
}

/** Raises the term and asks for votes, while the disk takes its own. */
export function stand(raft: Raft, why: string, transfer: boolean): void {
  raft.question += 1;
  raft.term += 1;
  raft.vote = nameOf(raft);
  raft.disk.changeHardState();
  const { question } = raft;
  const ballot = raft.disk.nextSeq;
  raft.elections += 1;
  const deadline = drawElectionEnd(raft);
  raft.role = { kind: 'candidate', votes: new Map(), deadline, question, ballot };
  raft.election = { why, term: raft.term, at: raft.now };
  became(raft, why);
  refuseForwarded(raft);
  for (const to of otherVoters(raft))
    raft.outbox.send(voteRequest(raft, to, { pre: false, transfer }));
}

/** It may lead: a voter, or who was asked for its vote in vain; its disk answers, and nobody has said that it is no member. */
export function mayCampaign(raft: Raft): boolean {
  const { disk, options, now } = raft;
  return isEligible(raft) && !disk.isStalled(now, options.timing.disk_timeout);
}

/**
 * The disk has this core's vote. A vote for itself counts from now on. Another candidate hears of its vote only now, so it has
 * the whole time of an election from now on. It also gets the time of one more write: on a disk as slow as this one, the
 * vote of another node may wait behind a flush.
 */
export function votePersisted(raft: Raft): void {
  const { role, disk, options } = raft;
  if (role.kind === 'leader') return;
  const latency = disk.latency(options.timing.disk_timeout);
  if (awaitsWinner(raft)) role.deadline = drawElectionEnd(raft) + latency;
  if (role.kind !== 'candidate') return;
  role.votes.set(nameOf(raft), true);
  tally(raft, role);
}

function awaitsWinner(raft: Raft): boolean {
  return raft.vote !== '' && leaderOf(raft) === undefined;
}

/** @returns whether a real request for a vote is one to raise the own term for */
export function raisesTerm(raft: Raft, message: RequestVote): boolean {
  return !message.pre && !isStale(raft, message) && !isUnwelcome(raft, message);
}

export function requestVote(raft: Raft, message: RequestVote): void {
  const refusal = REFUSALS.find(({ applies }) => applies(raft, message));
  if (refusal === undefined) return GRANTS[message.pre ? 'pre' : 'real'](raft, message);
  refuseVote(raft, message, refusal.why);
  refusal.then?.(raft);
}

/**
 * Who asks has this core for a voter, and lacks what it has. Where it is none to its own knowledge, an entry that did not
 * come here may have made it one, and perhaps nobody else can lead.
 */
function summon(raft: Raft): void {
  if (raft.role.kind !== 'follower' || isEligible(raft)) return;
  raft.summoned = true;
  raft.role.deadline = drawDeadline(raft);
}

/**
 * Only what this core asks just now is heard: a late answer may have been meant for the store that had its
 * id before, and that one is indeed no member any more.
 */
export function requestVoteResponse(raft: Raft, message: RequestVoteResponse): void {
  if (!isMember(configurationOf(raft), senderOf(message))) return;
  const ballot = ballotOf(raft, message);
  if (ballot === undefined) return;
  if (message.stale_member) return rest(raft);
  count(ballot, message);
  tally(raft, ballot);
}

interface VoteRefusal {
  readonly why: string;
  readonly applies: (raft: Raft, message: RequestVote) => boolean;
  /** What follows from it for this core. */
  readonly then?: (raft: Raft) => void;
}

/** The first that applies is the reason given. */
const REFUSALS: readonly VoteRefusal[] = [
  { why: 'the candidate is no longer a member', applies: isStale },
  { why: 'this node hears a leader', applies: isUnwelcome },
  { why: 'this node has no vote yet', applies: isForgetful },
  { why: 'the term of the candidate is too old', applies: isOlder },
  { why: 'this node already voted in this term', applies: isTaken },
  {
    why: 'the log of the candidate is behind',
    applies: ({ log }, { last }) => isNewer(log.last, last),
    then: summon,
  },
];

/**
 * The configuration known to be committed has no such member, and the asker's log knows no better: it is
 * not newer than what is committed here, so whatever else it holds never will be.
 */
function isStale({ history, commit, log }: Raft, message: RequestVote): boolean {
  const { configuration } = history.at(commit);
  if (configuration.voters.length === 0 || isNewer(message.last, log.placeOf(commit))) return false;
  return !isMember(configuration, senderOf(message));
}

/** There is a leader, so there is nothing to decide: unless it hands over, or is suspected here too. */
function isUnwelcome(raft: Raft, { transfer }: RequestVote): boolean {
  return !transfer && hasLeader(raft);
}

function hasLeader(raft: Raft): boolean {
  const { role, options, now } = raft;
  const leader = leaderOf(raft);
  if (leader === undefined || raft.suspected.has(leader)) return false;
  return role.kind !== 'follower' || now - role.heard < options.timing.election.least;
}

/** It does not know what it promised: there are no members to its knowledge, or its store is not theirs. */
function isForgetful(raft: Raft): boolean {
  const configuration = configurationOf(raft);
  return configuration.voters.length === 0 || isReplaced(configuration, raft);
}

function isOlder({ term }: Raft, message: RequestVote): boolean {
  return message.pre ? message.term <= term : message.term < term;
}

function isTaken({ vote }: Raft, message: RequestVote): boolean {
  return !message.pre && vote !== '' && vote !== nameOf(senderOf(message));
}

/** More up to date: by term, then by length (§5.4.1). */
function isNewer(one: Place, other: Place): boolean {
  return one.term === other.term ? one.index > other.index : one.term > other.term;
}

const GRANTS: Record<'pre' | 'real', (raft: Raft, message: RequestVote) => void> = {
  /** Promises nothing; the term is the one that was asked about. */
  pre: (raft, message) => answer(raft, message, { granted: true, term: message.term }),
  real: (raft, message) => {
    if (raft.vote === '') raft.elections += 1;
    raft.vote = nameOf(senderOf(message));
    raft.disk.changeHardState();
    if (raft.role.kind === 'follower') raft.role.deadline = drawElectionEnd(raft);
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
 * What an answer is counted for: the question that it answers, if that is still open. Another question may have been asked by
 * an earlier life of this store, with a longer log of which the disk lost the end; or by another store under its id.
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

/** A core that is not answered in time asks whether it would win the next term. Until it enters that, it can win this one. */
function candidacyOf({ role }: Raft): Candidate | undefined {
  if (role.kind === 'candidate') return role;
  return role.kind === 'pre_candidate' ? role.candidacy : undefined;
}

/** A voter's first answer counts, and only once. */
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
    if (role.kind === 'pre_candidate') standAsAsked(raft);
    else if (raft.disk.has(role.ballot)) becomeLeader(raft);
  },
  lost: (raft, role) => {
    if (raft.role === role) becomeFollower(raft, undefined, 'a majority refused');
  },
  pending: (raft, role) => {
    // Who is refused when it asks whether it would win has reason to wait.
    if (role.kind === 'candidate' && isSplit(raft, role))
      role.deadline = Math.min(role.deadline, soon(raft));
  },
};

function standAsAsked(raft: Raft): void {
  stand(raft, raft.election?.why ?? '', false);
}

/** Others stood at the same time, and whoever could still decide between them is thought dead. */
function isSplit(raft: Raft, { votes }: Candidate): boolean {
  const voteOf = (member: Member): boolean | undefined =>
    votes.get(nameOf(member)) ?? (raft.suspected.has(member.id) ? false : undefined);
  return jointVote(configurationOf(raft), voteOf) === 'lost';
}

function wait(raft: Raft): void {
  const follower = becomeFollower(raft, undefined, 'it cannot be elected now');
  follower.deadline = drawDeadline(raft);
}

/** Not a member any more: what waits here will not be heard of, and nobody is to be disturbed. */
function rest(raft: Raft): void {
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
