/**
 * A simulated implementation of `Network`. Messages may be lost, delayed, duplicated and reordered. A request gets at
 * most one response. Links can be cut in one direction.
 *
 * Two running nodes connect when both directions are open. They disconnect some time after a cut or a crash: both get a
 * `down` event, and their pending requests fail.
 */
import {
  RequestTimeout,
  LinkLost,
  type LinkStatus,
  type Network,
  type NetworkEvents,
  type PeerIdentity,
} from '../../../../src/protocols/transport/network.ts';
import type { Chance } from '../raft-core/chance.ts';
import { type Noise, REPLAY_MS_MAX } from '../raft-core/network.ts';
import type { EventLoop } from './event-loop.ts';
import type { Life } from './life.ts';

/** A process that is on the network. */
interface Endpoint {
  readonly identity: PeerIdentity;
  readonly life: Life;
  readonly events: NetworkEvents;
}

/** A request or transfer that waits for its response. */
interface Waiting {
  readonly link: string;
  readonly by: Life;
  readonly fail: (error: Error) => void;
}

export type Link = readonly [from: string, to: string];

/** The probability that a peer notices a crash quickly, through a connection reset. */
const RESET_PROBABILITY = 0.7;

export interface NetworkParts {
  readonly loop: EventLoop;
  readonly chance: Chance;
  readonly noise: Noise;
  /** Called for every message, including those that are then lost. */
  readonly onSent: (from: string, to: string, message: Buffer) => void;
}

const linkOf = (from: string, to: string): string => `${from}>${to}`;
const pairOf = (one: string, other: string): string =>
  one < other ? linkOf(one, other) : linkOf(other, one);

export class SimulatedNetworks {
  noise: Noise;
  readonly #parts: NetworkParts;
  readonly #endpoints = new Map<string, Endpoint>();
  readonly #up = new Set<string>();
  /** The number of active cuts on each link. */
  readonly #cuts = new Map<string, number>();
  readonly #newest = new Map<string, number>();
  readonly #waiting = new Set<Waiting>();
  #healed = 0;

  constructor(parts: NetworkParts) {
    this.#parts = parts;
    this.noise = parts.noise;
  }

