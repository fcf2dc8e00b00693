/** The locks view, which lists locks with their owners and expiry times. */
import type { JSX } from 'preact';
import { ApiProblem } from '../api.ts';
import { useReads } from '../hooks.ts';
import type { Lock } from '../responses.ts';
import {
  Badge,
  Card,
  type Column,
  Count,
  Fact,
  Heading,
  PagedTable,
  PollView,
  Search,
  searchIn,
  Table,
  TextFilter,
  Time,
} from '../components.tsx';
import { linkTo, type Route, setQuery } from '../route.ts';
import { HistoryPage } from '../story.tsx';
import { formatRoughDuration } from '../format.ts';

const STATE_COLUMNS: readonly Column<Lock>[] = [
  {
    title: 'State',
    kind: 'bare',
    sortBy: (row) => row.state,
    cell: ({ state }) => <Badge>{state}</Badge>,
  },
  { title: 'Owner', cell: (lock) => (lock.state === 'held' ? lock.owner : lock.last_owner) },
  {
    title: 'Free',
    cell: (lock) =>
      `in ${formatRoughDuration((lock.state === 'held' ? lock.expires_in : lock.retry_after_seconds) * 1000)}`,
  },
  {
    title: 'Fencing token',
    kind: 'minor',
    cell: (lock) => (lock.state === 'held' ? lock.token : '–'),
    isNumber: true,
  },
];

const COLUMNS: readonly Column<Lock>[] = [
  {
    title: 'Lock',
    sortBy: (row) => row.name,
    cell: ({ name }) => <a href={linkTo('locks', name)}>{name}</a>,
  },
  ...STATE_COLUMNS,
  {
    title: 'Waiting',
    sortBy: ({ waiting = 0 }) => waiting,
    cell: ({ name, waiting = 0 }) => <Count of={waiting} href={linkTo('locks', name)} />,
    isNumber: true,
  },
  { title: 'Next', cell: ({ waiters = [] }) => waiters[0]?.owner ?? '–' },
];

export function LocksView({ route }: { readonly route: Route }): JSX.Element {
  const owner = route.query.get('owner') ?? '';
  if (route.id !== '') return <OneLock name={route.id} />;
  return (
    <>
      <Heading title="Locks" />
      <div class="filters">
        <Search route={route} />
        <TextFilter
          label="Owner"
          value={owner}
          example="gpu-7"
          onChange={(value) => setQuery({ owner: value })}
        />
      </div>
      <PagedTable<Lock>
        label="Locks"
        path="/v1/locks"
        query={{ owner }}
        search={searchIn(route)}
        columns={COLUMNS}
        keyOf={({ name }) => name}
        empty="No locks are held."
      />
    </>
  );
}

type Waiter = NonNullable<Lock['waiters']>[number] & { readonly place: number };

const WAITERS: readonly Column<Waiter>[] = [
  { title: 'Owner', cell: ({ owner }) => owner },
  { title: 'Place', cell: ({ place }) => place, isNumber: true },
  { title: 'Joined', cell: ({ joined_at }) => <Time at={joined_at} /> },
];

/** A free lock has no row. */
function orFree(error: unknown): null {
  if (error instanceof ApiProblem && error.status === 404) return null;
  throw error;
}

function OneLock({ name }: { readonly name: string }): JSX.Element {
  const path = `/v1/locks/~${encodeURIComponent(name)}`;
  const answer = useReads(path, (get) => get<Lock>(path).catch(orFree));
  return (
    <HistoryPage kind="lock" id={name} parent={['locks', 'Locks']}>
      <PollView of={answer}>
        {(lock) => (lock === null ? <p class="empty">The lock is free.</p> : <Line lock={lock} />)}
      </PollView>
    </HistoryPage>
  );
}

function Line({ lock }: { readonly lock: Lock }): JSX.Element {
  const { waiters = [] } = lock;
  return (
    <>
      <dl class="facts">
        {STATE_COLUMNS.map(({ title, cell }) => (
          <Fact key={title} name={title}>
            {cell(lock)}
          </Fact>
        ))}
      </dl>
      <Card title="Waiting">
        <Table
          label="Waiting owners"
          columns={WAITERS}
          rows={waiters.map((waiter, place) => ({ ...waiter, place: place + 1 }))}
          keyOf={({ owner }) => owner}
          empty="Nobody waits for this lock."
        />
      </Card>
    </>
  );
}
