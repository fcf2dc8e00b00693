/**
 * Leadership transfer (dissertation §3.10). The leader stops accepting requests, waits until the target's disk has the
 * last entry, and sends it `timeout_now`. The target campaigns immediately, and the other nodes vote even though they
 * have a leader.
 *
 * ```
 *   accepting ──begin──▶ catching up ──match = last──▶ told ──▶ a higher term ends the transfer
 *       ▲                     └────────── one election timeout ──┘
 *       └── aborted; a resigning leader steps down anyway
 * ```
 */
import { preferredSuccessor } from './election-order.ts';
import type { Progress } from './progress.ts';
import { becomeFollower, refuse } from './roles.ts';
import { configurationOf, type Leader, type Raft, type Transfer } from './state.ts';

/**
 * Starts a transfer that a client or an operator requested.
 *
 * @param to a voter, or undefined for the most up-to-date voter
 */
export function transferTo(
  raft: Raft,
  leader: Leader,
  { id, to, why }: { readonly id: number; readonly to: string | undefined; readonly why: string },
): void {
  if (to === raft.id) return raft.outbox.settle({ kind: 'transferred', id });
  const target = to ?? mostCaughtUp(raft, leader);
  if (isSuccessor(raft, leader, target))
    begin(raft, leader, { id, to: target, why, resigns: false });
  else refuse(raft, id, 'unknown_member');
}

/** Starts a transfer to the most up-to-date voter. The leader stays if no voter can take over. */
export function handOver(raft: Raft, leader: Leader, why: string): void {
  const to = mostCaughtUp(raft, leader);
  if (leader.transfer !== undefined || to === undefined) return;
  begin(raft, leader, { id: undefined, to, why, resigns: false });
}

/** Steps down, after transferring leadership if a voter can take over. */
export function resign(raft: Raft, leader: Leader, why: string): void {
  const to = mostCaughtUp(raft, leader);
  if (leader.transfer?.resigns === true) return;
  if (to === undefined) return stepDown(raft, why);
  abortTransfer(raft, leader);
  begin(raft, leader, { id: undefined, to, why, resigns: true });
}

/** Sends `timeout_now` to the target of the transfer once the target has acknowledged the last entry. */
export function advanceTransfer(raft: Raft, leader: Leader): void {
  const { transfer } = leader;
  if (transfer === undefined || !hasEverything(raft, leader, transfer.to)) return;
  transfer.told = true;
  const { id, store, term } = raft;
  const { to, why } = transfer;
  raft.outbox.send({ kind: 'timeout_now', from: id, store, to, term, why });
  if (transfer.resigns) stepDown(raft, 'it handed over leadership');
}

/** Aborts a transfer whose deadline has passed. The leader continues, unless it is resigning. */
export function expireTransfer(raft: Raft, leader: Leader): void {
  const { transfer } = leader;
  if (transfer === undefined || raft.now < transfer.deadline) return;
  if (transfer.resigns) return stepDown(raft, 'nobody could take over');
  abortTransfer(raft, leader);
}

function stepDown(raft: Raft, why: string): void {
  becomeFollower(raft, undefined, why);
}

function begin(raft: Raft, leader: Leader, aim: Omit<Transfer, 'deadline' | 'told'>): void {
  const deadline = raft.now + raft.options.timing.election.most;
  leader.transfer = { ...aim, deadline, told: false };
  advanceTransfer(raft, leader);
}

/** Ends the current transfer while this node remains the leader, and settles its request. */
function abortTransfer(raft: Raft, leader: Leader): void {
  const { transfer } = leader;
  leader.transfer = undefined;
  if (transfer?.id === undefined) return;
  if (transfer.told) raft.outbox.settle({ kind: 'unknown', id: transfer.id });
  else refuse(raft, transfer.id, 'not_caught_up');
}

/** Reports whether the peer has every entry that can be sent. After a disk failure, that excludes unwritten entries. */
function hasEverything({ log, disk }: Raft, { progress }: Leader, id: string): boolean {
  return progress.get(id)?.match === disk.sendable(log.last.index);
}

function mostCaughtUp(raft: Raft, leader: Leader): string | undefined {
  const present = [...leader.progress.entries()].filter(
    ([id, progress]) => isSuccessor(raft, leader, id) && isPresent(raft, id, progress),
  );
  const [best] = present.sort(([, left], [, right]) => right.match - left.match);
  return preferredSuccessor(raft, present) ?? best?.[0];
}

/**
 * Reports whether the peer is a voter in the newer half of the configuration. An outgoing voter could lead only until
 * the change completes.
 */
function isSuccessor(raft: Raft, { progress }: Leader, id: string | undefined): id is string {
  const store = progress.get(id ?? '')?.store;
  const { voters } = configurationOf(raft);
  return voters.some((voter) => voter.id === id && voter.store === store);
}

/** Reports whether the peer responded within the maximum election timeout. */
export function isRecent({ now, options }: Raft, { lastContact }: Progress): boolean {
  return now - lastContact < options.timing.election.most;
}

function isPresent(raft: Raft, id: string, progress: Progress): boolean {
  return !raft.suspected.has(id) && isRecent(raft, progress);
}
