/** The members that one process knows, and the paths to them. */
import { type Claim, isLiving, type MemberId, NOBODY, RELAY_PATH } from './messages.ts';

/** Processes that are remembered, dead ones included: four for each machine of the largest fleet. */
export const MEMBERS_MAX = 4096;

export interface Member {
  claim: Claim;
  /** When it came into its state. */
  since: number;
  /** The path that answered last. */
  path: string | undefined;
}

export class Members {
  /** This process. It is in none of the lists. */
  self: Claim;
  readonly suspects = new Set<Member>();
  /** Dead or left, the oldest first. */
  readonly gone = new Set<Member>();
  readonly #random: () => number;
  readonly #byId = new Map<MemberId, Member>();
  /** In a random order, which is the order of probes. */
  readonly #living: Member[] = [];
  #turn = 0;
  #digest = 0;

  constructor(self: Claim, random: () => number) {
    this.self = self;
    this.#random = random;
  }

  get living(): readonly Member[] {
    return this.#living;
  }

  /** Equal on two members that know the same living members at the same incarnations. */
  get digest(): number {
    return (this.#digest ^ hashOf(this.self)) >>> 0;
  }

  get(id: MemberId): Member | undefined {
    return this.#byId.get(id);
  }

  /** @returns false if there is no room, because all known members live */
  add(claim: Claim, now: number): boolean {
    const [oldest] = this.gone;
    if (this.#isFull && oldest !== undefined) this.forget(oldest);
    if (this.#isFull) return false;
    const member: Member = { claim: { ...claim, state: 'left' }, since: now, path: undefined };
    this.#byId.set(claim.id, member);
    this.update(member, claim, now);
    return true;
  }

  update(member: Member, claim: Claim, now: number): void {
    const before = member.claim;
    member.claim = claim;
    this.#digest ^= hashOf(before) ^ hashOf(claim);
    if (before.state !== claim.state || before.incarnation !== claim.incarnation)
      member.since = now;
    keepIf(this.suspects, member, claim.state === 'suspect');
    keepIf(this.gone, member, !isLiving(claim));
    if (isLiving(before) !== isLiving(claim)) this.#reorder(member);
  }

  /** Only for members that are gone. */
  forget(member: Member): void {
    this.gone.delete(member);
    this.#byId.delete(member.claim.id);
  }

  /** Round robin. One step of a shuffle each time gives every round another order. */
  nextToProbe(): Member | undefined {
    const living = this.#living;
    if (this.#turn >= living.length) this.#turn = 0;
    const drawn = living.splice(this.#turn + this.#below(living.length - this.#turn), 1);
    living.splice(this.#turn++, 0, ...drawn);
    return drawn[0];
  }

  /** Up to `count` random members that are not suspected. */
  sample(count: number, except: MemberId = NOBODY): readonly Member[] {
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

  /** Every path to a member, best first. */
  pathsTo(claim: Claim): readonly string[] {
    if (this.self.addresses.length === 0) return [RELAY_PATH];
    const isLinked = this.self.via !== NOBODY || claim.via === this.self.id;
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

function hashOf(claim: Claim): number {
  if (!isLiving(claim)) return 0;
  const mixed = Math.imul(claim.id ^ Math.imul(claim.incarnation, 0x9e3779b1), 0x85ebca6b);
  return Math.imul(mixed ^ (mixed >>> 15), 0xc2b2ae35);
}
