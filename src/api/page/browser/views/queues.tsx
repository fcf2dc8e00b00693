/** The queues view, which shows the depth and throughput of each queue, and lets operators pause and resume it. */
import type { JSX } from 'preact';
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
import { formatCount } from '../format.ts';
import { usePolling } from '../hooks.ts';
import type { Queue, Work } from '../responses.ts';
import { linkTo, type Route, setQuery } from '../route.ts';
import { useHasRole } from '../session.tsx';

type Statuses = readonly Work['status'][];

export const STATUS_GROUPS: readonly { readonly title: string; readonly statuses: Statuses }[] = [
  { title: 'Waiting', statuses: ['scheduled', 'pending'] },
  { title: 'Running', statuses: ['claimed', 'running'] },
  { title: 'Completed', statuses: ['completed'] },
  { title: 'Failed', statuses: ['failed', 'timeout', 'dead'] },
];

export function countOf({ by_status }: Pick<Queue, 'by_status'>, statuses: Statuses): number {
  return statuses.reduce((sum, status) => sum + by_status[status], 0);
}

function ItemCount({
  queue,
  statuses,
}: {
  readonly queue: Queue;
  readonly statuses: Statuses;
}): JSX.Element {
  const href = linkTo('work', '', { queue: queue.queue, status: statuses.join() });
  return <Count of={countOf(queue, statuses)} href={href} />;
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
  ...STATUS_GROUPS.map(({ title, statuses }): Column<Queue> => ({
    title,
    isNumber: true,
    cell: (queue) => <ItemCount queue={queue} statuses={statuses} />,
    sortBy: (queue) => countOf(queue, statuses),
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
  { title: 'Scheduled', statuses: ['scheduled'] },
  { title: 'Pending', statuses: ['pending'] },
  ...STATUS_GROUPS.slice(1),
  { title: 'Cancelled', statuses: ['cancelled'] },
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
            {OF_ONE_QUEUE.map(({ title, statuses }) => (
              <Fact key={title} name={title}>
                <ItemCount queue={queue} statuses={statuses} />
              </Fact>
            ))}
            <Fact name="Full at">{formatCount(queue.limits.hard)}</Fact>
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
