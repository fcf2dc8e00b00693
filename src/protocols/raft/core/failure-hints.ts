/**
 * Handles failures that the host reports: a peer that may be dead, or a failed disk.
 *
 * A suspicion does not change the term. A node that suspects its leader starts a pre-vote early. It wins only if a
 * majority also suspects the leader or has had no recent message from it.
 */
import { membersOf } from './configuration.ts';
import type { Input } from './input.ts';
import { handleReconnect } from './quiescence.ts';
import { becomeFollower, isEligible, settleAll, earlyDeadline } from './roles.ts';
import { configurationOf, leaderOf, type Raft } from './state.ts';
import { resign } from './transfer.ts';

type Suspect = Extract<Input, { readonly kind: 'suspect' }>;

export function suspect(raft: Raft, { peer, dead }: Suspect): void {
  raft.suspected.delete(peer);
  if (!dead) return handleReconnect(raft, peer);
  if (!isKnown(raft, peer)) return;
  raft.suspected.add(peer);
  if (leaderOf(raft) === peer) campaignSoon(raft);
}

/** Stops acknowledging anything after a disk failure. A leader transfers leadership if it can, and steps down. */
export function handleDiskFailure(raft: Raft): void {
  raft.disk.fail();
  if (raft.role.kind === 'leader') return resign(raft, raft.role, 'its disk failed');
  settleAll(raft, raft.waiting.abandon());
  const follower = becomeFollower(raft, undefined, 'its disk failed');
  follower.deadline = Number.POSITIVE_INFINITY;
}

function campaignSoon(raft: Raft): void {
  const { role } = raft;
  if (role.kind !== 'follower') return;
  role.quiesced = false;
  if (isEligible(raft)) role.deadline = Math.min(role.deadline, earlyDeadline(raft));
}

/** Reports whether the peer is another member or the leader. This check bounds the set of suspected peers. */
function isKnown(raft: Raft, peer: string): boolean {
  if (peer === raft.id) return false;
  return leaderOf(raft) === peer || membersOf(configurationOf(raft)).has(peer);
}