  join(identity: PeerIdentity, life: Life, events: NetworkEvents): Network {
    const here = { identity, life, events };
    const { nodeId } = identity;
    for (const other of this.#endpoints.keys()) this.#lose(nodeId, other);
    this.#endpoints.set(nodeId, here);
    for (const other of this.#endpoints.keys()) this.#dialSoon(nodeId, other);
    return new SimulatedNetwork(this, here);
  }

  /** Removes a process from the network. Its peers notice after a random delay. */
  leave(life: Life): void {
    const gone = [...this.#endpoints].find(([, endpoint]) => endpoint.life === life);
    if (gone === undefined) return;
    const [nodeId] = gone;
    this.#endpoints.delete(nodeId);
    for (const { by, fail } of this.#waiting)
      if (by === life) fail(new LinkLost('the network is stopped'));
    const { chance, loop } = this.#parts;
    for (const other of this.#endpoints.keys()) {
      const notices = chance.happens(RESET_PROBABILITY)
        ? chance.between(1, 30)
        : chance.between(500, 2_000);
      loop.after(notices, () => {
        if (!this.#endpoints.has(nodeId)) this.#lose(nodeId, other);
      });
    }
  }

  /** Cuts directed links, and returns a function that undoes the cut. Cuts may overlap. */
  cut(links: readonly Link[]): () => void {
    const healed = this.#healed;
    for (const link of links) this.#count(link, 1);
    const { chance, loop } = this.#parts;
    loop.after(chance.between(200, 1_200), () => {
      for (const [from, to] of links) if (!this.isOpen(from, to)) this.#lose(from, to);
    });
    return () => {
      if (healed !== this.#healed) return;
      for (const link of links) this.#count(link, -1);
      for (const [from, to] of links) this.#dialSoon(from, to);
    };
  }

  /** Removes all cuts. */
  heal(): void {
    this.#healed += 1;
    this.#cuts.clear();
    const ids = [...this.#endpoints.keys()];
    for (const from of ids) for (const to of ids) if (from < to) this.#dialSoon(from, to);
  }

  /** Drops the connections of a node, and reconnects them shortly afterwards. */
  reset(nodeId: string): void {
    for (const other of this.#endpoints.keys()) {
      this.#lose(nodeId, other);
      this.#dialSoon(nodeId, other);
    }
  }

  send({ identity: { nodeId: from }, identity }: Endpoint, to: string, message: Buffer): void {
    const { chance, onSent } = this.#parts;
    onSent(from, to, message);
    if (!this.reaches(from, to) || chance.happens(this.noise.loss)) return;
    const carry = (delay: number): void => {
      this.#parts.loop.after(delay, () => {
        const endpoint = this.#endpoints.get(to);
        if (endpoint === undefined || !this.reaches(from, to)) return;
        endpoint.life.run(() => endpoint.events.message(identity, message));
      });
    };
    carry(this.#inOrder(from, to));
    if (chance.happens(this.noise.duplication)) carry(this.delay());
    if (chance.happens(this.noise.replay)) carry(chance.between(0, REPLAY_MS_MAX));
  }

  async ask(here: Endpoint, to: string, request: Buffer, within: number): Promise<Uint8Array> {
    const from = here.identity.nodeId;
    const there = this.endpoint(from, to);
    return this.#answer(here, to, within, (resolve) => {
      this.carry(from, to, there.life, () => {
        void there.events.request(here.identity, request).then((answer) => {
          const bytes = Buffer.from(answer);
          this.carry(to, from, here.life, () => resolve(bytes));
        });
      });
    });
  }

  async transfer(
    here: Endpoint,
    to: string,
    header: Buffer,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<Uint8Array> {
    const from = here.identity.nodeId;
    const there = this.endpoint(from, to);
    const pipe = new Pipe(there.life);
    return this.#answer(here, to, undefined, (resolve, reject) => {
      this.carry(from, to, there.life, () => {
        void there.events.transfer(here.identity, header, pipe.received()).then((verdict) => {
          const bytes = Buffer.from(verdict);
          this.carry(to, from, here.life, () => resolve(bytes));
        });
      });
      this.#feed(here, there, pipe, chunks).catch((error: unknown) => {
        pipe.break();
        reject(error as Error);
      });
    });
  }

  /** Returns the endpoint of `to`. @throws LinkLost if the nodes are not connected */
  endpoint(from: string, to: string): Endpoint {
    const endpoint = this.#endpoints.get(to);
    if (endpoint === undefined || !this.#up.has(pairOf(from, to)))
      throw new LinkLost(`no link to ${to}`);
    return endpoint;
  }

  /** Reports whether the nodes are connected and the link is open in this direction. */
  reaches(from: string, to: string): boolean {
    return this.#up.has(pairOf(from, to)) && this.isOpen(from, to);
  }

  delay(): number {
    const { least, most } = this.noise.delay;
    return this.#parts.chance.between(least, most);
  }

  /** Runs `deliver` after a network delay, unless the link is cut or the receiver has exited by then. */
  carry(from: string, to: string, life: Life, deliver: () => void): void {
    this.#parts.loop.after(this.delay(), () => {
      if (this.reaches(from, to) && this.#endpoints.get(to)?.life === life) life.run(deliver);
    });
  }

  /** Starts a request with `begin`, and waits for the response. Rejects on a timeout or a lost connection. */
  #answer(
    { identity, life }: Endpoint,
    to: string,
    within: number | undefined,
    begin: (resolve: (answer: Buffer) => void, reject: (error: Error) => void) => void,
  ): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      const fail = (error: Error): void => {
        end();
        life.run(() => reject(error));
      };
      const waiting = { link: pairOf(identity.nodeId, to), by: life, fail };
      const late = (): void => fail(new RequestTimeout(`no answer within ${within} ms`));
      const cancel = within === undefined ? () => undefined : life.after(within, late);
      const end = (): void => {
        this.#waiting.delete(waiting);
        cancel();
      };
      this.#waiting.add(waiting);
      begin((answer) => {
        end();
        resolve(answer);
      }, fail);
    });
  }

  async #feed(
    here: Endpoint,
    there: Endpoint,
    pipe: Pipe,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const [from, to] = [here.identity.nodeId, there.identity.nodeId];
    for await (const chunk of chunks) {
      const bytes = Buffer.from(chunk);
      await new Promise<void>((resolve) => {
        here.life.later(this.delay(), resolve);
      });
      if (this.endpoint(from, to) !== there || !this.isOpen(from, to))
        throw new LinkLost(`the way to ${to} is cut`);
      pipe.push(bytes);
    }
    pipe.end();
  }

  #inOrder(from: string, to: string): number {
    const { chance, loop } = this.#parts;
    const link = linkOf(from, to);
    let arrival = loop.now + this.delay();
    if (!chance.happens(this.noise.reordering))
      arrival = Math.max(arrival, this.#newest.get(link) ?? 0);
    this.#newest.set(link, arrival);
    return arrival - loop.now;
  }

  isOpen(from: string, to: string): boolean {
    return (this.#cuts.get(linkOf(from, to)) ?? 0) === 0;
  }

  #count([from, to]: Link, by: number): void {
    const link = linkOf(from, to);
    this.#cuts.set(link, (this.#cuts.get(link) ?? 0) + by);
  }

  #dialSoon(one: string, other: string): void {
    if (one === other) return;
    const { loop, chance } = this.#parts;
    loop.after(chance.between(1, 60), () => this.#connect(one, other));
  }

  #connect(one: string, other: string): void {
    const [here, there] = [this.#endpoints.get(one), this.#endpoints.get(other)];
    const pair = pairOf(one, other);
    if (here === undefined || there === undefined || this.#up.has(pair)) return;
    if (!this.isOpen(one, other) || !this.isOpen(other, one)) return;
    this.#up.add(pair);
    here.life.run(() => here.events.up(there.identity));
    there.life.run(() => there.events.up(here.identity));
  }

  #lose(one: string, other: string): void {
    const pair = pairOf(one, other);
    if (!this.#up.delete(pair)) return;
    for (const { link, fail } of this.#waiting)
      if (link === pair) fail(new LinkLost(`the link ${pair} is lost`));
    const [here, there] = [this.#endpoints.get(one), this.#endpoints.get(other)];
    here?.life.run(() => here.events.down(other, 'lost'));
    there?.life.run(() => there.events.down(one, 'lost'));
  }
}

class SimulatedNetwork implements Network {
  readonly #networks: SimulatedNetworks;
  readonly #here: Endpoint;

  constructor(networks: SimulatedNetworks, here: Endpoint) {
    this.#networks = networks;
    this.#here = here;
  }

  connect(): void {
    // All nodes connect automatically.
  }

  send(to: string, message: Uint8Array): void {
    this.#networks.send(this.#here, to, Buffer.from(message));
  }

  flush(): void {
    // Messages are not buffered.
  }

  ask(to: string, request: Uint8Array, within: number): Promise<Uint8Array> {
    return this.#networks.ask(this.#here, to, Buffer.from(request), within);
  }

  askAddress(address: string, request: Uint8Array, within: number): Promise<Uint8Array> {
    return this.ask(address, request, within);
  }

  transfer(to: string, header: Uint8Array, chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
    return this.#networks.transfer(this.#here, to, Buffer.from(header), chunks);
  }

  links(): readonly LinkStatus[] {
    return [];
  }

  stop(): Promise<void> {
    this.#networks.leave(this.#here.life);
    return Promise.resolve();
  }
}

/** The chunks of a transfer, buffered between sender and receiver. */
class Pipe {
  readonly #life: Life;
  readonly #chunks: Buffer[] = [];
  #state: 'open' | 'ended' | 'broken' = 'open';
  #wake: () => void = () => undefined;

  constructor(life: Life) {
    this.#life = life;
  }

  push(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#life.run(() => this.#wake());
  }

  end(): void {
    this.#state = 'ended';
    this.#life.run(() => this.#wake());
  }

  break(): void {
    this.#state = 'broken';
    this.#life.run(() => this.#wake());
  }

  async *received(): AsyncGenerator<Buffer> {
    for (;;) {
      const chunk = this.#chunks.shift();
      if (chunk !== undefined) yield chunk;
      else if (this.#state === 'ended') return;
      else if (this.#state === 'broken') throw new LinkLost('the sender is gone');
      else
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
    }
  }
}
