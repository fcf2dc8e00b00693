/**
 * Push-pull synchronization, in which two members exchange their full member lists. It is used to join the fleet and to
 * recover updates that gossip missed.
 *
 * Every ack carries a digest of the sender's member list. An ack triggers a sync only if the digests differ repeatedly,
 * so a stable fleet performs no syncs.
 */
import type { Member } from './members.ts';
import {
  type MemberClaim,
  isLiving,
  type MessageOf,
  NO_MEMBER,
  type Peer,
  RELAY_PATH,
} from './messages.ts';
import type { CoreParts, Probes } from './probes.ts';

/**
 * The number of consecutive digest mismatches that triggers a sync. Digests differ briefly whenever an update spreads.
 */
const MISMATCHES_MIN = 3;
/** The delay between syncs grows with the fleet size, as does the size of a sync, so the bandwidth stays constant. */
const PAUSE_MS_PER_MEMBER = 10;
const PAUSE_MS_MIN = 1000;
/** The maximum number of disputed members that are pinged after one sync. */
const DISPUTES_MAX = 32;

export class Syncs {
  readonly #parts: CoreParts;
  readonly #probes: Probes;
  #mismatches = 0;
  #notBefore = Number.NEGATIVE_INFINITY;

  constructor(parts: CoreParts, probes: Probes) {
    this.#parts = parts;
    this.#probes = probes;
  }

  compare({ digest }: MessageOf<'ack'>, from: Peer, now: number): void {
    const { members } = this.#parts;
    this.#mismatches = digest === members.digest ? 0 : this.#mismatches + 1;
    const member = members.get(from.id);
    if (member !== undefined && this.#isDue(now)) this.begin(member.claim, now);
  }

  begin(partner: MemberClaim, now: number): void {
    const { members, outbox } = this.#parts;
    const { via } = members.self;
    // A relay forwards only datagrams, so a relayed member syncs with the relay itself.
    const peers =
      via === NO_MEMBER
        ? partner.addresses.map((path) => ({ id: partner.id, path }))
        : [{ id: via, path: RELAY_PATH }];
    for (const peer of peers) outbox.sendSync(peer, false);
    this.#mismatches = 0;
    this.#notBefore = now + Math.max(PAUSE_MS_MIN, PAUSE_MS_PER_MEMBER * members.living.length);
  }

  /**
   * Merges a received member list. Only the sender's own claim is rebroadcast, because the fleet already has the
   * others.
   */
  receive({ claims, is_answer }: MessageOf<'sync'>, from: Peer, now: number): void {
    const { beliefs, outbox } = this.#parts;
    for (const claim of claims.filter(({ id }) => id === from.id))
      beliefs.applyAndBroadcast(claim, now);
    for (const claim of claims.filter(isSelfAnnounced)) beliefs.apply(claim, now);
    this.#settleDisputes(claims, now);
    if (is_answer) return;
    outbox.sendSync(from, true);
    this.#greet(from);
  }

  #isDue(now: number): boolean {
    return this.#mismatches >= MISMATCHES_MIN && now >= this.#notBefore;
  }

  /** Pings the sync partner, so that a new member can detect that it is reachable without a relay. */
  #greet({ id }: Peer): void {
    const member = this.#parts.members.get(id);
    if (member !== undefined) this.#probes.contact(member);
  }

  /** Pings each member on whose liveness the two lists disagree, because the partner may have been partitioned. */
  #settleDisputes(claims: readonly MemberClaim[], now: number): void {
    for (const member of claims.flatMap((claim) => this.#disputed(claim)).slice(0, DISPUTES_MAX)) {
      if (isLiving(member.claim)) this.#probes.begin(member, now);
      else this.#probes.contact(member);
    }
  }

  #disputed(claim: MemberClaim): readonly Member[] {
    const member = this.#parts.members.get(claim.id);
    return member !== undefined && isLiving(member.claim) !== isLiving(claim) ? [member] : [];
  }
}

/** Reports whether the state is one that only the member itself can announce. */
function isSelfAnnounced({ state }: MemberClaim): boolean {
  return state === 'alive' || state === 'left';
}
