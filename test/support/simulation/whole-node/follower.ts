/**
 * A stream subscriber that follows `main` from its first entry, switches nodes, and sometimes reads slowly.
 * `laws/no-silent-gap.ts` checks the messages. The subscription code is real; only the websocket is simulated.
 */
import { WebSocket } from 'ws';
import { Hub } from '../../../../src/api/stream/entries/hub.ts';
import { FrameSender, type Socket } from '../../../../src/api/stream/wire/frame-sender.ts';
import {
  Subscription,
  type SubscriptionEnd,
} from '../../../../src/api/stream/entries/subscription.ts';
import type { Chance } from '../raft-core/chance.ts';
import type { StreamFrame } from './law.ts';
import type { Life } from './life.ts';
import { MAIN, type Running, type SimulatedNode } from './node.ts';
import type { Cluster } from './cluster.ts';

const POLL_MS = 100;
/** The probability, at each poll, of reconnecting to a random node. */
const RECONNECT_PROBABILITY = 0.05;
const IS_SLOW = 0.2;
/** The time that a slow subscriber takes to read a frame. Its socket is full meanwhile. */
const SLOW_MS = 400;
const FULL = 1024 * 1024;
const EVERYTHING = { text: '*', matches: undefined };

interface Attached {
  readonly life: Life;
  leave: () => void;
}

type Message =
  | ({ readonly kind: 'entries' } & StreamFrame)
  | { readonly kind: 'progress'; readonly covered: number }
  | { readonly kind: 'subscribed' | 'caught_up' | 'fell_behind' };

export class Follower {
  readonly #cluster: Cluster;
  readonly #chance: Chance;
  /** The index of the last entry received. */
  cursor = 0;
  #at: Attached | undefined;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#chance = cluster.chance.named('follower');
    this.#poll();
  }

  /** Ends the subscription if the given process serves it. */
  hangUp(life: Life): void {
    if (this.#at?.life !== life) return;
    this.#at.leave();
    this.#at = undefined;
  }

  #poll(): void {
    this.#cluster.loop.after(POLL_MS, () => this.#poll());
    const at = this.#at;
    if (at?.life.isOver === false && !this.#chance.happens(RECONNECT_PROBABILITY)) return;
    at?.leave();
    this.#at = undefined;
    const node = this.#chance.pick(this.#cluster.nodes);
    const { serving } = node;
    // Skip a node that is behind the cursor. The real stream would make the subscriber wait.
    if (serving !== undefined && serving.main.machine.position.index >= this.cursor)
      this.#attach(node, serving);
  }

  #attach({ life }: SimulatedNode, { main, log }: Running): void {
    const attached: Attached = { life, leave: () => undefined };
    this.#at = attached;
    const delay = this.#chance.happens(IS_SLOW) ? SLOW_MS : 0;
    const socket = this.#socket(attached, delay);
    const subscription: Subscription = new Subscription({
      group: main,
      memory: main.memory,
      hub: new Hub(main, (task) => life.clock.after(0, task)),
      outlet: new FrameSender(socket, {
        clock: life.clock,
        untaken: main.memory.answers,
        onRoom: () => subscription.pump(),
      }),
      clock: life.clock,
      after: this.cursor,
      filter: EVERYTHING,
      oldest: log.bounds(MAIN).first,
      onEnd: (end) => this.#cluster.loop.after(delay, () => this.#ended(attached, end)),
    });
    attached.leave = (): void => void subscription.stop();
    subscription.start();
  }

  /** Returns a socket that delivers frames in order, after `delay`. */
  #socket(attached: Attached, delay: number): Socket {
    let waiting = 0;
    return {
      readyState: WebSocket.OPEN,
      get bufferedAmount() {
        return delay > 0 && waiting > 0 ? FULL : 0;
      },
      send: (data, _how, sent) => {
        waiting += 1;
        this.#cluster.loop.after(delay, () => {
          waiting -= 1;
          if (this.#at === attached) this.#receive(JSON.parse(String(data)) as Message);
          attached.life.run(sent);
        });
      },
    };
  }

  #receive(message: Message): void {
    const { laws, story } = this.#cluster;
    if (message.kind === 'progress') laws.tell('progressed', this.cursor, message.covered);
    if (message.kind === 'fell_behind') story.figures.count('followers that fell behind');
    if (message.kind !== 'entries') return;
    laws.tell('followed', this.cursor, message);
    this.cursor = message.last;
    for (const _ of message.items) story.figures.count('entries followed');
  }

  #ended(attached: Attached, end: SubscriptionEnd): void {
    if (this.#at !== attached) return;
    attached.leave();
    this.#at = undefined;
    if (end.kind !== 'compacted') return;
    this.#cluster.story.figures.count('followers told that it is compacted');
    this.#cluster.laws.tell('compacted', this.cursor, end.oldest);
    this.cursor = end.oldest - 1;
  }
}
