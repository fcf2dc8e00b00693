/**
 * Sends the events of the outbox while this node leads: for each webhook one at a time and in order.
 *
 * ```
 *  next event ─▶ post ─┬─ 2xx ──▶ recorded in the log ─▶ next event
 *       ▲              └─ else ─▶ recorded if the error is new ─▶ pause ─┐
 *       └────────────────────────────────────────────────────────────────┘
 * ```
 *
 * A delivery is recorded before the next begins. So a change of leaders repeats one event of a webhook at most, and a leader
 * that has lost its majority sends no further ones.
 */
import { setMaxListeners } from 'node:events';
import type { Clock, Milliseconds } from '../../base/time.ts';
import {
  allWebhooks,
  nextEvent,
  type OutboxRow,
  type WebhookRow,
  WEBHOOKS,
} from '../../projections/webhooks/outbox.ts';
import type { Group } from '../group/group.ts';
import type { Keyring } from './keyring.ts';
import { type Message, messageOf } from './message.ts';
import type { Attempt } from './posting.ts';

const PAUSE_MS_MAX = 5 * 60_000;
const RETRY_AFTER_MS_MAX = 60 * 60_000;
/** The share of a pause that is drawn, so that webhooks with one receiver do not return together. */
const JITTER = 0.2;
const UNREADABLE =
  'the leader lacks the WEBHOOK_KEY that sealed this webhook; set it, or put the webhook again';

export interface DeliveriesOptions {
  readonly group: Pick<Group, 'machine' | 'isLeader' | 'propose'>;
  readonly clock: Clock;
  /** Undefined: this node has no key. */
  readonly keyring: Keyring | undefined;
  /** The pause after the first failure; it doubles with each further one. */
  readonly retry: Milliseconds;
  readonly random: () => number;
  readonly post: (url: URL, message: Message, signal: AbortSignal) => Promise<Attempt>;
  /** Told when a webhook begins to fail, or fails in another way. */
  readonly onFailure: (id: string, error: string) => void;
  readonly onError: (error: unknown) => void;
}

interface Delivery {
  readonly webhook: WebhookRow;
  readonly event: OutboxRow;
}

interface Pause {
  /** Of the webhook when it failed: a command of an operator ends the pause. */
  readonly revision: number;
  readonly end: () => void;
}

export class Deliveries {
  readonly #options: DeliveriesOptions;
  readonly #sending = new Map<string, Promise<void>>();
  readonly #pauses = new Map<string, Pause>();
  readonly #stopping = new AbortController();

  constructor(options: DeliveriesOptions) {
    this.#options = options;
    // Every request under way listens.
    setMaxListeners(0, this.#stopping.signal);
  }

  /** The tables or the leader may have changed. */
  look(): void {
    for (const [id, { revision, end }] of this.#pauses) if (!this.#isAsBefore(id, revision)) end();
    for (const { id } of allWebhooks(this.#options.group.machine.tables)) this.#begin(id);
  }

  /** Cuts requests off. Resolves when nothing is proposed any more: without a majority, once the group has stopped. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    this.look();
    await Promise.all(this.#sending.values());
  }

  #begin(id: string): void {
    if (this.#sending.has(id) || this.#next(id) === undefined) return;
    const sending = this.#sendAll(id).catch(this.#options.onError);
    this.#sending.set(
      id,
      sending.finally(() => this.#sending.delete(id)),
    );
  }

  /** @returns undefined where it is not for this node to send to it */
  #webhook(id: string): WebhookRow | undefined {
    const { isLeader, machine } = this.#options.group;
    return isLeader && !this.#stopping.signal.aborted
      ? machine.tables.of(WEBHOOKS).get(id)
      : undefined;
  }

  #isAsBefore(id: string, revision: number): boolean {
    return this.#webhook(id)?.changed_index === revision;
  }

  #next(id: string): Delivery | undefined {
    const webhook = this.#webhook(id);
    if (webhook === undefined) return undefined;
    const event = nextEvent(this.#options.group.machine.tables, webhook);
    return event && { webhook, event };
  }

  async #sendAll(id: string): Promise<void> {
    let failures = 0;
    for (let next = this.#next(id); next !== undefined; next = this.#next(id)) {
      const attempt = await this.#attempt(next);
      failures = (await this.#settle(next, attempt)) ? 0 : failures + 1;
      if (failures > 0)
        await this.#pause(next.webhook, pauseAfter(failures, attempt, this.#options));
    }
  }

  async #attempt({ webhook, event }: Delivery): Promise<Attempt> {
    const { keyring, clock, post } = this.#options;
    const opened = keyring?.open(webhook.id, webhook.sealed);
    if (opened === undefined) return { error: UNREADABLE };
    const { url, secrets } = opened;
    return post(
      new URL(url),
      messageOf(webhook, event, secrets, clock.now()),
      this.#stopping.signal,
    );
  }

  /** @returns whether the event is done with */
  async #settle(delivery: Delivery, { error }: Attempt): Promise<boolean> {
    if (error === null) return this.#record(delivery, null);
    const { id, changed_index, error: known } = delivery.webhook;
    // A receiver that is down for a week costs one entry.
    if (error === known || !this.#isAsBefore(id, changed_index)) return false;
    this.#options.onFailure(id, error);
    await this.#record(delivery, error);
    return false;
  }

  async #record(
    { webhook: { id, incarnation }, event: { sequence } }: Delivery,
    error: string | null,
  ): Promise<boolean> {
    const data = { id, incarnation, sequence, error };
    const answer = await this.#options.group.propose(
      { type: 'record_webhook_attempt', data, actor: 'duty' },
      'control',
    );
    return answer.kind === 'answered';
  }

  async #pause({ id, changed_index: revision }: WebhookRow, time: Milliseconds): Promise<void> {
    if (!this.#isAsBefore(id, revision)) return;
    await new Promise<void>((resolve) => {
      const cancel = this.#options.clock.after(time, resolve);
      const end = (): void => {
        cancel();
        resolve();
      };
      this.#pauses.set(id, { revision, end });
    });
    this.#pauses.delete(id);
  }
}

export function pauseAfter(
  failures: number,
  { retryAfter = 0 }: Attempt,
  { retry, random }: Pick<DeliveriesOptions, 'retry' | 'random'>,
): Milliseconds {
  const own = Math.min(retry * 2 ** (failures - 1), Math.max(retry, PAUSE_MS_MAX));
  return Math.max(own * (1 - JITTER * random()), Math.min(retryAfter, RETRY_AFTER_MS_MAX));
}
