/** The webhooks view, which lists the delivery progress and the last error of each webhook. */
import type { JSX } from 'preact';
import type { WebhookView as Webhook } from '../../../../projections/webhooks/webhook-queries.ts';
import { send } from '../api.ts';
import { Action, Badge, type Column, PagedTable } from '../components.tsx';
import { useHasRole } from '../session.tsx';
import { formatAgo, formatCount } from '../format.ts';

const COLUMNS: readonly Column<Webhook>[] = [
  { title: 'Webhook', cell: ({ id }) => id },
  { title: 'Origin', cell: ({ origin }) => origin },
  { title: 'Delivered', cell: ({ delivered }) => formatCount(delivered), isNumber: true },
  { title: 'Waiting', cell: ({ backlog }) => formatCount(backlog), isNumber: true },
  { title: 'Dropped', cell: ({ dropped }) => formatCount(dropped), isNumber: true },
  {
    title: 'Last delivery',
    cell: ({ delivered_at }) => (delivered_at === null ? '–' : formatAgo(delivered_at)),
  },
  {
    title: 'Error',
    cell: ({ error }) =>
      error === null ? (
        '–'
      ) : (
        <>
          <Badge>failed</Badge> {error}
        </>
      ),
  },
];

const TEST: Column<Webhook> = {
  title: 'Action',
  cell: ({ id }) => <Action act={() => send('POST', `/v1/webhooks/${id}/test`, {})}>Test</Action>,
};

export function WebhooksView(): JSX.Element {
  const columns = useHasRole('operator') ? [...COLUMNS, TEST] : COLUMNS;
  return (
    <>
      <h1>Webhooks</h1>
      <PagedTable<Webhook>
        label="Webhooks"
        path="/v1/webhooks"
        columns={columns}
        keyOf={({ id }) => id}
        empty="There are no webhooks. Add one with: quorate webhooks put"
      />
    </>
  );
}
