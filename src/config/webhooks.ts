/** Settings for storing and calling webhooks. */
import type { Milliseconds } from '../base/time.ts';
import { type AllowList, isAllowListEntry } from '../protocols/webhooks/allow-list.ts';
import { setting } from './setting.ts';
import { duration, list, quotableSecret, withoutBrackets } from './values.ts';

const allowList = list(
  'hosts like hooks.example, *.example, 10.0.0.7 or 10.0.0.0/8, without scheme and port, between commas',
  (part) => [withoutBrackets(part.toLowerCase())].find(isAllowListEntry),
  { least: 0 },
);

export const WEBHOOK_SETTINGS = {
  WEBHOOK_KEY: setting({
    comment:
      'Key that encrypts the URLs and secrets of webhooks, the same on all nodes; at least 16 characters',
    example: 'another-long-random-text',
    fallback: undefined,
    schema: quotableSecret.optional(),
    isSecret: true,
  }),
  WEBHOOK_FORMER_KEY: setting({
    comment: 'Previous WEBHOOK_KEY, also accepted while you change the key',
    example: 'the-other-random-text-of-before',
    fallback: undefined,
    schema: quotableSecret.optional(),
    isSecret: true,
  }),
  WEBHOOK_ALLOW: setting({
    comment:
      'Hosts that webhooks may call, and private addresses that they may have; default: none',
    example: 'hooks.slack.com,10.0.0.0/8',
    fallback: undefined,
    schema: allowList.optional(),
  }),
  WEBHOOK_TIMEOUT: setting({
    comment: 'Time that the receiver of a webhook has to answer',
    example: '30s',
    fallback: '15s',
    schema: duration(100, 300),
  }),
  WEBHOOK_RETRY: setting({
    comment: 'Pause after a failed delivery; it doubles with each failure, up to 5 minutes',
    example: '5s',
    fallback: '1s',
    schema: duration(10, 60),
  }),
};

export interface WebhookConfig {
  /** The encryption key. If undefined, this node neither accepts nor calls webhooks. */
  readonly key: string | undefined;
  readonly formerKey: string | undefined;
  readonly allow: AllowList;
  readonly timeout: Milliseconds;
  readonly retry: Milliseconds;
}

interface WebhookValues {
  readonly WEBHOOK_KEY: string | undefined;
  readonly WEBHOOK_FORMER_KEY: string | undefined;
  readonly WEBHOOK_ALLOW: AllowList | undefined;
  readonly WEBHOOK_TIMEOUT: Milliseconds;
  readonly WEBHOOK_RETRY: Milliseconds;
}

export function webhooksOf(said: WebhookValues): WebhookConfig {
  return Object.freeze({
    key: said.WEBHOOK_KEY,
    formerKey: said.WEBHOOK_FORMER_KEY,
    allow: Object.freeze(said.WEBHOOK_ALLOW ?? []),
    timeout: said.WEBHOOK_TIMEOUT,
    retry: said.WEBHOOK_RETRY,
  });
}
