/**
 * Delivers the outbox while this node is the leader. Each webhook gets its events one at a time and in order.
 *
 * ```
 *  next event ─▶ post ─┬─ 2xx ──▶ recorded in the log ─▶ next event
 *       ▲              └─ else ─▶ recorded if the error is new ─▶ pause ─┐
 *       └────────────────────────────────────────────────────────────────┘
 * ```
 *
 * Each delivery is recorded before the next one begins. A leader change therefore repeats at most one event per
 * webhook, and a leader that has lost its quorum sends no further events.
 */
import { setMaxListeners } from 'node:events';
import { LruMap } from '../../base/lru-map.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import {
  allWebhooks,
  nextEvent,
  type OutboxRow,
  type WebhookRow,
  WEBHOOKS,
  WEBHOOKS_MAX,
} from '../../projections/webhooks/outbox.ts';
import type { Group } from '../group/group.ts';
import type { Keyring } from './keyring.ts';
import { type Message, buildMessage } from './message.ts';
import type { Attempt } from './post.ts';

const PAUSE_MS_MAX = 5 * 60_000;
const RETRY_AFTER_MS_MAX = 60 * 60_000;
/** The random fraction of a retry delay, so that webhooks with the same receiver do not retry together. */
const JITTER = 0.2;
/** Slack accepts one message a second for each URL, and may drop the messages of a burst. */
const SLACK_INTERVAL_MS = 1_000;
const UNREADABLE =
  'the leader lacks the WEBHOOK_KEY that sealed this webhook; set it, or put the webhook again';

export interface DeliveriesOptions {
  readonly group: Pick<Group, 'machine' | 'isLeader' | 'propose'>;
  readonly clock: Clock;
  /** The keyring, or undefined if this node has no webhook key. */
  readonly keyring: Keyring | undefined;
  /** The retry delay after the first failure. It doubles with each further failure. */
  readonly retry: Milliseconds;
  readonly random: () => number;
  readonly post: (url: URL, message: Message, signal: AbortSignal) => Promise<Attempt>;
  /** Called when a webhook starts failing, or fails with a different error. */
  readonly onFailure: (id: string, error: string) => void;
  readonly onError: (error: unknown) => void;
}

interface Delivery {
  readonly webhook: WebhookRow;
  readonly event: OutboxRow;
}

interface Pause {
  /**
   * The webhook's `changed_index` at the time of the failure. An operator's command changes it, which ends the pause.
   */
  readonly revision: number;
  readonly end: () => void;
}

export class Deliveries {
  readonly #options: DeliveriesOptions;
  readonly #sending = new Map<string, Promise<void>>();
  readonly #pauses = new Map<string, Pause>();
  /** For each Slack URL in use, the monotonic time before which nothing is sent to it. */
  readonly #slackFreeAt = new LruMap<Milliseconds>(2 * WEBHOOKS_MAX);
  readonly #stopping = new AbortController();

  constructor(options: DeliveriesOptions) {
    this.#options = options;
    // Every request in flight adds a listener.
    setMaxListeners(0, this.#stopping.signal);
  }

  /** Starts pending deliveries and ends obsolete pauses. Call this when the tables or the leader may have changed. */
  look(): void {
    for (const [id, { revision, end }] of this.#pauses) if (!this.#isUnchanged(id, revision)) end();
    for (const { id } of allWebhooks(this.#options.group.machine.tables)) this.#begin(id);
  }

  /**
   * Aborts requests in flight. Resolves when no proposal is in flight. Without a quorum, that happens only after the
   * group has stopped.
   */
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

  /** Returns the webhook, or undefined if it does not exist or this node must not deliver to it. */
  #webhook(id: string): WebhookRow | undefined {
    const { isLeader, machine } = this.#options.group;
    return isLeader && !this.#stopping.signal.aborted
      ? machine.tables.of(WEBHOOKS).get(id)
      : undefined;
  }

  #isUnchanged(id: string, revision: number): boolean {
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
      const wait = this.#slackWait(next.webhook);
      if (wait > 0) await this.#pause(next.webhook, wait);
      else failures = await this.#send(next, failures);
    }
  }

  /** Makes one attempt, and pauses if it fails. Returns the number of consecutive failures. */
  async #send(delivery: Delivery, failures: number): Promise<number> {
    this.#holdSlack(delivery.webhook);
    const attempt = await this.#attempt(delivery);
    // The request may have arrived at any time until now.
    this.#holdSlack(delivery.webhook);
    if (await this.#settle(delivery, attempt)) return 0;
    await this.#pause(delivery.webhook, pauseAfter(failures + 1, attempt, this.#options));
    return failures + 1;
  }

  #slackWait(webhook: WebhookRow): Milliseconds {
    const url = this.#slackUrl(webhook);
    const freeAt = url === undefined ? undefined : this.#slackFreeAt.get(url);
    return freeAt === undefined ? 0 : freeAt - this.#options.clock.monotonic();
  }

  #holdSlack(webhook: WebhookRow): void {
    const url = this.#slackUrl(webhook);
    if (url !== undefined)
      this.#slackFreeAt.set(url, this.#options.clock.monotonic() + SLACK_INTERVAL_MS);
  }

  #slackUrl({ id, format, sealed }: WebhookRow): string | undefined {
    return format === 'slack' ? this.#options.keyring?.decrypt(id, sealed)?.url : undefined;
  }

  async #attempt({ webhook, event }: Delivery): Promise<Attempt> {
    const { keyring, clock, post } = this.#options;
    const opened = keyring?.decrypt(webhook.id, webhook.sealed);
    if (opened === undefined) return { error: UNREADABLE };
    const { url, secrets } = opened;
    return post(
      new URL(url),
      buildMessage(webhook, event, secrets, clock.now()),
      this.#stopping.signal,
    );
  }

  /** Records the result of an attempt. Returns true if the event was delivered and the delivery was recorded. */
  async #settle(delivery: Delivery, { error }: Attempt): Promise<boolean> {
    if (error === null) return this.#record(delivery, null);
    const { id, changed_index, error: known } = delivery.webhook;
    // Record only new errors, so that a receiver that is down for a week costs one entry.
    if (error === known || !this.#isUnchanged(id, changed_index)) return false;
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
    if (!this.#isUnchanged(id, revision)) return;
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
