/** Client methods for webhooks. Each method sends one command or one read. */
import type { z } from 'zod';
import type { WaitingEvent, WebhookView } from '../../projections/webhooks/webhook-queries.ts';
import type { NEW_WEBHOOK } from '../../projections/webhooks/webhooks.ts';
import {
  type Calls,
  type ListOptions,
  path,
  type ReadOptions,
  type WriteOptions,
} from './calls.ts';
import type { Written } from './types.ts';

export type Webhook = WebhookView;
export type WebhookSetup = Omit<z.input<typeof NEW_WEBHOOK>, 'id'>;

export class WebhookCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Creates or replaces a webhook. Its pending events are kept. */
  put(id: string, setup: WebhookSetup, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('PUT', path`/v1/webhooks/${id}`, setup, options);
  }

  /** Queues a test event. A failed delivery is retried at once. */
  test(id: string, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('POST', path`/v1/webhooks/${id}/test`, {}, options);
  }

  /** Discards the pending events up to and including a sequence number. */
  skip(id: string, through: number, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('POST', path`/v1/webhooks/${id}/skip`, { through }, options);
  }

  delete(id: string, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('DELETE', path`/v1/webhooks/${id}`, {}, options);
  }

  /** Returns the webhook, or undefined if it does not exist. */
  get(id: string, options?: ReadOptions): Promise<Webhook | undefined> {
    return this.#calls.find(path`/v1/webhooks/${id}`, options);
  }

  /** Yields the events that wait for delivery, oldest first. */
  events(id: string, options?: ListOptions): AsyncGenerator<WaitingEvent> {
    return this.#calls.each(path`/v1/webhooks/${id}/events`, {}, options);
  }

  each(options?: ListOptions): AsyncGenerator<Webhook> {
    return this.#calls.each('/v1/webhooks', {}, options);
  }
}
