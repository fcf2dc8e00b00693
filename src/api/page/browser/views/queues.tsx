/** The queues view, which shows the depth and throughput of each queue, and lets operators pause and resume it. */
import type { JSX } from 'preact';
import type { Queue } from '../responses.ts';
import { send } from '../api.ts';
import { QueueCharts } from '../chart.tsx';
import { ALL_QUEUES } from '../history.ts';
import { usePolling } from '../hooks.ts';
import { Action, PollView, Badge, type Column, Fact, PagedTable, Table } from '../components.tsx';
import { linkTo, type Route } from '../route.ts';
import { useHasRole } from '../session.tsx';
import { formatCount } from '../format.ts';

export const QUEUE_COLUMNS: readonly Column<Queue>[] = [
  { title: 'Queue', cell: ({ queue }) => <a href={linkTo('queues', queue)}>{queue}</a> },
  { title: 'State', cell: (queue) => <Badge>{stateOf(queue)}</Badge> },
  { title: 'Waiting', cell: ({ waiting }) => formatCount(waiting), isNumber: true },
  {
    title: 'Held',
    cell: ({ by_status: status }) => formatCount(status.claimed + status.running),
    isNumber: true,
  },
  { title: 'Completed', cell: ({ totals }) => formatCount(totals.completed), isNumber: true },
  {
    title: 'Failed',
    cell: ({ totals }) => formatCount(totals.failed + totals.dead),
    isNumber: true,
  },
];

/** Returns the state to display. `paused` takes precedence over the backpressure level. */
function stateOf({ paused, level }: Queue): string {
  if (paused) return 'paused';
  return level === 'none' ? 'open' : level;
}

export function QueuesView({ route }: { readonly route: Route }): JSX.Element {
  if (route.id !== '') return <OneQueue name={route.id} />;
  return (
    <>
      <h1>Queues</h1>
      <QueueCharts queue={ALL_QUEUES} />
      <PagedTable<Queue>
        label="Queues"
        path="/v1/queues"
        columns={QUEUE_COLUMNS}
        keyOf={({ queue }) => queue}
        empty="There are no queues yet. The first item that is added makes one."
      />
    </>
  );
}

function OneQueue({ name }: { readonly name: string }): JSX.Element {
  const path = `/v1/queues/${encodeURIComponent(name)}`;
  const answer = usePolling<Queue>(path);
  return (
    <>
      <p>
        <a href={linkTo('queues')}>All queues</a>
      </p>
      <h1>{name}</h1>
      <QueueCharts queue={name} />
      <PollView of={answer}>
        {(queue) => (
          <>
            <dl class="facts">
              <Fact name="State">
                <Badge>{stateOf(queue)}</Badge>
              </Fact>
              <Fact name="Waiting">{formatCount(queue.waiting)}</Fact>
              <Fact name="Refuses new items at">{formatCount(queue.limits.hard)}</Fact>
            </dl>
            <PauseOrResume queue={queue} onDone={answer.reload} />
            <h2>Items by status</h2>
            <Table
              label={`Items in ${name} by status`}
              columns={statusColumns(name)}
              rows={Object.entries(queue.by_status)}
              keyOf={([status]) => status}
              empty=""
            />
          </>
        )}
      </PollView>
    </>
  );
}

function statusColumns(queue: string): readonly Column<readonly [string, number]>[] {
  return [
    {
      title: 'Status',
      cell: ([status]) => <a href={linkTo('work', '', { queue, status })}>{status}</a>,
    },
    { title: 'Items', cell: ([, items]) => formatCount(items), isNumber: true },
  ];
}

function PauseOrResume({
  queue: { queue, paused },
  onDone,
}: {
  readonly queue: Queue;
  readonly onDone: () => void;
}): JSX.Element | null {
  if (!useHasRole('operator')) return null;
  const act = async (): Promise<void> => {
    const verb = paused ? 'resume' : 'pause';
    await send('POST', `/v1/queues/${encodeURIComponent(queue)}/${verb}`, {});
    onDone();
  };
  return <Action act={act}>{paused ? 'Resume' : 'Pause: give out no more items'}</Action>;
}
