/** Queries for webhooks. Views never include the encrypted URL and secrets. */
import { type Page, pageOfRows, type PageRequest } from '../tables/page.ts';
import type { ReadonlyTables } from '../machine/projection.ts';
import { backlogOf, type WebhookRow, WEBHOOKS } from './outbox.ts';

export interface WebhookView extends Omit<WebhookRow, 'sealed' | 'incarnation' | 'queued'> {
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

function viewOf(row: WebhookRow): WebhookView {
  const { sealed: _sealed, incarnation: _incarnation, queued: _queued, id, ...shown } = row;
  return { id, ...shown, backlog: backlogOf(row) };
}
