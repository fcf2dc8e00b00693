/**
 * Membership changes (§6). Changes run one at a time, and use a joint configuration unless only learners change. A
 * change is validated before it is appended, because it takes effect on append. Once the joint configuration is
 * committed, the leader at that time leaves it automatically (`leader.ts`). A change request settles when its own entry
 * does.
 *
 * ```
 *   requested ──validated──▶ round in flight ──all new voters responded──▶ validated again, appended
 *       └── no new voter ──▶ appended   └── one election timeout ──▶ refused
 * ```
 *
 * The leader waits for a response from each new voter. A learner that has just lost its disk would otherwise count
 * toward the quorum and never respond. A group of one voter and one learner would become two voters without a quorum.
 *
 * A leader must commit an entry in its own term before it changes the members. Until then it may not have the newest
 * configuration, and the changes of two leaders could conflict (Ongaro, raft-dev, 2015).
 */
import { appendOwn, appendRefusalOf } from './append.ts';
import { nextConfiguration, isJoint, isValid, isVoter, type Member } from './configuration.ts';
import type { Refusal, WantedMembers } from './input.ts';
import type { Progress } from './progress.ts';
import { refuse } from './roles.ts';
import { configurationOf, type Leader, type Promotion, type Raft } from './state.ts';

type Change = Pick<Promotion, 'id' | 'wanted'>;

export function change(raft: Raft, leader: Leader, { id, wanted }: Change): void {
  const refusal = refusalOf(raft, leader, wanted);
  if (refusal !== undefined) return refuse(raft, id, refusal);
  const deadline = raft.now + raft.options.timing.election.most;
  leader.promotion = { id, wanted, round: leader.reads.begin(), deadline };
  promoteWhenAnswered(raft, leader);
}

/**
 * Appends the pending change once all new voters have responded. The change is validated again, because the leader's
 * state or a learner's store may have changed during the wait.
 */
export function promoteWhenAnswered(raft: Raft, leader: Leader): void {
  const { promotion } = leader;
  if (promotion === undefined || isAwaiting(raft, leader, promotion)) return;
  leader.promotion = undefined;
  const { id, wanted } = promotion;
  const refusal = refusalOf(raft, leader, wanted);
  if (refusal !== undefined) return refuse(raft, id, refusal);
  const configuration = nextConfiguration(configurationOf(raft), wanted);
  const frame = raft.options.frames.configuration(configuration, wanted.actor);
  raft.waiting.add(id, appendOwn(raft, leader, frame, configuration));
}

export function expirePromotion(raft: Raft, leader: Leader): void {
  const { promotion } = leader;
  if (promotion === undefined || raft.now < promotion.deadline) return;
  leader.promotion = undefined;
  refuse(raft, promotion.id, 'not_caught_up');
}

function refusalOf(raft: Raft, leader: Leader, wanted: WantedMembers): Refusal | undefined {
  const unfit = appendRefusalOf(raft, leader);
  return unfit ?? REFUSALS.find(({ applies }) => applies(raft, leader, wanted))?.reason;
}

interface ChangeRefusal {
  readonly reason: Refusal;
  readonly applies: (raft: Raft, leader: Leader, wanted: WantedMembers) => boolean;
}

const REFUSALS: readonly ChangeRefusal[] = [
  { reason: 'change_pending', applies: isPending },
  { reason: 'invalid_members', applies: (_raft, _leader, wanted) => !isValid(wanted) },
  { reason: 'not_caught_up', applies: isTooEarly },
];

function isPending({ history, commit }: Raft, { termStart, promotion }: Leader): boolean {
  const { index, configuration } = history.current;
  const isOpen = index > commit || isJoint(configuration) || commit < termStart;
  return isOpen || promotion !== undefined;
}

/** Reports whether a new voter has not caught up yet, which would delay commits. */
function isTooEarly(raft: Raft, leader: Leader, wanted: WantedMembers): boolean {
  return newVoters(raft, wanted).some((voter) => !isCaughtUp(raft, leader, voter));
}

/**
 * Reports whether a learner is within `promotion_lag` entries and has the current configuration entry. A node that has
 * not learned of its own membership grants no votes, and the new majority might need its vote.
 */
function isCaughtUp({ log, history, options }: Raft, leader: Leader, member: Member): boolean {
  const known = progressOf(leader, member);
  if (known === undefined) return false;
  const lag = log.last.index - known.match;
  return lag <= options.bounds.promotion_lag && known.match >= history.current.index;
}

function isAwaiting(raft: Raft, leader: Leader, { wanted, round }: Promotion): boolean {
  return newVoters(raft, wanted).some((voter) => hasNotAnswered(progressOf(leader, voter), round));
}

/**
 * Reports whether a response to the round is outstanding. Returns false for a non-member, which then fails validation.
 */
function hasNotAnswered(known: Progress | undefined, round: number): boolean {
  return known !== undefined && known.round < round;
}

function newVoters(raft: Raft, { voters }: WantedMembers): readonly Member[] {
  const current = configurationOf(raft);
  return voters.filter((voter) => !isVoter(current, voter));
}

/** Returns the member's progress, or undefined if the leader does not track this id with this store. */
function progressOf({ progress }: Leader, { id, store }: Member): Progress | undefined {
  const known = progress.get(id);
  return known?.store === store ? known : undefined;
}
