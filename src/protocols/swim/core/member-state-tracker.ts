/**
 * Applies claims to the member list, and declares a suspect dead when its suspicion times out.
 *
 * ```
 *  alive ── a probe fails ─▶ suspect ── timeout ──▶ dead ─▶ forgotten
 *    ▲                          │                    │
 *    └─── the member raises its incarnation ─────────┘
 * ```
 *
 * As in Lifeguard (arXiv 1707.00788), the suspicion timeout shrinks with each additional observer. A member with a bad
 * network connection therefore cannot get other members declared dead before they can refute the suspicion.
 */
import type { Member, Members } from './members.ts';
import { type MemberClaim, isLiving, MEMBER_STATES, OBSERVERS_MAX } from './messages.ts';
import type { Outbox } from './outbox.ts';

/** The timeout multiplier for a suspicion with a single observer, relative to a fully confirmed suspicion. */
const UNCONFIRMED_FACTOR = 6;
/**
 * The timeout multiplier for a member whose port is closed. A refused connection is stronger evidence than a missing
 * ack. The remaining time allows for a firewall that rejects connections briefly.
 */
const REFUSED_FACTOR = 0.2;
/**
 * How long dead and left members are retained. After a longer partition, members reconnect through `Swim.introduce`.
 */
const REMEMBERED_MS = 3_600_000;

export class MemberStateTracker {
  /** The state changes, and the members rejected because the list was full. The caller drains both arrays. */
  readonly events: MemberClaim[] = [];
  readonly rejected: MemberClaim[] = [];
  readonly #members: Members;
  readonly #outbox: Outbox;
  readonly #timeout: number;

  constructor(members: Members, outbox: Outbox, suspicionTimeout: number) {
    this.#members = members;
    this.#outbox = outbox;
    this.#timeout = suspicionTimeout;
  }

  /** Applies a claim about another member, and queues it for broadcast if it changed the local state. */
  applyAndBroadcast(claim: MemberClaim, now: number): void {
    const news = this.apply(claim, now);
    if (news !== undefined) this.#outbox.broadcast(news);
  }

  /**
   * Applies a claim about another member without broadcasting it. Returns the updated claim, or undefined if unchanged.
   */
  apply(claim: MemberClaim, now: number): MemberClaim | undefined {
    const member = this.#members.get(claim.id);
    if (member === undefined) return this.#add(claim, now);
    const next = mergeClaim(member.claim, downgradeDeath(member.claim, claim));
    return next === undefined ? undefined : this.#update(member, next, now);
  }

  /** Updates the local member, raises its incarnation and queues the change for broadcast. */
  announce(change: Partial<MemberClaim>): void {
    const { self } = this.#members;
    this.#members.self = { ...self, incarnation: self.incarnation + 1, ...change };
    this.#outbox.broadcast(this.#members.self);
  }

  /** The time at which the next suspicion times out. */
  get deadline(): number {
    return Math.min(...[...this.#members.suspects].map((member) => this.#deadlineOf(member)));
  }

  expire(now: number): void {
    const { suspects, gone } = this.#members;
    const due = [...suspects].filter((member) => this.#deadlineOf(member) <= now);
    for (const member of due)
      this.#outbox.broadcast(this.#update(member, { ...member.claim, state: 'dead' }, now));
    const [oldest] = gone;
    if (oldest !== undefined && now - oldest.since > REMEMBERED_MS) this.#members.forget(oldest);
  }

  #update(member: Member, claim: MemberClaim, now: number): MemberClaim {
    if (claim.state !== member.claim.state) this.events.push(claim);
    this.#members.update(member, claim, now);
    return claim;
  }

  /**
   * Adds an unknown member unless it is dead or has left. Otherwise members would keep re-adding it to each other's
   * lists.
   */
  #add(claim: MemberClaim, now: number): MemberClaim | undefined {
    if (!isLiving(claim)) return undefined;
    const isAdded = this.#members.add(claim, now);
    (isAdded ? this.events : this.rejected).push(claim);
    return isAdded ? claim : undefined;
  }

  #deadlineOf({ claim, since }: Member): number {
    const others = this.#members.living.length;
    const least = this.#timeout * Math.max(1, Math.log10(others + 1));
    return since + least * (claim.refused ? REFUSED_FACTOR : factorOf(claim, others));
  }
}

function factorOf({ observers }: MemberClaim, possible: number): number {
  const wanted = Math.min(OBSERVERS_MAX, possible);
  const seen = Math.max(1, observers.length);
  if (seen >= wanted) return 1;
  return UNCONFIRMED_FACTOR - ((UNCONFIRMED_FACTOR - 1) * Math.log(seen)) / Math.log(wanted);
}

/**
 * Downgrades a reported death of a living member to a suspicion, so that each member runs its own timeout. When a
 * partition heals, each side reports the other side as dead.
 */
function downgradeDeath(known: MemberClaim, claim: MemberClaim): MemberClaim {
  return claim.state === 'dead' && isLiving(known) ? { ...claim, state: 'suspect' } : claim;
}

/** Merges a claim into the known claim. Returns undefined if the claim adds no information. */
function mergeClaim(known: MemberClaim, claim: MemberClaim): MemberClaim | undefined {
  const order = precedence(claim, known);
  if (order === 0) return mergeObservers(known, claim);
  return order > 0 ? claim : undefined;
}

function precedence(one: MemberClaim, other: MemberClaim): number {
  return (
    one.incarnation - other.incarnation ||
    MEMBER_STATES.indexOf(one.state) - MEMBER_STATES.indexOf(other.state)
  );
}

function mergeObservers(known: MemberClaim, claim: MemberClaim): MemberClaim | undefined {
  const observers = [...new Set([...known.observers, ...claim.observers])].slice(0, OBSERVERS_MAX);
  const refused = known.refused || claim.refused;
  const isNews = observers.length > known.observers.length || refused !== known.refused;
  return isNews ? { ...known, observers, refused } : undefined;
}
