/** HTTP endpoints for webhooks. Responses never include a secret, and include only the origin of a URL. */
import { z } from 'zod';
import { EVENT_TYPES } from '../../projections/webhooks/events.ts';
import { OUTBOX, WEBHOOKS as WEBHOOK_TABLE } from '../../projections/webhooks/outbox.ts';
import {
  listWaitingEvents,
  listWebhooks,
  webhookView,
} from '../../projections/webhooks/webhook-queries.ts';
import { NEW_WEBHOOK, PUT_WEBHOOK } from '../../projections/webhooks/webhooks.ts';
import { COUNT } from '../../projections/state-machine/fields.ts';
import { pageOf } from '../responses/parts.ts';
import { type Endpoint, ok } from '../endpoint/endpoint.ts';
import { withStrictChecks } from '../endpoint/strict-request.ts';
import { list, LIST } from '../endpoint/list.ts';
import { notFound, query } from '../endpoint/query.ts';
import { command } from '../endpoint/write.ts';

const Webhook = WEBHOOK_TABLE.schema
  .omit({ sealed: true, queued: true, incarnation: true })
  .partial({ queues: true })
  .extend({ backlog: COUNT.describe('Events that wait.') })
  .meta({ id: 'Webhook', description: 'A receiver of events, and how far it has got them.' });

const WaitingEvent = z
  .object({
    sequence: OUTBOX.schema.shape.sequence,
    type: z.enum([...EVENT_TYPES, 'test']).describe('The type of the event.'),
    data: z.record(z.string(), z.unknown()).describe('The fields that the receiver gets.'),
    index: OUTBOX.schema.shape.index,
    at: OUTBOX.schema.shape.at,
  })
  .meta({ id: 'WaitingEvent', description: 'An event that is not delivered yet.' });

const path = '/v1/webhooks/{id}';

const ENDPOINTS: readonly Endpoint[] = [
  query({
    path: '/v1/webhooks',
    operation: 'listWebhooks',
    summary: 'List the webhooks.',
    response: pageOf(Webhook).meta({ id: 'WebhookPage', description: 'A page of webhooks.' }),
    query: LIST,
    consistency: 'local',
    reply: ({ group, query: asked }) =>
      list(asked, (page) => listWebhooks(group.machine.tables, page)),
  }),
  query({
    path,
    operation: 'getWebhook',
    summary: 'Get a webhook and the state of its deliveries.',
    response: Webhook,
    params: { id: NEW_WEBHOOK.shape.id },
    consistency: 'linearizable',
    problems: ['not-found'],
    reply: ({ group, params: { id } }) => {
      const view = webhookView(group.machine.tables, id);
      // Deliveries do not change the ETag, so this endpoint never returns 304.
      return view === undefined
        ? notFound(`webhook ${id}`)
        : ok(view, { etag: `"${view.changed_index}"` });
    },
  }),
  query({
    path: `${path}/events`,
    operation: 'listWaitingEvents',
    summary: 'List the events that wait for delivery, oldest first.',
    response: pageOf(WaitingEvent).meta({
      id: 'WaitingEventPage',
      description: 'A page of events.',
    }),
    params: { id: NEW_WEBHOOK.shape.id },
    query: LIST,
    consistency: 'local',
    problems: ['not-found'],
    reply: ({ group: { machine }, params: { id }, query: asked }) => {
      const row = machine.tables.of(WEBHOOK_TABLE).get(id);
      if (row === undefined) return notFound(`webhook ${id}`);
      return list(asked, (page) => listWaitingEvents(machine.tables, row, page));
    },
  }),
  {
    ...command({ method: 'PUT', path, type: PUT_WEBHOOK, problems: ['conflict'] }),
    operation: 'putWebhook',
  },
  {
    ...command({
      method: 'POST',
      path: `${path}/test`,
      type: 'test_webhook',
      problems: ['not-found'],
    }),
    operation: 'sendTestEvent',
  },
  {
    ...command({
      method: 'POST',
      path: `${path}/skip`,
      type: 'skip_webhook_events',
      problems: ['not-found', 'conflict'],
    }),
    operation: 'skipWebhookEvents',
  },
  {
    ...command({ method: 'DELETE', path, type: 'delete_webhook', problems: ['not-found'] }),
    operation: 'deleteWebhook',
  },
];

export const WEBHOOKS = ENDPOINTS.map(withStrictChecks);
