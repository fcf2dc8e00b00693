/**
 * Both ends of a relay link. A member that can only dial out keeps such a link to a node of the cluster.
 *
 * ```
 *  member ── dials ─────────────▶ relay
 *  member ◀─ the relay's claim ── relay
 *  member ── sync, `via` relay ─▶ relay ◀── datagrams for the member ──▶ the fleet
 * ```
 *
 * Sealed packets prove that both ends belong to the fleet. The relay forwards them unchanged.
 */
import { MEMBERS_MAX } from './core/members.ts';
import type { MemberId } from './core/messages.ts';
import type { RelayLink } from './network.ts';

/** Links that have not sent a sealed packet yet. Beyond, the oldest one is closed. */
const UNPROVEN_MAX = 128;
/** These count intervals of probing, so a stall of this process closes no link. */
const DOWNLINK_SILENCE = 25;
const UPLINK_SILENCE = 4;
const DIAL_SILENCE = 6;

/** The links of the members that this one relays for. */
export class Downlinks {
  readonly #unproven = new Set<RelayLink>();
  readonly #byMember = new Map<MemberId, RelayLink>();
  readonly #links = new Map<RelayLink, { silence: number; member?: MemberId }>();

  get size(): number {
    return this.#byMember.size;
  }

  of(member: MemberId): RelayLink | undefined {
    return this.#byMember.get(member);
  }

  add(link: RelayLink): void {
    this.#links.set(link, { silence: 0 });
    const [oldest = link] = this.#unproven.add(link);
    if (this.#unproven.size > UNPROVEN_MAX || this.#links.size > MEMBERS_MAX) this.close(oldest);
  }

  /** A member sent a fresh packet to this one over the link. */
  heard(link: RelayLink, member: MemberId): void {
    const state = this.#links.get(link);
    if (state === undefined) return;
    state.silence = 0;
    if (!this.#unproven.delete(link)) return;
    const former = this.of(member);
    if (former !== undefined) this.close(former);
    state.member = member;
    this.#byMember.set(member, link);
  }

  tick(): void {
    for (const [link, state] of this.#links)
      if (++state.silence > DOWNLINK_SILENCE) this.close(link);
  }

  close(link: RelayLink): void {
    const member = this.#links.get(link)?.member;
    if (member !== undefined) this.#byMember.delete(member);
    this.#unproven.delete(link);
    if (this.#links.delete(link)) link.close();
  }

  closeAll(): void {
    for (const link of this.#links.keys()) this.close(link);
  }
}

export interface Relays {
  readonly urls: readonly string[];
  readonly dial: (url: string) => RelayLink;
  /** False: a relay is dialled only if no pings arrive without one. */
  readonly always: boolean;
}

/** Intervals without a ping after which a member takes itself for unreachable: at its start, and later. */
const UNREACHED = { first: 5, later: 25 } as const;

/** The link of this member to its relay. If it breaks or is silent, the next relay is dialled. */
export class Uplink {
  link: RelayLink | undefined;
  url = '';
  readonly #relays: Relays;
  readonly #onPacket: (packet: Buffer) => void;
  #turn = 0;
  /** Intervals until the next relay is dialled. */
  #left: number;

  constructor(relays: Relays, onPacket: (packet: Buffer) => void) {
    this.#relays = relays;
    this.#onPacket = onPacket;
    this.#left = relays.always ? 0 : UNREACHED.first;
  }

  /** A ping arrived without a relay. */
  reached(): void {
    if (this.#turn === 0 && !this.#relays.always) this.#left = UNREACHED.later;
  }

  /** A sealed packet arrived over the link. */
  heard(): void {
    this.#left = UPLINK_SILENCE;
  }

  tick(): void {
    const { urls } = this.#relays;
    if (--this.#left < 0 && urls.length > 0) this.#dial(String(urls[this.#turn++ % urls.length]));
  }

  close(): void {
    const { link } = this;
    this.link = undefined;
    link?.close();
  }

  #dial(url: string): void {
    this.close();
    const link = this.#relays.dial(url);
    this.link = link;
    this.url = url;
    this.#left = DIAL_SILENCE;
    link.listen(
      (packet) => {
        if (this.link === link) this.#onPacket(packet);
      },
      () => {
        if (this.link === link) this.#left = 0;
      },
    );
  }
}
