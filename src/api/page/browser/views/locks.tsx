/** The locks view, which lists locks with their owners and expiry times. */
import type { JSX } from 'preact';
import type { Lock } from '../responses.ts';
import { Badge, type Column, PagedTable, TextFilter } from '../components.tsx';
import { linkTo, type Route } from '../route.ts';
import { formatDuration } from '../format.ts';

const COLUMNS: readonly Column<Lock>[] = [
  { title: 'Lock', cell: ({ name }) => name },
  { title: 'State', cell: ({ state }) => <Badge>{state}</Badge> },
  { title: 'Owner', cell: (lock) => (lock.state === 'held' ? lock.owner : lock.last_owner) },
  {
    title: 'Free',
    cell: (lock) =>
      `in ${formatDuration((lock.state === 'held' ? lock.expires_in : lock.retry_after_seconds) * 1000)}`,
  },
  { title: 'Token', cell: (lock) => (lock.state === 'held' ? lock.token : '–'), isNumber: true },
  { title: 'Waiting', cell: ({ waiting = 0 }) => waiting, isNumber: true },
  { title: 'Next', cell: ({ waiters = [] }) => waiters[0]?.owner ?? '–' },
];

export function LocksView({ route }: { readonly route: Route }): JSX.Element {
  const owner = route.query.get('owner') ?? '';
  return (
    <>
      <h1>Locks</h1>
      <div class="filters">
        <TextFilter
          label="Owner"
          value={owner}
          example="gpu-7"
          onChange={(value) => {
            location.hash = linkTo('locks', '', { owner: value });
          }}
        />
      </div>
      <PagedTable<Lock>
        label="Locks"
        path="/v1/locks"
        query={{ owner }}
        columns={COLUMNS}
        keyOf={({ name }) => name}
        empty="No locks are held."
      />
    </>
  );
}
