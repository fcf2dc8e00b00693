/** Formats an event as an HTTP request, signed according to Standard Webhooks 1.0 (scheme `v1`, HMAC-SHA256). */
import { createHash, createHmac } from 'node:crypto';
import type {
  EventData,
  EventType,
  Format,
  WebhookEvent,
} from '../../projections/webhooks/events.ts';
import type { OutboxRow, WebhookRow } from '../../projections/webhooks/outbox.ts';

const SECRET_PREFIX = 'whsec_';
const SECRET_BYTES = { min: 24, max: 64 } as const;
const ID_LENGTH = 32;

export interface Message {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

export function isSigningSecret(secret: string): boolean {
  const key = keyOf(secret);
  // Node skips invalid base64 characters, but a receiver's library would fail on them.
  const isExact = secret === SECRET_PREFIX + key.toString('base64');
  return isExact && key.length >= SECRET_BYTES.min && key.length <= SECRET_BYTES.max;
}

function keyOf(secret: string): Buffer {
  return Buffer.from(secret.slice(SECRET_PREFIX.length), 'base64');
}

/**
 * Builds and signs the message for an event.
 * @param now the wall-clock time in ms. Receivers reject old signatures, so each attempt is signed again.
 */
export function buildMessage(
  { format, incarnation }: Pick<WebhookRow, 'format' | 'incarnation'>,
  row: OutboxRow,
  secrets: readonly string[],
  now: number,
): Message {
  const [id, timestamp] = [idOf(incarnation, row), String(Math.floor(now / 1000))];
  const body = JSON.stringify(BODIES[format](row));
  const signatures = secrets.map(
    (secret) =>
      `v1,${createHmac('sha256', keyOf(secret)).update(`${id}.${timestamp}.${body}`).digest('base64')}`,
  );
  const signed = signatures.length === 0 ? {} : { 'webhook-signature': signatures.join(' ') };
  return {
    body,
    headers: {
      'content-type': 'application/json',
      'webhook-id': id,
      'webhook-timestamp': timestamp,
      ...signed,
    },
  };
}

/**
 * Returns a message id that is stable across attempts and leaders. It includes the event time, because a restored log
 * reuses indexes and sequence numbers.
 */
function idOf(incarnation: number, { id, sequence, index, at }: OutboxRow): string {
  const hash = createHash('sha256').update([id, incarnation, sequence, index, at].join('/'));
  return `msg_${hash.digest('hex').slice(0, ID_LENGTH)}`;
}

const BODIES: Readonly<Record<Format, (row: OutboxRow) => object>> = {
  generic: ({ event: { type, data }, at, index, sequence }) => ({
    type,
    timestamp: new Date(at).toISOString(),
    sequence,
    index,
    data,
  }),
  slack: ({ event }) => ({ text: escapeForSlack(sentenceOf(event)), mrkdwn: false }),
};

/**
 * Escapes text for Slack, so that a worker's error message cannot become a mention or a disguised link. Discord accepts
 * the same body, and has its own forms of both, which a zero-width space breaks.
 */
function escapeForSlack(text: string): string {
  return text
    .replaceAll(/@(?=everyone|here)|<(?=@)|\](?=\()/g, '$&\u200B')
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;');
}

const SENTENCES: { readonly [Type in EventType]: (data: EventData[Type]) => string } = {
  node_benched: ({ node_id, items, seconds }) =>
    `Node ${node_id} is benched for ${seconds} s: it failed ${items} items that others completed.`,
  node_unbenched: ({ node_id }) => `Node ${node_id} is no longer benched.`,
  training_triggered: ({ config, work_id }) => `Training of ${config} is queued as ${work_id}.`,
  training_started: ({ config, node_id }) => `Training of ${config} started on ${node_id}.`,
  training_complete: ({ config, elo }) =>
    `Training of ${config} is complete; Elo: ${elo ?? 'not rated yet'}.`,
  training_paused: ({ config, stagnant_runs }) =>
    `Training of ${config} is paused after ${stagnant_runs} stagnant runs.`,
  model_promoted: ({ config, model, elo }) =>
    `${model ?? 'A new model'} is promoted for ${config}, with Elo ${elo}.`,
  node_offline: ({ node_id }) => `Node ${node_id} is offline.`,
  work_dead: ({ work_id, queue, status, error }) =>
    `Work ${work_id}${queue === undefined ? '' : ` of the queue ${queue}`} is given up (${status}): ${error}`,
  leader_changed: ({ leader_id, term }) => `${leader_id} leads the cluster in term ${term}.`,
  divergence: ({ node_id, other, entry, group }) =>
    `${node_id} and ${other} decided entry ${entry} of ${group} differently.`,
  test: () => 'This is a test of a Quorate webhook.',
};

function sentenceOf<Type extends EventType>({ type, data }: WebhookEvent<Type>): string {
  return SENTENCES[type](data);
}
