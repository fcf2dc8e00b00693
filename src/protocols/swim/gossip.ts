/**
 * The driver of the SWIM core. It encrypts and decrypts packets, forwards the packets of relayed members and runs the
 * timer.
 *
 * ```
 *  network, relay links ─▶ decrypt ─┬─ for this member ─▶ core ─▶ encrypt ─▶ network, relay links
 *                                   ├─ from or for a relayed member ─▶ forwarded
 *                                   └─ anything else ─▶ counted and dropped
 * ```
 */
import type { Clock } from '../../base/time.ts';
import { DATAGRAM_BYTES_MAX, decode, encode } from './core/codec.ts';
import { MEMBERS_MAX } from './core/members.ts';
import {
  type MemberClaim,
  type Message,
  NO_MEMBER,
  type Peer,
  RELAY_PATH,
} from './core/messages.ts';
import type { OutgoingMessage } from './core/outbox.ts';
import { type Effects, type MemberView, Swim, type SwimOptions } from './core/swim.ts';
import type { GossipNetwork, RelayLink } from './network.ts';
import { Downlinks, type Relays, Uplink } from './relay.ts';
import {
  DROP_REASONS,
  type DropReason,
  type DecryptedPacket,
  ReplayWindow,
  PacketCipher,
} from './packet-cipher.ts';

/** The minimum interval between `onRejected` calls. */
const REJECTION_PAUSE_MS = 60_000;
const KEEP_ALIVE: Message = { kind: 'ping', seq: 0, path: 0, retry: false, claims: [] };

export interface GossipListener {
  /** Called when a member is added or changes state. */
  onEvent(member: MemberClaim): void;
  /** Called when a member cannot be added because the member list is full. */
  onRejected(member: MemberClaim): void;
  /** Called when the node at `url` becomes the relay of the local member. */
  onRelay(url: string): void;
}

export interface GossipOptions extends SwimOptions {
  readonly clock: Clock;
  readonly keys: readonly string[];
  readonly network: GossipNetwork;
  readonly relays: Relays;
  readonly listener: GossipListener;
}

export class Gossip {
  readonly #suspicions = new Map<number, MemberClaim>();
  readonly dropped = Object.fromEntries(DROP_REASONS.map((reason) => [reason, 0])) as Record<
    DropReason,
    number
  >;
  readonly bytes = { sent: 0, received: 0 };
  readonly #options: GossipOptions;
  readonly #core: Swim;
  readonly #cipher: PacketCipher;
  readonly #replays = new ReplayWindow();
  readonly #downlinks = new Downlinks();
  readonly #uplink: Uplink;
  #timer = { at: Number.NaN, cancel: (): void => undefined };
  #cancelTick = (): void => undefined;
  #rejectedAt = Number.NEGATIVE_INFINITY;
  #isStopped = false;

  constructor(options: GossipOptions) {
    this.#options = options;
    this.#core = new Swim(options, this.#now);
    this.#cipher = new PacketCipher(options.id, Math.floor(options.random() * 2 ** 47));
    this.#uplink = new Uplink(options.relays, (packet) => this.#fromUplink(packet));
    this.useKeys(options.keys);
    options.network.listen({
      packet: (packet, path) => this.#fromNetwork(packet, path),
      tooLarge: () => this.#drop('too_large'),
      refused: (address) => this.#core.refused(address),
    });
    this.#wake();
    this.#tick();
  }

  get self(): MemberClaim {
    return this.#core.self;
  }

  get slowdown(): number {
    return this.#core.slowdown;
  }

  /** The number of members for which this member is the relay. */
  get relayed(): number {
    return this.#downlinks.size;
  }

  members(): readonly MemberView[] {
    return this.#core.members(this.#now);
  }

  useKeys(keys: readonly string[]): void {
    this.#cipher.useKeys(keys);
  }

  introduce(seed: MemberClaim): void {
    // A member without an address joins through its relay instead.
    if (this.self.addresses.length > 0) this.#applyEffects(this.#core.introduce(seed, this.#now));
  }

  /** Accepts an incoming link and becomes the relay of the member that dialled it. */
  accept(link: RelayLink): void {
    if (this.#isStopped || this.self.addresses.length === 0) return link.close();
    link.listen(
      (packet) => this.#fromDownlink(packet, link),
      () => this.#downlinks.close(link),
    );
    this.#downlinks.add(link);
    for (const packet of this.#cipher.encrypt(
      NO_MEMBER,
      encode({ kind: 'gossip', claims: [this.self] }),
    ))
      link.send(packet);
  }

  /** Announces that this member is leaving, then stops the timers and closes all links and sockets. */
  async stop(): Promise<void> {
    if (this.#isStopped) return;
    this.#applyEffects(this.#core.leave(this.#now));
    this.#isStopped = true;
    this.#timer.cancel();
    this.#cancelTick();
    this.#uplink.close();
    this.#downlinks.closeAll();
    await this.#options.network.close();
  }

  get #now(): number {
    return this.#options.clock.monotonic();
  }

