/** The queues view, which shows the depth and throughput of each queue, and lets operators pause and resume it. */
import type { JSX } from 'preact';
import { expandStatuses, type StatusName } from '../../base/work-statuses.ts';
import { ActivityCharts } from '../activity.tsx';
import { send } from '../api.ts';
import {
  Action,
  Badge,
  type Column,
  Count,
  Fact,
  Heading,
  PagedTable,
  PollView,
  TextFilter,
} from '../components.tsx';
import { formatNumber } from '../format.ts';
import { usePolling } from '../hooks.ts';
import type { Queue } from '../responses.ts';
import { linkTo, type Route, setQuery } from '../route.ts';
import { useHasRole } from '../session.tsx';

export const STATUS_GROUPS: readonly { readonly title: string; readonly status: StatusName }[] = [
  { title: 'Waiting', status: 'waiting' },
  { title: 'Running', status: 'held' },
  { title: 'Completed', status: 'completed' },
  { title: 'Failed', status: 'failures' },
];

export function countOf({ by_status }: Pick<Queue, 'by_status'>, status: StatusName): number {
  return expandStatuses([status]).reduce((sum, one) => sum + by_status[one], 0);
}

function ItemCount({
  queue,
  status,
}: {
  readonly queue: Queue;
  readonly status: StatusName;
}): JSX.Element {
  return (
    <Count of={countOf(queue, status)} href={linkTo('work', '', { queue: queue.queue, status })} />
  );
}

export const QUEUE_COLUMNS: readonly Column<Queue>[] = [
  {
    title: 'Queue',
    cell: ({ queue }) => <a href={linkTo('queues', queue)}>{queue}</a>,
    sortBy: ({ queue }) => queue,
  },
  {
    title: 'State',
    kind: 'bare',
    cell: (queue) => <Badge>{stateOf(queue)}</Badge>,
    sortBy: stateOf,
  },
  ...STATUS_GROUPS.map(({ title, status }): Column<Queue> => ({
    title,
    isNumber: true,
    cell: (queue) => <ItemCount queue={queue} status={status} />,
    sortBy: (queue) => countOf(queue, status),
  })),
];

/** Returns the state to display. `paused` takes precedence over the backpressure level. */
function stateOf({ paused, level }: Queue): string {
  if (paused) return 'paused';
  return level === 'none' ? 'open' : level;
}

export function QueuesView({ route }: { readonly route: Route }): JSX.Element {
  if (route.id !== '') return <OneQueue name={route.id} />;
  const search = route.query.get('search') ?? '';
  return (
    <>
      <Heading title="Queues" />
      <ActivityCharts />
      <div class="filters">
        <TextFilter
          label="Search"
          value={search}
          example="train"
          onChange={(text) => setQuery({ search: text })}
        />
      </div>
      <PagedTable<Queue>
        label="Queues"
        path="/v1/queues"
        search={search}
        columns={QUEUE_COLUMNS}
        keyOf={({ queue }) => queue}
        empty={
          search === ''
            ? 'There are no queues yet. The first item that is added makes one.'
            : 'No queue matches.'
        }
      />
    </>
  );
}

const OF_ONE_QUEUE: typeof STATUS_GROUPS = [
  { title: 'Scheduled', status: 'scheduled' },
  { title: 'Pending', status: 'pending' },
  ...STATUS_GROUPS.slice(1),
  { title: 'Cancelled', status: 'cancelled' },
];

function OneQueue({ name }: { readonly name: string }): JSX.Element {
  const answer = usePolling<Queue>(`/v1/queues/~${encodeURIComponent(name)}`);
  const { data } = answer;
  return (
    <>
      <Heading
        title={name}
        parent={['queues', 'Queues']}
        status={data && <Badge>{stateOf(data)}</Badge>}
      >
        {data && <PauseOrResume queue={data} onDone={answer.reload} />}
      </Heading>
      <PollView of={answer}>
        {(queue) => (
          <dl class="facts totals">
            {OF_ONE_QUEUE.map(({ title, status }) => (
              <Fact key={title} name={title}>
                <ItemCount queue={queue} status={status} />
              </Fact>
            ))}
            <Fact name="Full at">{formatNumber(queue.limits.hard)}</Fact>
          </dl>
        )}
      </PollView>
      <ActivityCharts queue={name} />
    </>
  );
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
    await send('POST', `/v1/queues/~${encodeURIComponent(queue)}/${verb}`, {});
    onDone();
  };
  return <Action act={act}>{paused ? 'Resume' : 'Pause: give out no more items'}</Action>;
}
