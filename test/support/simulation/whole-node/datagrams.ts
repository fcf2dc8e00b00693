/**
 * The network of gossip between simulated machines: datagrams that get lost, connections that are refused where no process
 * listens, and links to relays. A machine has one address on each of several networks.
 */
import { DATAGRAM_BYTES_MAX } from '../../../../src/protocols/swim/core/codec.ts';
import type { GossipNetwork, Receiver, RelayLink } from '../../../../src/protocols/swim/network.ts';
import type { EventLoop } from './event-loop.ts';
import type { Life } from './life.ts';

export interface Hop {
  readonly from: string;
  readonly to: string;
  readonly network: number;
  readonly kind: 'udp' | 'tcp' | 'link';
  /** Whether the packet travels back on a connection that `to` has opened. */
  readonly isReply?: boolean;
}

export interface LinkConditions {
  isOpen(hop: Hop): boolean;
  isLost(): boolean;
  delay(hop: Hop): number;
}

interface Process {
  readonly machine: string;
  readonly life: Life;
}

/** The delay before TCP resends a lost segment: Linux's initial timeout for `tcp`, and its minimum for `link`. */
const RESEND_MS = { tcp: 1000, link: 200 };
const CONNECTION = 'connection';

export class Datagrams {
  /** Called with each datagram that is sent. */
  onDatagram: (packet: Buffer, hop: Hop) => void = () => undefined;
  readonly #loop: EventLoop;
  readonly #conditions: LinkConditions;
  readonly #numbers = new Map<string, number>();
  readonly #places = new Map<string, { to: string; network: number }>();
  readonly #listeners = new Map<string, { life: Life; receiver: Receiver }>();
  /** The connection whose packet is being received. */
  #connection: Hop | undefined;

  constructor(loop: EventLoop, conditions: LinkConditions) {
    this.#loop = loop;
    this.#conditions = conditions;
  }

  addressOf(machine: string, network = 0): string {
    const number = this.#numbers.get(machine) ?? this.#numbers.size;
    this.#numbers.set(machine, number);
    const address = `127.${network}.${number >> 8}.${number & 255}:7947`;
    this.#places.set(address, { to: machine, network });
    return address;
  }

  open({ machine, life }: Process): GossipNetwork {
    const sender = (kind: Hop['kind']) => (path: string, packets: readonly Buffer[]) => {
      const hop =
        path === CONNECTION
          ? back(this.#connection!)
          : { from: machine, ...this.#places.get(path)!, kind };
      for (const packet of packets) this.send(packet, hop);
    };
    return {
      listen: (receiver) => this.#listeners.set(machine, { life, receiver }),
      send: sender('udp'),
      stream: sender('tcp'),
      close: async () => void this.#listeners.delete(machine),
    };
  }

  send(packet: Buffer, hop: Hop): void {
    if (hop.kind === 'udp') {
      if (packet.length > DATAGRAM_BYTES_MAX)
        throw new Error(`a datagram of ${packet.length} bytes`);
      this.onDatagram(packet, hop);
    }
    this.#carry(hop, () => {
      const isThere = this.#at(hop.to, (receiver) => {
        this.#connection = hop;
        receiver.packet(
          packet,
          hop.kind === 'udp' ? this.addressOf(hop.from, hop.network) : CONNECTION,
        );
      });
      if (!isThere && hop.kind === 'tcp' && !hop.isReply)
        this.#carry(back(hop), () =>
          this.#at(hop.from, (receiver) => receiver.refused(this.addressOf(hop.to, hop.network))),
        );
    });
  }

  /** Opens a relay link between two processes. If one dies, the other is not notified. */
  link(from: Process, to: Process, accept: (link: RelayLink) => void): RelayLink {
    const there: Hop = { from: from.machine, to: to.machine, network: 0, kind: 'link' };
    const listeners = new Map<Process, Parameters<RelayLink['listen']>>();
    const end = (own: Process, other: Process, hop: Hop): RelayLink => ({
      listen: (...both) => listeners.set(own, both),
      send: (packet) =>
        this.#carry(hop, () => other.life.run(() => listeners.get(other)?.[0](packet))),
      close: () => {
        listeners.delete(own);
        this.#carry(hop, () => other.life.run(() => listeners.get(other)?.[1]()));
      },
    });
    this.#carry(there, () => to.life.run(() => accept(end(to, from, back(there)))));
    return end(from, to, there);
  }

  #at(machine: string, act: (receiver: Receiver) => void): boolean {
    const listener = this.#listeners.get(machine);
    listener?.life.run(() => act(listener.receiver));
    return listener?.life.isOver === false;
  }

  #carry(hop: Hop, arrive: () => void): void {
    const conditions = this.#conditions;
    if (!conditions.isOpen(hop)) return;
    const isLost = conditions.isLost();
    if (hop.kind === 'udp') {
      if (!isLost) this.#loop.after(conditions.delay(hop), arrive);
    } else if (conditions.isOpen(back(hop)))
      this.#loop.after(conditions.delay(hop) + (isLost ? RESEND_MS[hop.kind] : 0), arrive);
  }
}

function back(hop: Hop): Hop {
  return { ...hop, from: hop.to, to: hop.from, isReply: !hop.isReply };
}
