/**
 * A network that loses, delays, duplicates and reorders messages. Links can be cut in one direction. A link is checked
 * both on sending and on arrival, so a cut also drops messages in flight.
 */
import type { Message } from '../../../../src/protocols/raft/core/messages.ts';
import type { Chance } from './chance.ts';
import type { Scheduler } from './scheduler.ts';

/** The error rates and the latency of all links. */
export interface Noise {
  readonly loss: number;
  readonly duplication: number;
  /** The share of messages that are delivered again much later. */
  readonly replay: number;
  /** The share of messages that may overtake others. */
  readonly reordering: number;
  /** The delay of a message in milliseconds, uniform in [least, most). */
  readonly delay: { readonly least: number; readonly most: number };
}

/** The longest delay of a replayed message. */
export const REPLAY_MS_MAX = 1_500;

export const QUIET: Noise = {
  loss: 0,
  duplication: 0,
  replay: 0,
  reordering: 0,
  delay: { least: 0.1, most: 1 },
};

export class SimulatedNetwork {
  noise: Noise;
  readonly #scheduler: Scheduler;
  readonly #chance: Chance;
  readonly #deliver: (message: Message) => void;
  /** The number of active cuts on each link. */
  readonly #cuts = new Map<string, number>();
  #healed = 0;
  readonly #newest = new Map<string, number>();

  constructor(parts: {
    readonly noise: Noise;
    readonly scheduler: Scheduler;
    readonly chance: Chance;
    readonly deliver: (message: Message) => void;
  }) {
    this.noise = parts.noise;
    this.#scheduler = parts.scheduler;
    this.#chance = parts.chance;
    this.#deliver = parts.deliver;
  }

  send(message: Message): void {
    const { loss, duplication, replay } = this.noise;
    if (!this.connects(message.from, message.to) || this.#chance.happens(loss)) return;
    this.#carry(message);
    if (this.#chance.happens(duplication)) this.#carry(message);
    if (this.#chance.happens(replay)) this.#replay(message);
  }

  /** Reports whether the link is open in this direction. */
  connects(from: string, to: string): boolean {
    return this.#isOpen(link(from, to));
  }

  /** Cuts directed links, and returns a function that undoes the cut. Cuts may overlap. */
  cut(links: readonly (readonly [from: string, to: string])[]): () => void {
    const names = links.map(([from, to]) => link(from, to));
    const healed = this.#healed;
    for (const name of names) this.#count(name, 1);
    return () => {
      if (healed === this.#healed) for (const name of names) this.#count(name, -1);
    };
  }

  /** Removes all cuts. */
  heal(): void {
    this.#healed += 1;
    this.#cuts.clear();
  }

  /** Returns a random one-way delay. Snapshot transfers use it too. */
  delay(): number {
    return this.#chance.between(this.noise.delay.least, this.noise.delay.most);
  }

  #carry(message: Message): void {
    const way = link(message.from, message.to);
    let arrival = this.#scheduler.now + this.delay();
    if (!this.#chance.happens(this.noise.reordering))
      arrival = Math.max(arrival, this.#newest.get(way) ?? 0);
    this.#newest.set(way, arrival);
    this.#scheduler.at(arrival, () => {
      if (this.#isOpen(way)) this.#deliver(message);
    });
  }

  #count(way: string, by: number): void {
    this.#cuts.set(way, (this.#cuts.get(way) ?? 0) + by);
  }

  #replay(message: Message): void {
    this.#scheduler.after(this.#chance.between(0, REPLAY_MS_MAX), () => {
      if (this.connects(message.from, message.to)) this.#deliver(message);
    });
  }

  #isOpen(way: string): boolean {
    return (this.#cuts.get(way) ?? 0) === 0;
  }
}

function link(from: string, to: string): string {
  return `${from}>${to}`;
}
