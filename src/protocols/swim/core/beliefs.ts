/**
 * How claims change what a member believes, and when a suspicion becomes a death.
 *
 * ```
 *  alive ── a probe fails ─▶ suspect ── time-out ─▶ dead ─▶ forgotten
 *    ▲                          │                    │
 *    └─── the member raises its incarnation ─────────┘
 * ```
 *
 * As in Lifeguard (arXiv 1707.00788), the time-out of a suspicion shrinks with each further observer. So a member whose own network
 * is bad cannot get others declared dead before they have refuted it.
 */
import type { Member, Members } from './members.ts';
import { type Claim, isLiving, MEMBER_STATES, OBSERVERS_MAX } from './messages.ts';
import type { Outbox } from './outbox.ts';

/** A suspicion of one observer lasts so many times longer than a confirmed one. */
const UNCONFIRMED_FACTOR = 6;
/** A closed port is evidence, not silence. The rest of the time-out is for a firewall that rejects for a moment. */
const REFUSED_FACTOR = 0.2;
/** After a longer cut, members find each other by `Swim.introduce`. */
const REMEMBERED_MS = 3_600_000;

export class Beliefs {
  /** The members that changed their state since these lists were emptied, and those that found no room. */
  readonly events: Claim[] = [];
  readonly rejected: Claim[] = [];
  readonly #members: Members;
  readonly #outbox: Outbox;
  readonly #timeout: number;

  constructor(members: Members, outbox: Outbox, suspicionTimeout: number) {
    this.#members = members;
    this.#outbox = outbox;
    this.#timeout = suspicionTimeout;
  }

  /** Takes a claim about another member, and passes it on if it is news. */
  hear(claim: Claim, now: number): void {
    const news = this.learn(claim, now);
    if (news !== undefined) this.#outbox.spread(news);
  }

  /** Takes a claim about another member. @returns the new belief, if it changed */
  learn(claim: Claim, now: number): Claim | undefined {
    const member = this.#members.get(claim.id);
    if (member === undefined) return this.#add(claim, now);
    const next = merged(member.claim, doubted(member.claim, claim));
    return next === undefined ? undefined : this.#believe(member, next, now);
  }

  /** Changes this member, at a new incarnation, and tells the others. */
  announce(change: Partial<Claim>): void {
    const { self } = this.#members;
    this.#members.self = { ...self, incarnation: self.incarnation + 1, ...change };
    this.#outbox.spread(this.#members.self);
  }

  /** The time at which the next suspicion ends. */
  get deadline(): number {
    return Math.min(...[...this.#members.suspects].map((member) => this.#deadlineOf(member)));
  }

  expire(now: number): void {
    const { suspects, gone } = this.#members;
    const due = [...suspects].filter((member) => this.#deadlineOf(member) <= now);
    for (const member of due)
      this.#outbox.spread(this.#believe(member, { ...member.claim, state: 'dead' }, now));
    const [oldest] = gone;
    if (oldest !== undefined && now - oldest.since > REMEMBERED_MS) this.#members.forget(oldest);
  }

  #believe(member: Member, claim: Claim, now: number): Claim {
    if (claim.state !== member.claim.state) this.events.push(claim);
    this.#members.update(member, claim, now);
    return claim;
  }

  /** An unknown member that is gone stays unknown. Otherwise members would remind each other of it for ever. */
  #add(claim: Claim, now: number): Claim | undefined {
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

function factorOf({ observers }: Claim, possible: number): number {
  const wanted = Math.min(OBSERVERS_MAX, possible);
  const seen = Math.max(1, observers.length);
  if (seen >= wanted) return 1;
  return UNCONFIRMED_FACTOR - ((UNCONFIRMED_FACTOR - 1) * Math.log(seen)) / Math.log(wanted);
}

/** When a cut heals, each side reports the other one dead. So a reported death counts as a suspicion, and each member waits for itself. */
function doubted(known: Claim, claim: Claim): Claim {
  return claim.state === 'dead' && isLiving(known) ? { ...claim, state: 'suspect' } : claim;
}

/** @returns undefined if the claim says nothing new */
function merged(known: Claim, claim: Claim): Claim | undefined {
  const order = precedence(claim, known);
  if (order === 0) return confirmed(known, claim);
  return order > 0 ? claim : undefined;
}

function precedence(one: Claim, other: Claim): number {
  return (
    one.incarnation - other.incarnation ||
    MEMBER_STATES.indexOf(one.state) - MEMBER_STATES.indexOf(other.state)
  );
}

function confirmed(known: Claim, claim: Claim): Claim | undefined {
  const observers = [...new Set([...known.observers, ...claim.observers])].slice(0, OBSERVERS_MAX);
  const refused = known.refused || claim.refused;
  const isNews = observers.length > known.observers.length || refused !== known.refused;
  return isNews ? { ...known, observers, refused } : undefined;
}
