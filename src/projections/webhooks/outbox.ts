/**
 * Webhooks, and the events that wait for them. The entry that causes an event also queues it.
 *
 * ```
 *  sequence   1 … cursor │ cursor + 1 … queued
 *             settled    │ rows of the outbox
 * ```
 *
 * Waiting events are rows and no place in the log, because a leader need not have the log: retention may have trimmed it,
 * or the node began with a snapshot. Rows are in every snapshot and backup.
 */
import { assert } from '../../base/assert.ts';
import type { Moment, ReadonlyTables, WritableTables } from '../machine/projection.ts';
import { realTime } from '../machine/real-time.ts';
import type { TableDefinition } from '../tables/table.ts';
import type { EventType, Format, WebhookEvent } from './events.ts';
import { counted } from '../tables/row-bytes.ts';

export const WEBHOOKS_MAX = 32;
/** Of all webhooks together. A receiver that is gone must not stop the cluster, so beyond it events are dropped and counted. */
export const OUTBOX_MAX = 50_000;

export interface WebhookRow {
  readonly id: string;
  /** Scheme, host and port. The rest of a URL often is a credential. */
  readonly origin: string;
  /** The whole URL and the secrets, encrypted (`protocols/webhooks/keyring.ts`). */
  readonly sealed: string;
  readonly events: readonly EventType[];
  readonly format: Format;
  /** The sequence number of the newest event. */
  readonly queued: number;
  /** Events up to this one were delivered, skipped or dropped. */
  readonly cursor: number;
  readonly delivered: number;
  readonly skipped: number;
  readonly dropped: number;
  readonly delivered_at: number | null;
  /** Why the next event is not delivered yet. */
  readonly error: string | null;
  readonly failing_since: number | null;
  /** Tells it from a deleted webhook with the same id. */
  readonly incarnation: number;
  /** The last command of an operator; deliveries do not change it. */
  readonly changed_index: number;
}

export const WEBHOOKS: TableDefinition<WebhookRow> = {
  name: 'webhooks',
  key: (row) => row.id,
  columns: [
    'id',
    'origin',
    'sealed',
    'events',
    'format',
    'queued',
    'cursor',
    'delivered',
    'skipped',
    'dropped',
    'delivered_at',
    'error',
    'failing_since',
    'incarnation',
    'changed_index',
  ],
  since: 2,
  indexes: { by_id: [] },
};

export interface OutboxRow {
  readonly id: string;
  readonly sequence: number;
  readonly event: WebhookEvent;
  /** The entry that caused it, and its time by the wall clock. */
  readonly index: number;
  readonly at: number;
}

export const OUTBOX: TableDefinition<OutboxRow> = {
  name: 'webhook_outbox',
  key: (row) => keyOf(row.id, row.sequence),
  columns: ['id', 'sequence', 'event', 'index', 'at'],
  since: 2,
  heavy: counted('id', 'event'),
};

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

/** Queues an event for every webhook that asks for its type. */
export function announce(tables: WritableTables, event: WebhookEvent, moment: Moment): void {
  for (const { id } of subscribers(tables, event.type)) enqueue(tables, id, event, moment);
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

/** The longest backlog loses its oldest event, so that a dead receiver costs the others nothing. */
function makeRoom(tables: WritableTables): void {
  const { id, cursor } = allWebhooks(tables).reduce((longest, row) =>
    backlogOf(row) > backlogOf(longest) ? row : longest,
  );
  settle(tables, id, cursor + 1, 'dropped');
}

/** Moves the cursor, and counts the events that it passes. */
export function settle(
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
