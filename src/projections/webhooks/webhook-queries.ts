/** Queries for webhooks. Views never include the encrypted URL and secrets. */
import { type Page, pageOfRows, type PageRequest } from '../tables/page.ts';
import type { ReadonlyTables } from '../state-machine/projection.ts';
import type { WebhookEvent } from './events.ts';
import { backlogOf, nextEvent, type OutboxRow, type WebhookRow, WEBHOOKS } from './outbox.ts';

export interface WebhookView extends Omit<
  WebhookRow,
  'sealed' | 'incarnation' | 'queued' | 'queues'
> {
  /** Nodes of release 0.3.0 and earlier omit it. */
  readonly queues?: WebhookRow['queues'];
  readonly backlog: number;
}

export function webhookView(tables: ReadonlyTables, id: string): WebhookView | undefined {
  const row = tables.of(WEBHOOKS).get(id);
  return row && viewOf(row);
}

export function listWebhooks(tables: ReadonlyTables, page: PageRequest): Page<WebhookView> {
  const { rows, next } = pageOfRows(tables.of(WEBHOOKS), { index: 'by_id', prefix: [] }, page);
  return { rows: rows.map(viewOf), next };
}

export type WaitingEvent = WebhookEvent & Pick<OutboxRow, 'sequence' | 'index' | 'at'>;

/** Lists the backlog of a webhook in the order of delivery. The cursor is a sequence number. */
export function listWaitingEvents(
  tables: ReadonlyTables,
  row: WebhookRow,
  { after = [], limit }: PageRequest,
): Page<WaitingEvent> {
  const start = Math.max(row.cursor, Number(after[0]) || 0);
  const end = Math.min(row.queued, start + limit);
  const rows = Array.from({ length: end - start }, (_, place) => start + place)
    .flatMap((cursor) => nextEvent(tables, { ...row, cursor }) ?? [])
    .map(({ sequence, event, index, at }) => ({ sequence, ...event, index, at }));
  return { rows, next: end < row.queued ? [end] : undefined };
}

function viewOf(row: WebhookRow): WebhookView {
  const { sealed: _sealed, incarnation: _incarnation, queued: _queued, id, ...shown } = row;
  return { id, ...shown, backlog: backlogOf(row) };
}
