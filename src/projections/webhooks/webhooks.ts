/**
 * The webhook projection stores subscriptions and delivery cursors. The leader sends the events (`protocols/webhooks`)
 * and records each delivery, so a new leader resumes at the cursor.
 *
 * Rules never see a plaintext secret. The API encrypts the secrets of `put_webhook` before it proposes the command
 * (`api/endpoint/proposal.ts`).
 */
import { z } from 'zod';
import { type RefusalReason, refuse, refuseFor } from '../state-machine/outcome.ts';
import {
  command,
  type Decision,
  type FoldsOf,
  projection,
  type ReadonlyTables,
  type RuleContext,
  type WritableTables,
} from '../state-machine/projection.ts';
import { EVENT_DATA, EVENT_TYPES, EVENT_TYPES_2, QUEUES_SINCE } from './events.ts';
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
import { IDENTIFIER } from '../state-machine/fields.ts';
import { needsRules } from '../work-queue/items/work-item.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';

export const PUT_WEBHOOK = 'put_webhook';
const URL_LENGTH_MAX = 2048;
const QUEUES_MAX = 100;

const COLUMN = WEBHOOKS.schema.shape;
const NAMED = z.strictObject({ id: COLUMN.id });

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
  queues: z
    .array(IDENTIFIER)
    .min(1)
    .max(QUEUES_MAX)
    .nullish()
    .describe(
      'Send events about items only for these queues; by default, for all. Other events are not affected. Needs rules version 4.',
    ),
  format: COLUMN.format.default('generic'),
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

const NEW_WEBHOOK_3 = NEW_WEBHOOK.extend({ queues: needsRules(QUEUES_SINCE) });

const NEW_WEBHOOK_2 = NEW_WEBHOOK_3.extend({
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
  incarnation: COLUMN.incarnation,
  sequence: SEQUENCE,
  error: z
    .string()
    .min(1)
    .nullable()
    .describe('Why the attempt failed; null: the receiver took the event.'),
});

const SKIP = NAMED.extend({ through: SEQUENCE.describe('The last event to give up.') });
const DIVERGENCE = EVENT_DATA.divergence.extend({
  verdict: z
    .enum(['right', 'wrong', 'unknown'])
    .describe('Whether a majority agrees with `node_id`.'),
});

const FACTS = {
  webhook_put: fact('A webhook was created or replaced, as the command describes it.', NAMED.shape),
  webhook_deleted: fact('A webhook and its waiting events were deleted.', NAMED.shape),
  webhook_tested: fact('A test event was queued for a webhook.', NAMED.shape),
  webhook_resealed: fact('The secrets of a webhook were encrypted with a new key.', NAMED.shape),
  webhook_delivered: fact('The receiver took an event.', { id: COLUMN.id, sequence: SEQUENCE }),
  webhook_failed: fact('The delivery of an event failed.', {
    id: COLUMN.id,
    error: z.string().describe('Why the attempt failed.'),
  }),
  webhook_events_skipped: fact('An operator gave up waiting events.', SKIP.shape),
  leader_changed: fact('A leader began its term while a webhook subscribed to that event.', {
    leader_id: EVENT_DATA.leader_changed.shape.leader_id,
  }),
  divergence_reported: fact('Two nodes decided an entry differently.', DIVERGENCE.shape),
};
export type Facts = FactOf<typeof FACTS>;

const REFUSALS = {
  tooMany: { code: 'conflict', detail: 'there are %s webhooks; delete one first', remedy: null },
  notQueued: {
    code: 'conflict',
    detail: 'the newest event of %s has the number %s',
    remedy: 'send at most this number as through',
  },
} satisfies Record<string, RefusalReason>;

type Named = z.output<typeof NAMED>;

function emitFact(ctx: RuleContext, fact: Facts): undefined {
  ctx.emit(fact);
}

function put(ctx: RuleContext, { id }: Named): Decision {
  const table = ctx.tables.of(WEBHOOKS);
  if (table.size >= WEBHOOKS_MAX && !table.has(id))
    return refuseFor(REFUSALS.tooMany, { limit: WEBHOOKS_MAX }, WEBHOOKS_MAX);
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
  { through }: z.output<typeof SKIP>,
): Decision {
  if (through > queued) return refuseFor(REFUSALS.notQueued, { queued }, id, queued);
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
    former: [
      { until: QUEUES_SINCE, schema: NEW_WEBHOOK_3 },
      { until: 3, schema: NEW_WEBHOOK_2 },
    ],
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
    schema: SKIP,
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
    schema: NAMED.extend({ sealed: COLUMN.sealed }),
    changed,
    decide: withWebhook((ctx, { id }) => emitFact(ctx, { type: 'webhook_resealed', id })),
  }),
  report_divergence: command({
    ...DUTY,
    summary: 'Tell webhooks that two nodes decided an entry differently.',
    schema: DIVERGENCE,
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
    const { url: origin, secret: sealed, events, format, queues = null } = data as NewWebhook;
    const before = tables.of(WEBHOOKS).get(id) ?? { ...UNUSED, id, incarnation: token };
    tables.of(WEBHOOKS).put({
      ...before,
      ...NO_ERROR,
      origin,
      sealed,
      events,
      format,
      changed_index: token,
      queues,
    });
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

export const webhooks = projection({
  name: 'webhooks',
  summary: 'Receivers of events over HTTP, and the events that wait for them.',
  tables: [WEBHOOKS, OUTBOX],
  commands,
  refusals: REFUSALS,
  facts: FACTS,
  folds,
});
