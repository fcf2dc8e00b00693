/**
 * Receives messages from other cores (§5.1). Drops misaddressed messages, adopts higher terms, and dispatches by kind.
 * A handler may assume `message.term <= term`, except for the messages whose term is not adopted (`RAISES`), such as
 * pre-votes.
 */
import { handleAppendEntries, handleInstallSnapshot } from './follower.ts';
import { handleReadIndex, handleReadIndexResponse } from './requests.ts';
import { isMember } from './configuration.ts';
import { dispatch, type Rules } from './dispatch.ts';
import {
  mayCampaign,
  raisesTerm,
  handleRequestVote,
  handleRequestVoteResponse,
  becomeCandidate,
} from './election.ts';
import type { Input } from './input.ts';
import type { Message, TimeoutNow } from './messages.ts';
import { markActive, wakesGroup } from './quiescence.ts';
import { handleAppendResponse } from './replication.ts';
import { adoptTerm } from './roles.ts';
import { configurationOf, type Raft } from './state.ts';

type Received = Extract<Input, { readonly kind: 'message' }>;

export function receive(raft: Raft, { message }: Received): void {
  if (shouldDrop(raft, message)) return;
  raft.suspected.delete(message.from);
  if (wakesGroup(raft, message)) markActive(raft);
  if (message.term > raft.term) considerTerm(raft, message);
  dispatch<Message>(RULES, raft, message);
}

const RULES: Rules<Message> = {
  request_vote: handleRequestVote,
  request_vote_response: handleRequestVoteResponse,
  append_entries: handleAppendEntries,
  append_entries_response: handleAppendResponse,
  install_snapshot: handleInstallSnapshot,
  timeout_now: handleTimeoutNow,
  read_index: handleReadIndex,
  read_index_response: handleReadIndexResponse,
};

/**
 * Reports whether to drop a message because it is for another node or from this node. After a disk failure a node drops
 * all messages, because it can persist nothing. A leader is exempt, so that it can finish transferring leadership.
 */
function shouldDrop({ id, disk, role }: Raft, { from, to }: Message): boolean {
  return to !== id || from === id || (disk.failed && role.kind !== 'leader');
}

function considerTerm(raft: Raft, message: Message): void {
  const raises = RAISES[message.kind] ?? always;
  if (raises(raft, message)) adoptTerm(raft, message.term);
}

const always = (): boolean => true;

/**
 * Decides by message kind whether a higher term is adopted. Pre-votes and responses from non-members do not raise the
 * term.
 */
const RAISES: { readonly [Kind in Message['kind']]?: (raft: Raft, message: Message) => boolean } = {
  request_vote: (raft, message) => message.kind === 'request_vote' && raisesTerm(raft, message),
  request_vote_response: (raft, message) =>
    !isGrantedPreVote(message) && isFromMember(raft, message),
  append_entries_response: isFromMember,
};

/** Reports whether the message grants a pre-vote. Such a message carries the proposed term, not the sender's term. */
function isGrantedPreVote(message: Message): boolean {
  return message.kind === 'request_vote_response' && message.pre && message.granted;
}

function isFromMember(raft: Raft, { from: id, store }: Message): boolean {
  return isMember(configurationOf(raft), { id, store });
}

/** Starts an election immediately, because the leader is transferring leadership to this node. */
function handleTimeoutNow(raft: Raft, { term, from, why }: TimeoutNow): void {
  if (term !== raft.term || raft.role.kind !== 'follower') return;
  if (mayCampaign(raft))
    becomeCandidate(raft, `leadership was handed to it by ${from}: ${why}`, true);
}
