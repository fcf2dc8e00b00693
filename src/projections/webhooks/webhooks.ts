/**
 * The webhook projection stores subscriptions and delivery cursors. The leader sends the events (`protocols/webhooks`)
 * and records each delivery, so a new leader resumes at the cursor.
 *
 * Rules never see a plaintext secret. The API encrypts the secrets of `put_webhook` before it proposes the command
 * (`api/endpoint/proposal.ts`).
 */
import { z } from 'zod';
import { IDENTIFIER } from '../state-machine/fields.ts';
import { refuse } from '../state-machine/outcome.ts';
import {
  command,
  type Decision,
  type FoldsOf,
  projection,
  type ReadonlyTables,
  type RuleContext,
  type WritableTables,
} from '../state-machine/projection.ts';
import { EVENT_TYPES, EVENT_TYPES_2, type EventData, FORMATS } from './events.ts';
import {
  announce,
  enqueue,
  advanceCursor,
  type WebhookRow,
  webhookRow,
  WEBHOOKS,
  WEBHOOKS_MAX,
  OUTBOX,
} from './outbox.ts';

export const PUT_WEBHOOK = 'put_webhook';
const URL_LENGTH_MAX = 2048;

const NAMED = z.strictObject({ id: IDENTIFIER.describe('The name of the webhook.') });

export const NEW_WEBHOOK = NAMED.extend({
  url: z
    .string()
    .max(URL_LENGTH_MAX)
    .describe('The URL that events are posted to. The log shows only its origin.'),
  events: z
    .array(z.enum(EVENT_TYPES))
    .min(1)
    .max(EVENT_TYPES.length)
    .default([...EVENT_TYPES])
    .describe('The types of events to send.'),
  format: z
    .enum(FORMATS)
    .default('generic')
    .describe('`generic`: the event as JSON. `slack`: a message for an incoming webhook.'),
  secret: z
    .string()
    .default('')
    .describe(
      'The signing secret: `whsec_` and 24 to 64 bytes in base64. Required for `generic`. The log has it encrypted.',
    ),
  former_secret: z
    .string()
    .optional()
    .describe('A second signing secret, while the receiver changes to the new one.'),
});
export type NewWebhook = z.output<typeof NEW_WEBHOOK>;

const NEW_WEBHOOK_2 = NEW_WEBHOOK.extend({
  events: z
    .array(
      z.enum(EVENT_TYPES_2, {
        error: `must be one of ${EVENT_TYPES_2.join(', ')}; other events need rules version 3`,
      }),
    )
    .min(1)
    .max(EVENT_TYPES_2.length)
    .default([...EVENT_TYPES_2]),
});

const SEQUENCE = z.int().min(1).describe('The sequence number of an event of this webhook.');
const ATTEMPT = NAMED.extend({
  incarnation: z.int().min(0).describe('Tells the webhook from a deleted one of its name.'),
  sequence: SEQUENCE,
  error: z
    .string()
    .min(1)
    .nullable()
    .describe('Why the attempt failed; null: the receiver took the event.'),
});

export type Facts =
  /** The fold reads the webhook's fields from the command. */
  | { readonly type: 'webhook_put'; readonly id: string }
  | { readonly type: 'webhook_deleted'; readonly id: string }
  | { readonly type: 'webhook_tested'; readonly id: string }
  | { readonly type: 'webhook_resealed'; readonly id: string }
  | { readonly type: 'webhook_delivered'; readonly id: string; readonly sequence: number }
  | { readonly type: 'webhook_failed'; readonly id: string; readonly error: string }
  | { readonly type: 'webhook_events_skipped'; readonly id: string; readonly through: number }
  | { readonly type: 'leader_changed'; readonly leader_id: string }
  | ({ readonly type: 'divergence_reported' } & EventData['divergence']);

type Named = z.output<typeof NAMED>;

function emitFact(ctx: RuleContext, fact: Facts): undefined {
  ctx.emit(fact);
}

function put(ctx: RuleContext, { id }: Named): Decision {
  const table = ctx.tables.of(WEBHOOKS);
  if (table.size >= WEBHOOKS_MAX && !table.has(id))
    return refuse('conflict', `there are ${WEBHOOKS_MAX} webhooks; delete one first`, {
      limit: WEBHOOKS_MAX,
    });
  return emitFact(ctx, { type: 'webhook_put', id });
}

/** Wraps a rule so that it receives the webhook's row. Rejects the command if the webhook does not exist. */
function withWebhook<Data extends Named>(
  decide: (ctx: RuleContext, row: WebhookRow, data: Data) => Decision,
) {
  return (ctx: RuleContext, data: Data): Decision => {
    const { id } = data;
    const row = ctx.tables.of(WEBHOOKS).get(id);
    return row === undefined
      ? refuse('not-found', `there is no webhook ${id}`, { id })
      : decide(ctx, row, data);
  };
}

function skip(
  ctx: RuleContext,
  { id, cursor, queued }: WebhookRow,
  { through }: Named & { readonly through: number },
): Decision {
  if (through > queued)
    return refuse('conflict', `the newest event of ${id} has the number ${queued}`, { queued });
  return through > cursor
    ? emitFact(ctx, { type: 'webhook_events_skipped', id, through })
    : undefined;
}

function record(ctx: RuleContext, row: WebhookRow, attempt: z.output<typeof ATTEMPT>): Decision {
  const { id, sequence, error } = attempt;
  if (!isNext(row, attempt))
    return refuse('conflict', 'this event is not the next one', { cursor: row.cursor });
  return emitFact(
    ctx,
    error === null
      ? { type: 'webhook_delivered', id, sequence }
      : { type: 'webhook_failed', id, error },
  );
}

