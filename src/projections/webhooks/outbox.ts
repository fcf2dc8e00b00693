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
import { assert } from '../../base/assert.ts';
import type { Moment, ReadonlyTables, WritableTables } from '../state-machine/projection.ts';
import { realTime } from '../state-machine/real-time.ts';
import type { TableDefinition } from '../tables/table.ts';
import type { EventType, Format, WebhookEvent } from './events.ts';
import { countedColumns } from '../tables/row-bytes.ts';

export const WEBHOOKS_MAX = 32;
/**
 * The maximum number of pending events across all webhooks. Beyond this limit, events are dropped and counted, so that
 * an unreachable receiver cannot stall the cluster.
 */
export const OUTBOX_MAX = 50_000;

export interface WebhookRow {
  readonly id: string;
  /**
   * The scheme, host and port of the URL. The rest is not stored in clear text, because it often contains a credential.
   */
  readonly origin: string;
  /** The full URL and the secrets, encrypted by `protocols/webhooks/keyring.ts`. */
  readonly sealed: string;
  readonly events: readonly EventType[];
  readonly format: Format;
  /** The sequence number of the newest event. */
  readonly queued: number;
  /** The sequence number of the last event that was delivered, skipped or dropped. */
  readonly cursor: number;
  readonly delivered: number;
  readonly skipped: number;
  readonly dropped: number;
  readonly delivered_at: number | null;
  /** The error of the last failed attempt to deliver the next event, or null if there is none. */
  readonly error: string | null;
  readonly failing_since: number | null;
  /** Distinguishes this webhook from a deleted one with the same id. */
  readonly incarnation: number;
  /** Updated by operator commands only, not by deliveries. */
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
  /** The index of the entry that caused the event. `at` is that entry's wall-clock time. */
  readonly index: number;
  readonly at: number;
}

export const OUTBOX: TableDefinition<OutboxRow> = {
  name: 'webhook_outbox',
  key: (row) => keyOf(row.id, row.sequence),
  columns: ['id', 'sequence', 'event', 'index', 'at'],
  since: 2,
  heavy: countedColumns('id', 'event'),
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

/** Queues an event for every webhook that subscribes to its type. */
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
