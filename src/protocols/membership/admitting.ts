/**
 * How a leader answers a node that asks to take part.
 *
 * ```
 *  question  [members: the asker as only voter, whether it was taken in before]
 *
 *   voter already ─────────────────────▶ ["voter", cluster]
 *   learner ─── caught up: promoted ───▶ ["learner", cluster]    it asks again until it votes
 *      └─────── there are 7 voters ────▶ ["full", reason]        it stays a learner
 *   taken in before, and no member ────▶ ["removed", ""]         by an operator: it does not come back by itself
 *   an objection ──────────────────────▶ ["refused", reason]
 *   else: taken in as a learner ───────▶ ["learner", cluster]    a lost store under its id is removed
 * ```
 *
 * A node that does not lead answers ["leader", its addresses with blanks between].
 *
 * `main` admits any node whose id is not in use. Another group admits only a node that takes part in it already,
 * with the store under which `main` knows it.
 */
import { isIn, type Member, type Members, membersById } from '../../log/format/members.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { MemberEngine } from '../engine.ts';
import type { Fields } from '../transport/fields.ts';
import type { PeerIdentity } from '../transport/network.ts';

/** Asked of a node, about `main`. */
export const JOIN_TOPIC = 'join';
/** Asked of any other group. */
export const RETURN_TOPIC = 'return';

/** A store that spoke so recently is alive: another one under its id is a mistake, or a copy. */
const ALIVE_MS: Milliseconds = 5_000;

export interface AdmittingOptions {
  readonly engine: MemberEngine;
  readonly clusterId: () => string;
  /** Why a store that takes no part yet may not, if so. */
  readonly objection: (candidate: Member) => string | undefined;
}

type Verdict = readonly [
  kind: 'voter' | 'learner' | 'full' | 'removed' | 'refused' | 'leader',
  detail: string,
];

/** Looks like the answer of a follower: the asker tries again in a moment. */
const ASK_AGAIN: Verdict = ['leader', ''];

export class Admitting {
  readonly #options: AdmittingOptions;

  constructor(options: AdmittingOptions) {
    this.#options = options;
  }

  async answer(from: PeerIdentity, question: Fields): Promise<Verdict> {
    const [candidate] = question.members().voters;
    if (candidate === undefined || !isOf(candidate, from))
      return ['refused', 'a node can only ask to join itself'];
    const wasIn = question.flag();
    const { role, leader_id } = this.#options.engine.status();
    return role === 'leader'
      ? this.#admit(candidate, wasIn)
      : ['leader', this.#addressesOf(leader_id)];
  }

  #admit(candidate: Member, wasIn: boolean): Verdict | Promise<Verdict> {
    const known = this.#known(candidate);
    if (known !== undefined) return known;
    return wasIn ? this.#removed(candidate) : this.#takeIn(candidate);
  }

  /** A leader that was cut off does not know whom its successor took in. A read proves that this node still leads. */
  async #removed(candidate: Member): Promise<Verdict> {
    const { kind } = await this.#options.engine.read();
    if (kind !== 'at') return ASK_AGAIN;
    return this.#known(candidate) ?? this.#ifCommitted(['removed', '']);
  }

  /** Undefined: it takes no part. */
  #known(candidate: Member): Verdict | Promise<Verdict> | undefined {
    const { engine, clusterId } = this.#options;
    const { voters, learners } = engine.members();
    if (isIn(voters, candidate)) return ['voter', clusterId()];
    return isIn(learners, candidate) ? this.#promote(candidate) : undefined;
  }

  /** A learner that has not caught up is refused and asks again; not so where there can be no further voter. */
  async #promote({ id }: Member): Promise<Verdict> {
    const change = await this.#options.engine.membershipChanges.promote(id);
    return change.kind === 'refused' && change.code === 'invalid'
      ? ['full', `${change.reason}, so it stays a learner`]
      : this.#ifCommitted(['learner', this.#options.clusterId()]);
  }

  /** The asker acts on this answer for good, so it must not rest on members that the next leader may take back. */
  #ifCommitted(verdict: Verdict): Verdict {
    return this.#options.engine.areMembersCommitted() ? verdict : ASK_AGAIN;
  }

  async #takeIn(candidate: Member): Promise<Verdict> {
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

/** In `main`: another store of this node answered lately. */
export function objectionToAlive(
  engine: Pick<MemberEngine, 'silenceOf'>,
  { id }: Member,
): string | undefined {
  const silence = engine.silenceOf(id);
  if (silence === undefined || silence >= ALIVE_MS) return undefined;
  return `another running node has the id ${id}; choose another NODE_ID`;
}

/** In any other group: the node does not belong to it, or `main` does not know this store of it. */
export function objectionToStranger(
  belonging: ReadonlySet<string>,
  main: Members,
  { id, store }: Member,
): string | undefined {
  if (!belonging.has(id)) return `${id} is not a member of this group`;
  if (membersById(main).get(id)?.store === store) return undefined;
  return `${id} has not joined the group main with this data directory yet`;
}

/** Whether the peer speaks for itself. */
export function isOf({ id, store }: Member, { nodeId, storeId }: PeerIdentity): boolean {
  return id === nodeId && store === storeId;
}
