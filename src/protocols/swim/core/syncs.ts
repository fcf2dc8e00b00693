/**
 * Push-pull: two members exchange all they know. It lets a new member in, and repairs what gossip missed.
 *
 * Every ack carries a digest of the sender's members. A sync begins only if digests keep differing, so a quiet fleet has none.
 */
import type { Member } from './members.ts';
import { type Claim, isLiving, type MessageOf, NOBODY, type Peer, RELAY_PATH } from './messages.ts';
import type { CoreParts, Probes } from './probes.ts';

/** Digests differ for a moment whenever news spread. */
const MISMATCHES_MIN = 3;
/** A sync grows with the fleet, and so does the pause after it: its bytes a second stay the same. */
const PAUSE_MS_PER_MEMBER = 10;
const PAUSE_MS_MIN = 1000;
/** Disputed members that are asked after one sync. */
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

  begin(partner: Claim, now: number): void {
    const { members, outbox } = this.#parts;
    const { via } = members.self;
    // A relay forwards datagrams only, so a member behind one syncs with the relay itself.
    const peers =
      via === NOBODY
        ? partner.addresses.map((path) => ({ id: partner.id, path }))
        : [{ id: via, path: RELAY_PATH }];
    for (const peer of peers) outbox.sendSync(peer, false);
    this.#mismatches = 0;
    this.#notBefore = now + Math.max(PAUSE_MS_MIN, PAUSE_MS_PER_MEMBER * members.living.length);
  }

  /** Only the sender's own claim is passed on. The fleet knows the others already. */
  receive({ claims, is_answer }: MessageOf<'sync'>, from: Peer, now: number): void {
    const { beliefs, outbox } = this.#parts;
    for (const claim of claims.filter(({ id }) => id === from.id)) beliefs.hear(claim, now);
    for (const claim of claims.filter(isOwnWord)) beliefs.learn(claim, now);
    this.#settleDisputes(claims, now);
    if (is_answer) return;
    outbox.sendSync(from, true);
    this.#greet(from);
  }

  #isDue(now: number): boolean {
    return this.#mismatches >= MISMATCHES_MIN && now >= this.#notBefore;
  }

  /** A ping shows a new member that others can reach it. */
  #greet({ id }: Peer): void {
    const member = this.#parts.members.get(id);
    if (member !== undefined) this.#probes.contact(member);
  }

  /** The partner may have been behind a cut. If it disagrees on who lives, the member in question is asked. */
  #settleDisputes(claims: readonly Claim[], now: number): void {
    for (const member of claims.flatMap((claim) => this.#disputed(claim)).slice(0, DISPUTES_MAX)) {
      if (isLiving(member.claim)) this.#probes.begin(member, now);
      else this.#probes.contact(member);
    }
  }

  #disputed(claim: Claim): readonly Member[] {
    const member = this.#parts.members.get(claim.id);
    return member !== undefined && isLiving(member.claim) !== isLiving(claim) ? [member] : [];
  }
}

/** These two states come from the member itself. */
function isOwnWord({ state }: Claim): boolean {
  return state === 'alive' || state === 'left';
}
