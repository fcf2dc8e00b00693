/** The webhooks view, which lists the delivery progress and the last error of each webhook. */
import type { JSX } from 'preact';
import type { WebhookView as Webhook } from '../../../../projections/webhooks/webhook-queries.ts';
import { send } from '../api.ts';
import {
  Action,
  Badge,
  type Column,
  Heading,
  PagedTable,
  Search,
  searchIn,
} from '../components.tsx';
import type { Route } from '../route.ts';
import { useHasRole } from '../session.tsx';
import { escapeInvisible, formatAgo, formatCount } from '../format.ts';

const COLUMNS: readonly Column<Webhook>[] = [
  { title: 'Webhook', sortBy: (row) => row.id, cell: ({ id }) => id },
  { title: 'Origin', kind: 'bare', cell: ({ origin }) => origin },
  {
    title: 'Delivered',
    sortBy: (row) => row.delivered,
    cell: ({ delivered }) => formatCount(delivered),
    isNumber: true,
  },
  {
    title: 'Waiting',
    sortBy: (row) => row.backlog,
    cell: ({ backlog }) => formatCount(backlog),
    isNumber: true,
  },
  {
    title: 'Dropped',
    sortBy: (row) => row.dropped,
    cell: ({ dropped }) => formatCount(dropped),
    isNumber: true,
  },
  {
    title: 'Last delivery',
    sortBy: (row) => row.delivered_at,
    cell: ({ delivered_at }) => (delivered_at === null ? '–' : formatAgo(delivered_at)),
  },
  {
    title: 'Error',
    kind: 'wide',
    cell: ({ error }) =>
      error === null ? (
        '–'
      ) : (
        <>
          <Badge>failed</Badge> <span title={escapeInvisible(error)}>{escapeInvisible(error)}</span>
        </>
      ),
  },
];

const TEST: Column<Webhook> = {
  title: 'Action',
  kind: 'bare',
  cell: ({ id }) => <Action act={() => send('POST', `/v1/webhooks/${id}/test`, {})}>Test</Action>,
};

export function WebhooksView({ route }: { readonly route: Route }): JSX.Element {
  const columns = useHasRole('operator') ? [...COLUMNS, TEST] : COLUMNS;
  return (
    <>
      <Heading title="Webhooks" />
      <div class="filters">
        <Search route={route} />
      </div>
      <PagedTable<Webhook>
        label="Webhooks"
        path="/v1/webhooks"
        columns={columns}
        search={searchIn(route)}
        keyOf={({ id }) => id}
        empty="There are no webhooks. Add one with: quorate webhooks put"
      />
    </>
  );
}
