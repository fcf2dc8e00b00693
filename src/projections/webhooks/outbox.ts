/**
 * Tables for webhooks and their pending events. An event is queued by the same entry that causes it.
 *
 * ```
 *  sequence   1 … cursor │ cursor + 1 … queued
 *             settled    │ rows of the outbox
 * ```
 *
 * Pending events are stored as rows instead of log positions, because the leader may not have the entries. Retention
 * may have trimmed them, or the node may have started from a snapshot. Rows are part of every snapshot and backup.
 */
import { z } from 'zod';
import { assert } from '../../base/assert.ts';
import type { Moment, ReadonlyTables, WritableTables } from '../state-machine/projection.ts';
import { realTime } from '../state-machine/real-time.ts';
import {
  EVENT_TYPES,
  type EventType,
  FORMATS,
  type ItemEvent,
  QUEUES_SINCE,
  WEBHOOK_EVENT,
  type WebhookEvent,
} from './events.ts';
import { countedColumns } from '../tables/row-bytes.ts';
import { COUNT, IDENTIFIER, INDEX, TIME } from '../state-machine/fields.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';

export const WEBHOOKS_MAX = 32;
/**
 * The maximum number of pending events across all webhooks. Beyond this limit, events are dropped and counted, so that
 * an unreachable receiver cannot stall the cluster.
 */
export const OUTBOX_MAX = 50_000;

const SUBSCRIPTIONS: z.ZodType<readonly EventType[]> = z.array(z.enum(EVENT_TYPES));

export const WEBHOOKS = defineTable({
  name: 'webhooks',
  key: (row) => row.id,
  columns: {
    id: IDENTIFIER.describe('The name of the webhook.'),
    // The rest of a URL often contains a credential, so `protocols/webhooks/keyring.ts` encrypts it.
    origin: z.string().describe('Scheme, host and port of its URL.'),
    sealed: z.string().describe('The URL and the secrets, encrypted.'),
    events: SUBSCRIPTIONS.describe('The types of events that it gets.'),
    format: z
      .enum(FORMATS)
      .describe('`generic`: the event as JSON. `slack`: a message for an incoming webhook.'),
    queued: COUNT.describe('The sequence number of the newest event.'),
    cursor: COUNT.describe('Events up to this sequence number were delivered, skipped or dropped.'),
    delivered: COUNT.describe('Events that the receiver took.'),
    skipped: COUNT.describe('Events that an operator gave up.'),
    dropped: COUNT.describe('Events that were lost because too many waited.'),
    delivered_at: TIME.nullable().describe('The time of the last delivery.'),
    error: z.string().nullable().describe('Why the next event is not delivered yet.'),
    failing_since: TIME.nullable().describe(
      'The time of the first failure since the last delivery.',
    ),
    incarnation: COUNT.describe('Distinguishes the webhook from a deleted one of its name.'),
    changed_index: INDEX.describe('The ETag. Commands of operators change it; deliveries do not.'),
    queues: z
      .array(IDENTIFIER)
      .readonly()
      .nullable()
      .describe('The queues whose items it gets events about; null: all.'),
  },
  since: 2,
  later: { queues: { since: QUEUES_SINCE, before: null } },
  indexes: { by_id: [] },
});
export type WebhookRow = RowOf<typeof WEBHOOKS>;

export const OUTBOX = defineTable({
  name: 'webhook_outbox',
  key: (row) => keyOf(row.id, row.sequence),
  columns: {
    id: WEBHOOKS.schema.shape.id,
    sequence: COUNT.describe('Its number among the events of this webhook.'),
    event: WEBHOOK_EVENT.describe('The event to deliver.'),
    index: INDEX.describe('The entry that caused it.'),
    at: TIME.describe('The wall-clock time of that entry.'),
  },
  since: 2,
  heavy: countedColumns('id', 'event'),
});
export type OutboxRow = RowOf<typeof OUTBOX>;

function keyOf(id: string, sequence: number): string {
  return `${id}/${sequence}`;
}

export function allWebhooks(tables: ReadonlyTables): readonly WebhookRow[] {
  return [...tables.of(WEBHOOKS).select('by_id', [])];
}

export function subscribers(tables: ReadonlyTables, type: EventType): readonly WebhookRow[] {
  return allWebhooks(tables).filter(({ events }) => events.includes(type));
}

export function backlogOf({ queued, cursor }: WebhookRow): number {
  return queued - cursor;
}

export function nextEvent(
  tables: ReadonlyTables,
  { id, cursor }: WebhookRow,
): OutboxRow | undefined {
  return tables.of(OUTBOX).get(keyOf(id, cursor + 1));
}

export function webhookRow(tables: ReadonlyTables, id: string): WebhookRow {
  const row = tables.of(WEBHOOKS).get(id);
  assert(row !== undefined, 'a fact names a webhook that exists', id);
  return row;
}

/** Queues an event for every webhook that subscribes to its type. */
export function announce(tables: WritableTables, event: WebhookEvent, moment: Moment): void {
  for (const { id } of subscribers(tables, event.type)) enqueue(tables, id, event, moment);
}

/** Queues an event about an item for every webhook that subscribes to its type and to the item's queue. */
export function announceItem(
  tables: WritableTables,
  queue: string,
  event: ItemEvent,
  moment: Moment,
): void {
  if (moment.rules < QUEUES_SINCE) return announce(tables, event, moment);
  // The cast is safe because the data of every event about an item has this field.
  const named = { type: event.type, data: { ...event.data, queue } } as ItemEvent;
  const wanting = subscribers(tables, event.type).filter(
    ({ queues }) => queues === null || queues.includes(queue),
  );
  for (const { id } of wanting) enqueue(tables, id, named, moment);
}

export function enqueue(
  tables: WritableTables,
  id: string,
  event: WebhookEvent,
  { index, at }: Moment,
): void {
  if (tables.of(OUTBOX).size >= OUTBOX_MAX) makeRoom(tables);
  const row = webhookRow(tables, id);
  const sequence = row.queued + 1;
  tables.of(OUTBOX).put({ id, sequence, event, index, at: realTime({ tables, at }) });
  tables.of(WEBHOOKS).put({ ...row, queued: sequence });
}

/** Drops the oldest event of the longest backlog, so that an unreachable receiver does not affect other webhooks. */
function makeRoom(tables: WritableTables): void {
  const { id, cursor } = allWebhooks(tables).reduce((longest, row) =>
    backlogOf(row) > backlogOf(longest) ? row : longest,
  );
  advanceCursor(tables, id, cursor + 1, 'dropped');
}

/** Advances the cursor to `through`, removes the events up to it, and adds their number to the counter `how`. */
export function advanceCursor(
  tables: WritableTables,
  id: string,
  through: number,
  how: 'delivered' | 'skipped' | 'dropped',
): void {
  const row = webhookRow(tables, id);
  for (let sequence = row.cursor + 1; sequence <= through; sequence++)
    tables.of(OUTBOX).remove(keyOf(id, sequence));
  tables.of(WEBHOOKS).put({ ...row, cursor: through, [how]: row[how] + through - row.cursor });
}
