/** The webhooks view, which lists the delivery progress and the last error of each webhook. */
import type { JSX } from 'preact';
import type {
  WaitingEvent,
  WebhookView as Webhook,
} from '../../projections/webhooks/webhook-queries.ts';
import { send } from '../api.ts';
import {
  Action,
  Badge,
  Card,
  type Column,
  Count,
  Heading,
  PagedTable,
  Search,
  searchIn,
  Time,
} from '../components.tsx';
import { linkTo, type Route } from '../route.ts';
import { HistoryPage } from '../story.tsx';
import { useHasRole } from '../session.tsx';
import { escapeInvisible, formatAgo, formatNumber } from '../format.ts';

const COLUMNS: readonly Column<Webhook>[] = [
  {
    title: 'Webhook',
    sortBy: (row) => row.id,
    cell: ({ id }) => <a href={linkTo('webhooks', id)}>{id}</a>,
  },
  { title: 'Origin', kind: 'bare', cell: ({ origin }) => origin },
  {
    title: 'Delivered',
    sortBy: (row) => row.delivered,
    cell: ({ delivered }) => formatNumber(delivered),
    isNumber: true,
  },
  {
    title: 'Waiting',
    sortBy: (row) => row.backlog,
    cell: ({ id, backlog }) => <Count of={backlog} href={linkTo('webhooks', id)} />,
    isNumber: true,
  },
  {
    title: 'Dropped',
    sortBy: (row) => row.dropped,
    cell: ({ dropped }) => formatNumber(dropped),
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

const EVENTS: readonly Column<WaitingEvent>[] = [
  { title: 'Event', cell: ({ type }) => <code>{type}</code> },
  { title: 'Number', cell: ({ sequence }) => sequence, isNumber: true },
  { title: 'Caused', cell: ({ at }) => <Time at={at} /> },
  { title: 'Entry', cell: ({ index }) => <a href={linkTo('log', String(index))}>{index}</a> },
  {
    title: 'About',
    kind: 'wide',
    cell: ({ data }) =>
      Object.entries(data)
        .map((field) => field.join(' '))
        .join(', ') || '–',
  },
];

function OneWebhook({ id }: { readonly id: string }): JSX.Element {
  return (
    <HistoryPage kind="webhook" id={id} parent={['webhooks', 'Webhooks']}>
      <Card title="Waiting">
        <PagedTable<WaitingEvent>
          label="Waiting events"
          path={`/v1/webhooks/${encodeURIComponent(id)}/events`}
          columns={EVENTS}
          keyOf={({ sequence }) => String(sequence)}
          empty="No event waits for delivery."
        />
      </Card>
    </HistoryPage>
  );
}

export function WebhooksView({ route }: { readonly route: Route }): JSX.Element {
  const columns = useHasRole('operator') ? [...COLUMNS, TEST] : COLUMNS;
  if (route.id !== '') return <OneWebhook id={route.id} />;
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
