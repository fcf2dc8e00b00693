/** Handles the client requests that the host passes to the core: proposals, membership changes, reads and transfers. */
import { appendOwn, appendRefusalOf } from './append.ts';
import { learnCommit } from './commit.ts';
import type { Input, Proposal, Refusal } from './input.ts';
import { change } from './membership.ts';
import type { ReadIndex, ReadIndexResponse } from './messages.ts';
import { respondToReader, post, refuse, refuseAsFollower } from './roles.ts';
import type { Reader } from './read-rounds.ts';
import { leaderOf, type Leader, type Raft } from './state.ts';
import { transferTo } from './transfer.ts';

/** The share of `uncommitted_bytes` that ordinary proposals may use. The rest is reserved for control traffic. */
const NON_CONTROL_SHARE = 0.9;

type InputOf<Kind extends Input['kind']> = Extract<Input, { readonly kind: Kind }>;

export function propose(raft: Raft, { proposals }: InputOf<'propose'>): void {
  const { role } = raft;
  if (role.kind !== 'leader') {
    for (const { id } of proposals) refuseAsFollower(raft, id);
    return;
  }
  for (const proposal of proposals) proposeOne(raft, role, proposal);
}

export function changeMembers(raft: Raft, { id, wanted }: InputOf<'change'>): void {
  const { role } = raft;
  if (role.kind === 'leader') change(raft, role, { id, wanted });
  else refuseAsFollower(raft, id);
}

export function read(raft: Raft, { id }: InputOf<'read'>): void {
  const { role } = raft;
  if (role.kind === 'leader') return readAsLeader(raft, role, id);
  if (leaderOf(raft) === undefined) return refuse(raft, id, 'no_leader');
  if (raft.forwarded.size >= raft.options.bounds.reads) return refuse(raft, id, 'uncommitted_full');
  raft.forwarded.add(id);
}

export function transfer(raft: Raft, { id, to, why }: InputOf<'transfer'>): void {
  const { role } = raft;
  if (role.kind !== 'leader') return refuseAsFollower(raft, id);
  if (role.transfer === undefined)
    transferTo(raft, role, { id, to, why: why ?? 'it was asked to' });
  else refuse(raft, id, 'transferring');
}

/** Handles a read index request that a follower sends on behalf of its clients. */
export function handleReadIndex(raft: Raft, { from, round, term }: ReadIndex): void {
  const reader: Reader = { kind: 'remote', from, round };
  const { role } = raft;
  const leads = role.kind === 'leader' && term === raft.term;
  if (leads && readRefusal(raft, role) === undefined) role.reads.add(reader);
  else respondToReader(raft, reader, undefined);
}

/** Completes the forwarded reads that wait for this response. No reads wait for a request from an earlier term. */
export function handleReadIndexResponse(
  raft: Raft,
  { round, index, term }: ReadIndexResponse,
): void {
  // A leader serves reads only after it has committed an entry in its term, so the entry at `index` has that term.
  if (index !== undefined) learnCommit(raft, { index, term });
  for (const id of raft.forwarded.takeAnswered(round))
    respondToReader(raft, { kind: 'own', id }, index);
}

/** Sends one read index request to the leader for all reads that arrived since the last request. */
export function forwardReads(raft: Raft): void {
  const leader = leaderOf(raft);
  if (leader === undefined || leader === raft.id) return;
  const round = raft.forwarded.openRequest(raft.now);
  if (round === undefined) return;
  const { id: from, store, term } = raft;
  post(raft, { kind: 'read_index', from, store, to: leader, term, round });
}

function proposeOne(raft: Raft, leader: Leader, proposal: Proposal): void {
  const { id, frame } = proposal;
  const refusal = appendRefusalOf(raft, leader) ?? backlogRefusalOf(raft, proposal);
  if (refusal === undefined) raft.waiting.add(id, appendOwn(raft, leader, frame));
  else refuse(raft, id, refusal);
}

function readAsLeader(raft: Raft, leader: Leader, id: number): void {
  const refusal = readRefusal(raft, leader);
  if (refusal === undefined) leader.reads.add({ kind: 'own', id });
  else refuse(raft, id, refusal);
}

/**
 * Returns a refusal if the proposal would exceed the limit on uncommitted bytes. An oversized proposal is accepted if
 * nothing is uncommitted, because it could otherwise never be accepted.
 */
function backlogRefusalOf(
  { log, commit, options }: Raft,
  { frame, isControl }: Proposal,
): Refusal | undefined {
  const waiting = log.bytesBetween(commit, log.last.index);
  const room = options.bounds.uncommitted_bytes * (isControl ? 1 : NON_CONTROL_SHARE);
  if (waiting === 0 || waiting + frame.length <= room) return undefined;
  return 'uncommitted_full';
}

function readRefusal({ options }: Raft, { transfer: handingOver, reads }: Leader) {
  if (handingOver !== undefined) return 'transferring';
  return reads.size >= options.bounds.reads ? 'uncommitted_full' : undefined;
}
