/**
 * The leader's handler for join requests.
 *
 * ```
 *  request  [members with the sender as the only voter, whether the sender was admitted before]
 *
 *   already a voter ─────────────────────▶ ["voter", cluster]
 *   learner ─── promoted if caught up ───▶ ["learner", cluster]    the sender retries until it is a voter
 *      └──── no more voters are allowed ─▶ ["full", reason]        the sender stays a learner
 *   admitted before, no longer a member ─▶ ["removed", ""]         removed by an operator; does not rejoin
 *   fails the admission check ───────────▶ ["refused", reason]
 *   otherwise, added as a learner ───────▶ ["learner", cluster]    a lost store with the same id is removed
 * ```
 *
 * A follower responds with ["leader", the leader's addresses separated by spaces].
 *
 * `main` admits any node whose id is not in use. Any other group admits only a node that already belongs to the group,
 * and only with the store that `main` records for that node.
 */
import {
  includesMember,
  type Member,
  type Members,
  membersById,
} from '../../log/format/members.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { MemberEngine } from '../engine.ts';
import type { Fields } from '../transport/fields.ts';
import type { PeerIdentity } from '../transport/network.ts';

/** The node-level topic for joining `main`. */
export const JOIN_TOPIC = 'join';
/** The group-level topic for rejoining a group other than `main`. */
export const REJOIN_TOPIC = 'return';

/** A store that responded within this time is alive. A second store with its node id is misconfigured or a copy. */
const ALIVE_MS: Milliseconds = 5_000;

export interface JoinHandlerOptions {
  readonly engine: MemberEngine;
  readonly clusterId: () => string;
  /** Returns the reason to reject a store that is not yet a member, or undefined to admit it. */
  readonly objection: (candidate: Member) => string | undefined;
}

type Verdict = readonly [
  kind: 'voter' | 'learner' | 'full' | 'removed' | 'refused' | 'leader',
  detail: string,
];

/** A follower's response without a leader address, which makes the sender retry shortly. */
const RETRY: Verdict = ['leader', ''];

export class JoinHandler {
  readonly #options: JoinHandlerOptions;

  constructor(options: JoinHandlerOptions) {
    this.#options = options;
  }

  async handle(from: PeerIdentity, question: Fields): Promise<Verdict> {
    const [candidate] = question.members().voters;
    if (candidate === undefined || !matchesPeer(candidate, from))
      return ['refused', 'a node can only ask to join itself'];
    const wasIn = question.flag();
    const { role, leader_id } = this.#options.engine.status();
    return role === 'leader'
      ? this.#admit(candidate, wasIn)
      : ['leader', this.#addressesOf(leader_id)];
  }

  #admit(candidate: Member, wasIn: boolean): Verdict | Promise<Verdict> {
    const known = this.#respondToMember(candidate);
    if (known !== undefined) return known;
    return wasIn ? this.#confirmRemoved(candidate) : this.#addLearner(candidate);
  }

  /**
   * Confirms leadership with a read before responding `removed`. A deposed leader lacks the members that its successor
   * added.
   */
  async #confirmRemoved(candidate: Member): Promise<Verdict> {
    const { kind } = await this.#options.engine.read();
    if (kind !== 'at') return RETRY;
    return this.#respondToMember(candidate) ?? this.#ifCommitted(['removed', '']);
  }

  /** Returns the response for an existing voter or learner, or undefined if the candidate is not a member. */
  #respondToMember(candidate: Member): Verdict | Promise<Verdict> | undefined {
    const { engine, clusterId } = this.#options;
    const { voters, learners } = engine.members();
    if (includesMember(voters, candidate)) return ['voter', clusterId()];
    return includesMember(learners, candidate) ? this.#promote(candidate) : undefined;
  }

  /**
   * Tries to promote a learner. A lagging learner retries later. If no more voters are allowed, the response is `full`.
   */
  async #promote({ id }: Member): Promise<Verdict> {
    const change = await this.#options.engine.membershipChanges.promote(id);
    return change.kind === 'refused' && change.code === 'invalid'
      ? ['full', `${change.reason}, so it stays a learner`]
      : this.#ifCommitted(['learner', this.#options.clusterId()]);
  }

  /**
   * Returns the verdict only if the configuration is committed. The sender treats the verdict as final, and the next
   * leader could revert an uncommitted configuration.
   */
  #ifCommitted(verdict: Verdict): Verdict {
    return this.#options.engine.areMembersCommitted() ? verdict : RETRY;
  }

  async #addLearner(candidate: Member): Promise<Verdict> {
    const { engine, clusterId, objection } = this.#options;
    const reason = objection(candidate);
    if (reason !== undefined) return ['refused', reason];
    const change = await engine.membershipChanges.admit(candidate);
    return change.kind === 'changed' ? ['learner', clusterId()] : ['refused', change.reason];
  }

  #addressesOf(id: string | undefined): string {
    const { voters } = this.#options.engine.members();
    return voters.find((voter) => voter.id === id)?.addresses.join(' ') ?? '';
  }
}

/** The admission check for `main`. Returns a rejection reason if another store with this node id responded recently. */
export function checkIdNotInUse(
  engine: Pick<MemberEngine, 'silenceOf'>,
  { id }: Member,
): string | undefined {
  const silence = engine.silenceOf(id);
  if (silence === undefined || silence >= ALIVE_MS) return undefined;
  return `another running node has the id ${id}; choose another NODE_ID`;
}

/**
 * The admission check for other groups. Returns a rejection reason if the node does not belong to the group, or if
 * `main` records a different store for the node.
 */
export function checkGroupMember(
  belonging: ReadonlySet<string>,
  main: Members,
  { id, store }: Member,
): string | undefined {
  if (!belonging.has(id)) return `${id} is not a member of this group`;
  if (membersById(main).get(id)?.store === store) return undefined;
  return `${id} has not joined the group main with this data directory yet`;
}

/** Reports whether the member has the same node id and store id as the authenticated peer. */
export function matchesPeer({ id, store }: Member, { nodeId, storeId }: PeerIdentity): boolean {
  return id === nodeId && store === storeId;
}
