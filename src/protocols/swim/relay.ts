/**
 * Both ends of a relay link. A member that can make only outbound connections keeps such a link to a cluster node.
 *
 * ```
 *  member ── dials ─────────────▶ relay
 *  member ◀─ the relay's claim ── relay
 *  member ── sync, `via` relay ─▶ relay ◀── datagrams for the member ──▶ the fleet
 * ```
 *
 * The encrypted packets authenticate both ends as members of the fleet. The relay forwards packets unchanged.
 */
import { MEMBERS_MAX } from './core/members.ts';
import type { MemberId } from './core/messages.ts';
import type { RelayLink } from './network.ts';

/** The maximum number of links that have not yet sent an authenticated packet. On overflow the oldest is closed. */
const UNPROVEN_MAX = 128;
/** Idle timeouts, in probe intervals. They are counted in ticks, so a stall of this process does not close links. */
const DOWNLINK_SILENCE = 25;
const UPLINK_SILENCE = 4;
const DIAL_SILENCE = 6;

/** The links to the members for which this member is the relay. */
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

  /**
   * Records an authenticated, non-replayed packet from `member`. The first such packet binds the link to that member.
   */
  recordPacket(link: RelayLink, member: MemberId): void {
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
  /** Whether to always use a relay. If false, a relay is dialled only when no pings arrive directly. */
  readonly always: boolean;
}

/** The number of probe intervals without a ping after which this member dials a relay, at startup and afterwards. */
const UNREACHED = { first: 5, later: 25 } as const;

/** The link from this member to its relay. If the link closes or times out, the next relay is dialled. */
export class Uplink {
  link: RelayLink | undefined;
  url = '';
  readonly #relays: Relays;
  readonly #onPacket: (packet: Buffer) => void;
  #turn = 0;
  /** The number of probe intervals until the next relay is dialled. */
  #left: number;

  constructor(relays: Relays, onPacket: (packet: Buffer) => void) {
    this.#relays = relays;
    this.#onPacket = onPacket;
    this.#left = relays.always ? 0 : UNREACHED.first;
  }

  /** Records an incoming ping, which postpones dialling a relay if none has been dialled yet. */
  recordPing(): void {
    if (this.#turn === 0 && !this.#relays.always) this.#left = UNREACHED.later;
  }

  /** Records an authenticated packet on the link, which resets the idle timeout. */
  recordPacket(): void {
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
