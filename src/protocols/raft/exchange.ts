/**
 * Raft's messages between the nodes: those of all groups of a node leave and arrive here. Questions and
 * transfers go through the router underneath (`transport/router.ts`).
 *
 * ```
 *  network ─▶ bytes ─▶ messages, each with its group ─▶ the group's participant
 *  a group's core ─▶ messages ─┬─ heartbeats and their answers ─▶ gathered ─▶ one message a turn to each peer
 *                              └─ everything else ──────────────▶ leaves at once
 * ```
 *
 * Heartbeats are short and come from every group, so those of one turn share a message.
 */
import type { GroupId } from '../../log/format/group.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { PeerIdentity } from '../transport/network.ts';
import { Router, type RouterOptions } from '../transport/router.ts';
import type { Message } from './core/messages.ts';
import { TickScheduler } from './tick-scheduler.ts';
import { decodeMessages, encodeMessages, type GroupMessage } from './wire.ts';

export interface ExchangeOptions extends RouterOptions {
  readonly nodeId: string;
  readonly clock: Clock;
  /** Lets other work of the event loop run. */
  readonly yieldTurn: () => Promise<void>;
  /** The grid on which all groups are woken. */
  readonly tick?: Milliseconds;
}

/** Heartbeats in one message: those of more groups leave in several. */
const GATHERED_MAX = 1_000;

export class Exchange extends Router<Message> {
  readonly #nodeId: string;
  /** When the groups of this node act on what happened to them, and when they are woken. */
  readonly scheduler: TickScheduler;
  /** By peer: what leaves at the end of this turn. */
  #gathered = new Map<string, GroupMessage[]>();

  constructor(options: ExchangeOptions) {
    super(options);
    this.#nodeId = options.nodeId;
    this.scheduler = new TickScheduler({ ...options, onTurned: () => this.#leave() });
  }

  send(group: GroupId, messages: readonly Message[]): void {
    for (const message of messages) {
      if (this.scheduler.isTurning && isBeat(message)) this.#gather({ group, message });
      else this.network.send(message.to, encodeMessages([{ group, message }]));
    }
  }

  message(from: PeerIdentity, bytes: Buffer): void {
    try {
      const link = { from: from.nodeId, store: from.storeId, to: this.#nodeId };
      for (const { group, message } of decodeMessages(bytes, link))
        this.participant(group)?.receive(message);
    } catch (error) {
      this.noise(from, error);
    }
  }

  #gather(beat: GroupMessage): void {
    const { to } = beat.message;
    const beats = this.#gathered.get(to);
    if (beats === undefined) this.#gathered.set(to, [beat]);
    else beats.push(beat);
  }

  #leave(): void {
    this.#sendGathered();
    this.flush();
  }

  #sendGathered(): void {
    const gathered = this.#gathered;
    if (gathered.size === 0) return;
    this.#gathered = new Map();
    for (const [to, beats] of gathered)
      for (let from = 0; from < beats.length; from += GATHERED_MAX)
        this.network.send(to, encodeMessages(beats.slice(from, from + GATHERED_MAX)));
  }
}

/** Says nothing but that its sender is there, and how far its log is. */
function isBeat(message: Message): boolean {
  if (message.kind === 'append_entries') return message.entries.length === 0;
  return message.kind === 'append_entries_response';
}
