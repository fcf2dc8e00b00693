/**
 * Sends and receives the Raft messages of all groups on a node. Requests and transfers go through the underlying router
 * (`transport/router.ts`).
 *
 * ```
 *  network ─▶ bytes ─▶ messages, each with its group ─▶ the group's participant
 *  a group's core ─▶ messages ─┬─ heartbeats and append responses ─▶ batched ─▶ one message per turn and peer
 *                              └─ all other messages ──────────────▶ sent immediately
 * ```
 *
 * Heartbeats are small and come from every group, so the heartbeats of one turn share a message.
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
  /** Yields to the event loop. */
  readonly yieldTurn: () => Promise<void>;
  /** The interval to which the wake-ups of all groups are aligned. */
  readonly tick?: Milliseconds;
}

/** Maximum heartbeats per message. A larger batch is split. */
const BATCH_MESSAGES_MAX = 1_000;

export class Exchange extends Router<Message> {
  readonly #nodeId: string;
  /** Schedules the effects and the wake-ups of all groups on this node. */
  readonly scheduler: TickScheduler;
  /** The messages to send at the end of this turn, by peer. */
  #gathered = new Map<string, GroupMessage[]>();

  constructor(options: ExchangeOptions) {
    super(options);
    this.#nodeId = options.nodeId;
    this.scheduler = new TickScheduler({ ...options, onTurned: () => this.#endTurn() });
  }

  send(group: GroupId, messages: readonly Message[]): void {
    for (const message of messages) {
      if (this.scheduler.isTurning && isBeat(message)) this.#gather({ group, message });
      else this.network.send(message.to, encodeMessages([{ group, message }]));
    }
  }

  override message(from: PeerIdentity, bytes: Buffer): void {
    try {
      const link = { from: from.nodeId, store: from.storeId, to: this.#nodeId };
      for (const { group, message } of decodeMessages(bytes, link))
        this.participant(group)?.receive(message);
    } catch (error) {
      this.reportPeerError(from, error);
    }
  }

  #gather(beat: GroupMessage): void {
    const { to } = beat.message;
    const beats = this.#gathered.get(to);
    if (beats === undefined) this.#gathered.set(to, [beat]);
    else beats.push(beat);
  }

  #endTurn(): void {
    this.#sendGathered();
    this.flush();
  }

  #sendGathered(): void {
    const gathered = this.#gathered;
    if (gathered.size === 0) return;
    this.#gathered = new Map();
    for (const [to, beats] of gathered)
      for (let from = 0; from < beats.length; from += BATCH_MESSAGES_MAX)
        this.network.send(to, encodeMessages(beats.slice(from, from + BATCH_MESSAGES_MAX)));
  }
}

/** Reports whether the message is a heartbeat or an append response. Both are small enough to batch. */
function isBeat(message: Message): boolean {
  if (message.kind === 'append_entries') return message.entries.length === 0;
  return message.kind === 'append_entries_response';
}
