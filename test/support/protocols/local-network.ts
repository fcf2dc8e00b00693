/** An in-process implementation of `Network`, in which nodes can be isolated. */
import { setImmediate as turn } from 'node:timers/promises';
import {
  RequestTimeout,
  LinkLost,
  type LinkStatus,
  type Network,
  type NetworkEvents,
  NotSent,
  type PeerIdentity,
} from '../../../src/protocols/transport/network.ts';
import { realClock } from '../../../src/base/real-clock.ts';

interface Endpoint {
  readonly identity: PeerIdentity;
  readonly events: NetworkEvents;
}

export class LocalNetworks {
  readonly #endpoints = new Map<string, Endpoint>();
  readonly #cut = new Set<string>();
  readonly #askers = new Set<() => void>();
  /** The number of messages sent, including dropped ones. */
  carried = 0;

  join(identity: PeerIdentity, events: NetworkEvents): Network {
    const here = { identity, events };
    this.#endpoints.set(identity.nodeId, here);
    for (const other of this.#endpoints.values()) this.#greet(here, other);
    return new LocalNetwork(this, here, () => this.#leave(identity.nodeId));
  }

  /** Cuts all links of a node, in both directions. */
  isolate(nodeId: string): void {
    this.#cut.add(nodeId);
    this.#failAskers();
    for (const other of this.#endpoints.keys()) this.#lose(nodeId, other);
  }

  mend(nodeId: string): void {
    this.#cut.delete(nodeId);
    const here = this.#endpoints.get(nodeId);
    if (here === undefined) return;
    for (const other of this.#endpoints.values()) this.#greet(here, other);
  }

  /** `lost` rejects when the link between the nodes is cut. `leave` stops watching the link. */
  untilCut(one: string, other: string): { readonly lost: Promise<never>; leave(): void } {
    let look: () => void = () => undefined;
    const lost = new Promise<never>((_, reject) => {
      look = () => {
        if (this.reach(one, other) === undefined) reject(new LinkLost(`cut from ${other}`));
      };
    });
    this.#askers.add(look);
    return { lost, leave: () => this.#askers.delete(look) };
  }

  reach(from: string, to: string): Endpoint | undefined {
    return this.#cut.has(from) || this.#cut.has(to) ? undefined : this.#endpoints.get(to);
  }

  others(nodeId: string): readonly string[] {
    return [...this.#endpoints.keys()].filter(
      (id) => this.reach(nodeId, id) !== undefined && id !== nodeId,
    );
  }

  #greet(here: Endpoint, other: Endpoint): void {
    if (here === other || this.reach(here.identity.nodeId, other.identity.nodeId) === undefined)
      return;
    here.events.up(other.identity);
    other.events.up(here.identity);
  }

  #failAskers(): void {
    for (const look of this.#askers) look();
  }

  #lose(one: string, other: string): void {
    if (one === other) return;
    this.#endpoints.get(one)?.events.down(other, 'cut');
    this.#endpoints.get(other)?.events.down(one, 'cut');
  }

  #leave(nodeId: string): void {
    this.#endpoints.delete(nodeId);
    this.#failAskers();
    for (const { events } of this.#endpoints.values()) events.down(nodeId, 'gone');
  }
}

/** `late` rejects after `within` milliseconds. `leave` cancels the timer. */
function untilLate(to: string, within: number): { readonly late: Promise<never>; leave(): void } {
  let leave: () => void = () => undefined;
  const late = new Promise<never>((_, reject) => {
    leave = realClock.after(within, () => reject(new RequestTimeout(`no answer from ${to}`)));
  });
  return { late, leave };
}

class LocalNetwork implements Network {
  readonly #networks: LocalNetworks;
  readonly #here: Endpoint;
  readonly #leave: () => void;

  constructor(networks: LocalNetworks, here: Endpoint, leave: () => void) {
    this.#networks = networks;
    this.#here = here;
    this.#leave = leave;
  }

  connect(): void {
    // All nodes connect automatically.
  }

  send(to: string, message: Uint8Array): void {
    const bytes = Buffer.from(message);
    void turn().then(() => {
      this.#networks.carried += 1;
      this.#networks.reach(this.#id, to)?.events.message(this.#here.identity, bytes);
    });
  }

  flush(): void {
    // Messages are not buffered.
  }

  async ask(to: string, request: Uint8Array, within: number): Promise<Uint8Array> {
    const endpoint = this.#networks.reach(this.#id, to);
    if (endpoint === undefined) throw new NotSent(`no link to ${to}`);
    const link = this.#networks.untilCut(this.#id, to);
    const time = untilLate(to, within);
    try {
      const answer = endpoint.events.request(this.#here.identity, Buffer.from(request));
      return await Promise.race([answer, link.lost, time.late]);
    } finally {
      link.leave();
      time.leave();
    }
  }

  askAddress(address: string, request: Uint8Array, within: number): Promise<Uint8Array> {
    return this.ask(address, request, within);
  }

  async transfer(
    to: string,
    header: Uint8Array,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<Uint8Array> {
    const pieces = async function* (): AsyncGenerator<Buffer> {
      for await (const chunk of chunks) yield Buffer.from(chunk);
    };
    return this.#endpoint(to).events.transfer(this.#here.identity, Buffer.from(header), pieces());
  }

  links(): readonly LinkStatus[] {
    return [];
  }

  stop(): Promise<void> {
    this.#leave();
    return Promise.resolve();
  }

  get #id(): string {
    return this.#here.identity.nodeId;
  }

  #endpoint(to: string): Endpoint {
    const endpoint = this.#networks.reach(this.#id, to);
    if (endpoint === undefined) throw new LinkLost(`no link to ${to}`);
    return endpoint;
  }
}