  #fromNetwork(packet: Buffer, path: string): void {
    const opened = this.#decrypt(packet);
    if (opened === undefined) return;
    const link = this.#downlinks.of(opened.to);
    if (link === undefined) this.#receive(opened, path);
    else link.send(packet);
  }

  #fromDownlink(packet: Buffer, link: RelayLink): void {
    const opened = this.#decrypt(packet);
    if (opened === undefined) return;
    if (opened.to !== this.self.id) return this.#forward(packet, opened, link);
    this.#downlinks.recordPacket(link, opened.from);
    this.#receive(opened, RELAY_PATH);
  }

  #forward(packet: Buffer, { from, to }: DecryptedPacket, link: RelayLink): void {
    if (this.#downlinks.of(from) !== link) return this.#drop('misaddressed');
    if (packet.length > DATAGRAM_BYTES_MAX) return this.#drop('too_large');
    for (const path of this.#core.pathsTo(to)) this.#transmit({ id: to, path }, [packet], false);
  }

  #fromUplink(packet: Buffer): void {
    const opened = this.#decrypt(packet);
    if (opened === undefined) return;
    this.#uplink.recordPacket();
    if (opened.to === NO_MEMBER) this.#handleRelayGreeting(opened);
    else this.#receive(opened, RELAY_PATH);
  }

  #handleRelayGreeting(opened: DecryptedPacket): void {
    const relay = decode(opened.message)?.claims[0];
    // All nodes may share one relay list, so a node can dial itself. That link times out and the next relay is dialled.
    if (relay === undefined || relay.id === this.self.id) return;
    this.#options.listener.onRelay(this.#uplink.url);
    this.#applyEffects(this.#core.relayBy(relay, this.#now));
  }

  #decrypt(packet: Buffer): DecryptedPacket | undefined {
    if (this.#isStopped) return undefined;
    this.bytes.received += packet.length;
    const opened = this.#cipher.decrypt(packet);
    if (typeof opened === 'string') return this.#drop(opened);
    return this.#replays.isFirst(opened) ? opened : this.#drop('replayed');
  }

  #receive(opened: DecryptedPacket, path: string): void {
    if (opened.to !== this.self.id) return this.#drop('misaddressed');
    const message = decode(opened.message);
    if (message === undefined) return this.#drop('malformed');
    if (message.kind === 'ping') this.#uplink.recordPing();
    this.#applyEffects(this.#core.receive(message, { id: opened.from, path }, this.#now));
  }

  #drop(reason: DropReason): undefined {
    this.dropped[reason] += 1;
  }

  #report(event: MemberClaim): void {
    if (event.state === 'suspect' && this.#suspicions.size < MEMBERS_MAX)
      this.#suspicions.set(event.id, event);
    this.#options.listener.onEvent(event);
  }

  /** Returns the newest suspicion of each member that was suspected since the last call. */
  takeSuspicions(): readonly MemberClaim[] {
    const suspicions = [...this.#suspicions.values()];
    this.#suspicions.clear();
    return suspicions;
  }

  #applyEffects({ send, events, rejected, wake_at }: Effects): void {
    if (this.#isStopped) return;
    for (const sending of send) this.#send(sending);
    this.#wakeAt(wake_at);
    for (const event of events) this.#report(event);
    this.#reportRejected(rejected);
  }

  #reportRejected([member]: readonly MemberClaim[]): void {
    if (member === undefined || this.#now - this.#rejectedAt < REJECTION_PAUSE_MS) return;
    this.#rejectedAt = this.#now;
    this.#options.listener.onRejected(member);
  }

  #send({ to, message, stream }: OutgoingMessage): void {
    this.#transmit(to, this.#cipher.encrypt(to.id, encode(message)), stream);
  }

  #transmit(to: Peer, packets: readonly Buffer[], stream: boolean): void {
    const { network } = this.#options;
    for (const { length } of packets) this.bytes.sent += length;
    if (to.path === RELAY_PATH) this.#sendByLink(to, packets);
    else if (stream) network.stream(to.path, packets);
    else network.send(to.path, packets);
  }

  #sendByLink({ id }: Peer, packets: readonly Buffer[]): void {
    const link = this.#downlinks.of(id) ?? this.#uplink.link;
    for (const packet of packets) link?.send(packet);
  }

  #wakeAt(at: number): void {
    if (at === this.#timer.at) return;
    this.#timer.cancel();
    const delay = Math.max(1, Math.ceil(at - this.#now));
    this.#timer = { at, cancel: this.#options.clock.after(delay, () => this.#wake()) };
  }

  #wake(): void {
    this.#timer.at = Number.NaN;
    this.#applyEffects(this.#core.wake(this.#now));
  }

  /** Sends a keep-alive to the relay and advances the timeouts of the relay links. Runs once per probe interval. */
  #tick(): void {
    const { clock, timing } = this.#options;
    const { via } = this.self;
    this.#cancelTick = clock.after(timing.interval_ms, () => this.#tick());
    if (via !== NO_MEMBER)
      this.#send({ to: { id: via, path: RELAY_PATH }, message: KEEP_ALIVE, stream: false });
    this.#uplink.tick();
    this.#downlinks.tick();
  }
}
