/** The overview. It shows first what is wrong and what to do, and then the GPUs, the activity and the queues. */
import type { JSX } from 'preact';
import type { Overview as OverviewAnswer } from '../../api/responses/overview.ts';
import { ActivityCharts } from '../activity.tsx';
import { withQuery } from '../api.ts';
import {
  Action,
  Card,
  type Column,
  Count,
  Fact,
  Heading,
  PollView,
  Table,
  WorkLink,
} from '../components.tsx';
import { findFirst } from '../find-first.ts';
import { formatRoughDuration } from '../format.ts';
import { type Getter, type PollResult, usePolling, useReads } from '../hooks.ts';
import type { List, Queue, Stats, Work } from '../responses.ts';
import { linkTo, type Route } from '../route.ts';
import { LIMIT_MAX } from '../rows.ts';
import { runSample } from '../sample.ts';
import { useHasRole } from '../session.tsx';
import { AlertView } from './alert.tsx';
import { Alerts, LessUrgentAlerts, skippedAlerts } from './alerts.tsx';
import { ClusterCard } from './cluster.tsx';
import { GpuCard } from './gpus.tsx';
import { LiveEntries } from './log.tsx';
import './overview.css';
import { countOf, QUEUE_COLUMNS, STATUS_GROUPS } from './queues.tsx';

export function Overview({ route }: { readonly route: Route }): JSX.Element {
  const skip = skippedAlerts() || undefined;
  const answer = usePolling<OverviewAnswer>(withQuery('/v1/overview', { skip }));
  const alert = route.query.get('alert');
  if (alert !== null) return <AlertView id={alert} overview={answer} />;
  return skip === undefined ? <Summary answer={answer} /> : <LessUrgent answer={answer} />;
}

function LessUrgent({ answer }: { readonly answer: PollResult<OverviewAnswer> }): JSX.Element {
  return (
    <>
      <Heading title="Less urgent problems" parent={['', 'Overview']} />
      <PollView of={answer}>{(overview) => <LessUrgentAlerts overview={overview} />}</PollView>
    </>
  );
}

function Summary({ answer }: { readonly answer: PollResult<OverviewAnswer> }): JSX.Element {
  const { data: stats } = usePolling<Stats>('/v1/work/stats');
  const isEmpty = stats?.totals.added === 0;
  return (
    <>
      <Heading title="Overview" />
      <PollView of={answer}>
        {(overview) => (
          <>
            <Alerts overview={overview} />
            <GpuCard overview={overview} />
          </>
        )}
      </PollView>
      {isEmpty ? <Sample /> : <WorkSummary stats={stats} />}
      <div class="columns">
        <ClusterCard />
        {!isEmpty && <ExpiringLeases />}
      </div>
      <h2>Latest entries</h2>
      <LiveEntries />
    </>
  );
}

function Sample(): JSX.Element | null {
  if (!useHasRole('worker'))
    return <p class="empty">There is no work yet. Add some with the command line or the API.</p>;
  return (
    <section class="sample">
      <h2>There is no work yet</h2>
      <p>
        See how it moves: this adds 24 items to a queue named <code>sample</code>, and three workers
        in this page claim and complete them.
      </p>
      <Action act={runSample}>Run the sample</Action>
    </section>
  );
}

const QUEUES_SHOWN = 10;

function WorkSummary({ stats }: { readonly stats: Stats | undefined }): JSX.Element {
  const queues = usePolling<List<Queue>>(`/v1/queues?limit=${QUEUES_SHOWN}`);
  return (
    <>
      <ActivityCharts />
      {stats && (
        <dl class="facts totals">
          {STATUS_GROUPS.map(({ title, status }) => (
            <Fact key={title} name={title}>
              <Count of={countOf(stats, status)} href={linkTo('work', '', { status })} />
            </Fact>
          ))}
        </dl>
      )}
      <Card title="Queues" aside={<a href={linkTo('queues')}>All queues</a>}>
        <PollView of={queues}>
          {({ items }) => (
            <Table
              label="Queues"
              columns={QUEUE_COLUMNS}
              rows={items}
              keyOf={({ queue }) => queue}
              empty="There are no queues."
            />
          )}
        </PollView>
      </Card>
    </>
  );
}

const SHOWN = 5;
const LEASES_REFRESH_MS = 10_000;

/** However many items are held, reading them takes at most a tenth of the time. */
function pauseForLeases(took: number): number {
  return Math.max(LEASES_REFRESH_MS, 9 * took);
}

const LEASE_COLUMNS: readonly Column<Work>[] = [
  { title: 'Item', cell: ({ work_id: id }) => <WorkLink id={id} /> },
  { title: 'Holder', cell: ({ claimed_by: holder }) => holder },
  { title: 'Lease ends', cell: (item) => `in ${formatRoughDuration(secondsLeftOf(item) * 1000)}` },
];

/** Returns the remaining lease time in seconds. */
function secondsLeftOf({ expires_in: left }: Work): number {
  return left ?? 0;
}

/** The API does not sort by the end of a lease, so this reads all held items. */
function readSoonest(get: Getter): Promise<readonly Work[]> {
  return findFirst<Work>(
    (cursor) => get(withQuery('/v1/work', { status: 'held', limit: LIMIT_MAX, cursor })),
    {
      search: '',
      compare: (one, other) => secondsLeftOf(one) - secondsLeftOf(other),
      count: SHOWN,
      onProgress: () => undefined,
    },
  );
}

/** Lists the leases that expire next. Unless such a lease is extended, its item goes to another worker. */
function ExpiringLeases(): JSX.Element {
  const answer = useReads('leases', readSoonest, pauseForLeases);
  return (
    <Card title="Leases about to end">
      <PollView of={answer}>
        {(soonest) => (
          <Table
            label="Leases about to end"
            columns={LEASE_COLUMNS}
            rows={soonest}
            keyOf={({ work_id: id }) => id}
            empty="Nobody holds an item."
          />
        )}
      </PollView>
    </Card>
  );
}