/** Reports whether the attempt is for the next pending event. An attempt by a former leader may arrive late. */
function isNext(row: WebhookRow, { incarnation, sequence }: z.output<typeof ATTEMPT>): boolean {
  return incarnation === row.incarnation && sequence === row.cursor + 1 && sequence <= row.queued;
}

function changed(tables: ReadonlyTables, { id }: Named): number {
  return tables.of(WEBHOOKS).get(id)?.changed_index ?? 0;
}

const CONTROL = { traffic: 'control', since: 2 } as const;
const DUTY = { ...CONTROL, origin: 'duty', role: 'admin' } as const;

const commands = {
  [PUT_WEBHOOK]: command({
    ...CONTROL,
    summary: 'Create or replace a webhook. Events that wait for it are kept.',
    role: 'admin',
    schema: NEW_WEBHOOK,
    former: [{ until: 3, schema: NEW_WEBHOOK_2 }],
    changed,
    decide: put,
  }),
  delete_webhook: command({
    ...CONTROL,
    whenFull: 'accept',
    summary: 'Delete a webhook and the events that wait for it.',
    role: 'admin',
    schema: NAMED,
    changed,
    decide: withWebhook((ctx, { id }) => emitFact(ctx, { type: 'webhook_deleted', id })),
  }),
  test_webhook: command({
    ...CONTROL,
    summary: 'Queue a test event for a webhook. A failed delivery is retried at once.',
    role: 'operator',
    schema: NAMED,
    changed,
    decide: withWebhook((ctx, { id }) => emitFact(ctx, { type: 'webhook_tested', id })),
  }),
  skip_webhook_events: command({
    ...CONTROL,
    whenFull: 'accept',
    summary: 'Give up the waiting events of a webhook, up to a sequence number.',
    role: 'operator',
    schema: NAMED.extend({ through: SEQUENCE.describe('The last event to give up.') }),
    changed,
    decide: withWebhook(skip),
  }),
  record_webhook_attempt: command({
    ...DUTY,
    summary: 'Record that an event was delivered, or why it was not.',
    schema: ATTEMPT,
    decide: withWebhook(record),
  }),
  reseal_webhook: command({
    ...DUTY,
    summary: 'Store the URL and the secrets of a webhook under the current key.',
    schema: NAMED.extend({ sealed: z.string().describe('The URL and the secrets, encrypted.') }),
    changed,
    decide: withWebhook((ctx, { id }) => emitFact(ctx, { type: 'webhook_resealed', id })),
  }),
  report_divergence: command({
    ...DUTY,
    summary: 'Tell webhooks that two nodes decided an entry differently.',
    schema: z.object({
      group: z.string().describe('The group of the entry.'),
      entry: z.int().min(0).describe('The index of the entry.'),
      node_id: IDENTIFIER.describe('The node that found the difference.'),
      other: IDENTIFIER.describe('The node that it differs from.'),
      verdict: z
        .enum(['right', 'wrong', 'unknown'])
        .describe('Whether a majority agrees with `node_id`.'),
    }),
    decide: (ctx, found) => emitFact(ctx, { type: 'divergence_reported', ...found }),
  }),
};

const NO_ERROR = { error: null, failing_since: null } as const;
const UNUSED = {
  queued: 0,
  cursor: 0,
  delivered: 0,
  skipped: 0,
  dropped: 0,
  delivered_at: null,
} as const;

function alter(tables: WritableTables, id: string, columns: Partial<WebhookRow>): void {
  tables.of(WEBHOOKS).put({ ...webhookRow(tables, id), ...columns });
}

const folds: FoldsOf<Facts> = {
  webhook_put: (tables, { id }, { data, token }) => {
    const { url: origin, secret: sealed, events, format } = data as NewWebhook;
    const before = tables.of(WEBHOOKS).get(id) ?? { ...UNUSED, id, incarnation: token };
    tables
      .of(WEBHOOKS)
      .put({ ...before, ...NO_ERROR, origin, sealed, events, format, changed_index: token });
  },
  webhook_deleted: (tables, { id }) => {
    advanceCursor(tables, id, webhookRow(tables, id).queued, 'skipped');
    tables.of(WEBHOOKS).remove(id);
  },
  webhook_tested: (tables, { id }, moment) => {
    enqueue(tables, id, { type: 'test', data: {} }, moment);
    alter(tables, id, { changed_index: moment.token });
  },
  webhook_resealed: (tables, { id }, { data }) =>
    alter(tables, id, { sealed: (data as Pick<WebhookRow, 'sealed'>).sealed }),
  webhook_delivered: (tables, { id, sequence }, { at }) => {
    advanceCursor(tables, id, sequence, 'delivered');
    alter(tables, id, { ...NO_ERROR, delivered_at: at });
  },
  webhook_failed: (tables, { id, error }, { at }) =>
    alter(tables, id, { error, failing_since: webhookRow(tables, id).failing_since ?? at }),
  webhook_events_skipped: (tables, { id, through }, { token }) => {
    advanceCursor(tables, id, through, 'skipped');
    alter(tables, id, { ...NO_ERROR, changed_index: token });
  },
  leader_changed: (tables, { type, leader_id }, moment) =>
    announce(tables, { type, data: { leader_id, term: moment.term } }, moment),
  divergence_reported: (tables, { type: _type, ...data }, moment) =>
    announce(tables, { type: 'divergence', data }, moment),
};

export const webhooks = projection<Facts>({
  name: 'webhooks',
  summary: 'Receivers of events over HTTP, and the events that wait for them.',
  tables: [WEBHOOKS, OUTBOX],
  commands,
  folds,
});
