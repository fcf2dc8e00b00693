/** The locks view, which lists locks with their owners and expiry times. */
import type { JSX } from 'preact';
import type { Lock } from '../responses.ts';
import {
  Badge,
  Card,
  type Column,
  Heading,
  PagedTable,
  Search,
  searchIn,
  TextFilter,
} from '../components.tsx';
import { linkTo, type Route, setQuery } from '../route.ts';
import { Story } from '../story.tsx';
import { formatDuration } from '../format.ts';

const COLUMNS: readonly Column<Lock>[] = [
  {
    title: 'Lock',
    sortBy: (row) => row.name,
    cell: ({ name }) => <a href={linkTo('locks', name)}>{name}</a>,
  },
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
      `in ${formatDuration((lock.state === 'held' ? lock.expires_in : lock.retry_after_seconds) * 1000)}`,
  },
  {
    title: 'Fencing token',
    kind: 'minor',
    cell: (lock) => (lock.state === 'held' ? lock.token : '–'),
    isNumber: true,
  },
  {
    title: 'Waiting',
    sortBy: ({ waiting = 0 }) => waiting,
    cell: ({ waiting = 0 }) => waiting,
    isNumber: true,
  },
  { title: 'Next', cell: ({ waiters = [] }) => waiters[0]?.owner ?? '–' },
];

export function LocksView({ route }: { readonly route: Route }): JSX.Element {
  const owner = route.query.get('owner') ?? '';
  if (route.id !== '') return <LockHistory name={route.id} />;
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

function LockHistory({ name }: { readonly name: string }): JSX.Element {
  return (
    <>
      <Heading title={name} parent={['locks', 'Locks']} />
      <Card title="History">
        <Story kind="lock" id={name} />
      </Card>
    </>
  );
}
