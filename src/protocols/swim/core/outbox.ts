/** Collects the outgoing messages of one step of the core, and piggybacks queued broadcasts on them. */
import { bytesOf, DATAGRAM_BYTES_MAX, OVERHEAD_BYTES, STREAM_BYTES_MAX } from './codec.ts';
import type { Members } from './members.ts';
import type { Body, MemberClaim, MemberId, Message, Peer } from './messages.ts';

/**
 * The minimum fleet size used to compute the retransmit limit. A newly started member has only one peer in its list,
 * and its broadcasts would otherwise stop before reaching the whole fleet.
 */
const EXPECTED_MEMBERS = 50;
const REPEATS_PER_DECADE = 5;
/** The maximum number of queued broadcasts. On overflow the oldest is dropped, and a later sync repairs the loss. */
const BROADCASTS_MAX = 256;
/** About the number of claims that fill a datagram. */
const FULL_DATAGRAM_CLAIMS = 24;

export interface OutgoingMessage {
  readonly to: Peer;
  readonly message: Message;
  /** Whether to send over a new TCP connection. Applies only if the path is an address. */
  readonly stream: boolean;
}

interface Broadcast {
  readonly claim: MemberClaim;
  sent: number;
}

export class Outbox {
  readonly #members: Members;
  readonly #news = new Map<MemberId, Broadcast>();
  #sendings: OutgoingMessage[] = [];

  constructor(members: Members) {
    this.#members = members;
  }

  get hasBroadcasts(): boolean {
    return this.#news.size > 0;
  }

  /** Whether the queued broadcasts are only joins, and too few to fill a datagram. */
  get mayBatch(): boolean {
    if (this.#news.size > FULL_DATAGRAM_CLAIMS) return false;
    return [...this.#news.values()].every(({ claim }) => isJoin(claim));
  }

  broadcast(claim: MemberClaim): void {
    this.#news.delete(claim.id);
    this.#news.set(claim.id, { claim, sent: 0 });
    const [oldest = claim.id] = this.#news.keys();
    if (this.#news.size > BROADCASTS_MAX) this.#news.delete(oldest);
  }

  /**
   * Queues a message with piggybacked broadcasts. Sending on several paths to one member counts as one transmission.
   */
  send(id: MemberId, paths: readonly string[], body: Body): void {
    const message = { ...body, claims: this.#withBroadcasts(this.#claimToRefute(id)) };
    for (const path of paths) this.#sendings.push({ to: { id, path }, message, stream: false });
  }

  /**
   * Queues a message without broadcasts, so that a message that is likely to be lost does not use up retransmissions.
   */
  sendBare(to: Peer, body: Body, stream = false): void {
    this.#sendings.push({ to, message: { ...body, claims: this.#claimToRefute(to.id) }, stream });
  }

  sendSelf(to: Peer): void {
    this.#sendings.push({
      to,
      message: { kind: 'gossip', claims: [this.#members.self] },
      stream: false,
    });
  }

  sendSync(to: Peer, is_answer: boolean): void {
    const { self, living, gone } = this.#members;
    const claims = takeFitting(
      [self, ...[...living, ...gone].map(({ claim }) => claim)],
      STREAM_BYTES_MAX,
    );
    this.#sendings.push({ to, message: { kind: 'sync', is_answer, claims }, stream: true });
  }

  take(): readonly OutgoingMessage[] {
    const sendings = this.#sendings;
    this.#sendings = [];
    return sendings;
  }

  /**
   * Returns the claim about the recipient unless it is alive. Including this claim lets the recipient refute
   * immediately.
   */
  #claimToRefute(id: MemberId): readonly MemberClaim[] {
    const member = this.#members.get(id);
    return member === undefined || member.claim.state === 'alive' ? [] : [member.claim];
  }

  #withBroadcasts(first: readonly MemberClaim[]): readonly MemberClaim[] {
    if (!this.hasBroadcasts) return first;
    const news = [...this.#news.values()].sort((one, other) => one.sent - other.sent);
    const claims = takeFitting([...first, ...news.map(({ claim }) => claim)], DATAGRAM_BYTES_MAX);
    const repeats =
      REPEATS_PER_DECADE * Math.log10(Math.max(EXPECTED_MEMBERS, this.#members.living.length));
    for (const each of news.slice(0, claims.length - first.length))
      if (++each.sent >= repeats) this.#news.delete(each.claim.id);
    return claims;
  }
}

function isJoin({ state, incarnation }: MemberClaim): boolean {
  return state === 'alive' && incarnation === 0;
}

function takeFitting(claims: readonly MemberClaim[], packetBytes: number): readonly MemberClaim[] {
  let bytes = OVERHEAD_BYTES;
  const end = claims.findIndex((claim) => (bytes += bytesOf(claim)) > packetBytes);
  return end < 0 ? claims : claims.slice(0, end);
}
