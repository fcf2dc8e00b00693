/** The local list of gossip members and the network paths to them. */
import { type MemberClaim, isLiving, type MemberId, NO_MEMBER, RELAY_PATH } from './messages.ts';

/**
 * The maximum number of tracked processes, including dead ones. Allows four per machine in the largest supported fleet.
 */
export const MEMBERS_MAX = 4096;

export interface Member {
  claim: MemberClaim;
  /** The time at which the member was added to the list. */
  readonly addedAt: number;
  /** The time of the last change of state or incarnation. */
  since: number;
  /** The path on which the last ack was received. */
  path: string | undefined;
}

export class Members {
  /** The local member. It is not included in any of the collections. */
  self: MemberClaim;
  readonly suspects = new Set<Member>();
  /** The members that are dead or have left, oldest first. */
  readonly gone = new Set<Member>();
  readonly #random: () => number;
  readonly #byId = new Map<MemberId, Member>();
  /** The alive and suspect members in probe order, which is random. */
  readonly #living: Member[] = [];
  #turn = 0;
  #digest = 0;

  constructor(self: MemberClaim, random: () => number) {
    this.self = self;
    this.#random = random;
  }

  get living(): readonly Member[] {
    return this.#living;
  }

  /** A hash of the living members and their incarnations. Two members with the same view have the same digest. */
  get digest(): number {
    return (this.#digest ^ hashOf(this.self)) >>> 0;
  }

  get(id: MemberId): Member | undefined {
    return this.#byId.get(id);
  }

  /**
   * Adds a member, evicting the oldest dead or left member if necessary. Returns false if the list is full of living
   * members.
   */
  add(claim: MemberClaim, now: number): boolean {
    const [oldest] = this.gone;
    if (this.#isFull && oldest !== undefined) this.forget(oldest);
    if (this.#isFull) return false;
    const member: Member = {
      claim: { ...claim, state: 'left' },
      addedAt: now,
      since: now,
      path: undefined,
    };
    this.#byId.set(claim.id, member);
    this.update(member, claim, now);
    return true;
  }

  update(member: Member, claim: MemberClaim, now: number): void {
    const before = member.claim;
    member.claim = claim;
    this.#digest ^= hashOf(before) ^ hashOf(claim);
    if (before.state !== claim.state || before.incarnation !== claim.incarnation)
      member.since = now;
    keepIf(this.suspects, member, claim.state === 'suspect');
    keepIf(this.gone, member, !isLiving(claim));
    if (isLiving(before) !== isLiving(claim)) this.#reorder(member);
  }

  /** Removes a member, which must be dead or have left. */
  forget(member: Member): void {
    this.gone.delete(member);
    this.#byId.delete(member.claim.id);
  }

  /**
   * Returns the next probe target in round-robin order. Each call does one shuffle step, so every round has a new
   * order.
   */
  nextToProbe(): Member | undefined {
    const living = this.#living;
    if (this.#turn >= living.length) this.#turn = 0;
    const drawn = living.splice(this.#turn + this.#below(living.length - this.#turn), 1);
    living.splice(this.#turn++, 0, ...drawn);
    return drawn[0];
  }

  /** Returns up to `count` random members in the `alive` state. */
  sample(count: number, except: MemberId = NO_MEMBER): readonly Member[] {
    const start = this.#below(this.#living.length);
    const window = 4 * count;
    const near = new Set([
      ...this.#living.slice(start, start + window),
      ...this.#living.slice(0, window),
    ]);
    return [...near]
      .filter(({ claim }) => claim.state === 'alive' && claim.id !== except)
      .slice(0, count);
  }

  /** Returns all paths to a member, best first. */
  pathsTo(claim: MemberClaim): readonly string[] {
    if (this.self.addresses.length === 0) return [RELAY_PATH];
    const isLinked = this.self.via !== NO_MEMBER || claim.via === this.self.id;
    return [...claim.addresses, ...this.#addressesOf(claim.via), ...(isLinked ? [RELAY_PATH] : [])];
  }

  #addressesOf(id: MemberId): readonly string[] {
    return this.get(id)?.claim.addresses ?? [];
  }

  get #isFull(): boolean {
    return this.#byId.size + 1 >= MEMBERS_MAX;
  }

  #reorder(member: Member): void {
    const living = this.#living;
    if (isLiving(member.claim)) living.splice(this.#below(living.length + 1), 0, member);
    else living.splice(living.indexOf(member), 1);
  }

  #below(limit: number): number {
    return Math.floor(this.#random() * limit);
  }
}

function keepIf(set: Set<Member>, member: Member, belongs: boolean): void {
  if (belongs) set.add(member);
  else set.delete(member);
}

function hashOf(claim: MemberClaim): number {
  if (!isLiving(claim)) return 0;
  const mixed = Math.imul(claim.id ^ Math.imul(claim.incarnation, 0x9e3779b1), 0x85ebca6b);
  return Math.imul(mixed ^ (mixed >>> 15), 0xc2b2ae35);
}
