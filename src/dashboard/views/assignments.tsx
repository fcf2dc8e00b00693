/** The assignments view, which lists work that is pinned to machines. */
import type { JSX } from 'preact';
import { type Assignment, ASSIGNMENT_STATUSES } from '../responses.ts';
import {
  Badge,
  Choice,
  type Column,
  Count,
  Heading,
  MachineLink,
  PagedTable,
  Search,
  searchIn,
  TextFilter,
  Time,
} from '../components.tsx';
import { linkTo, type Route, setQuery } from '../route.ts';
import { MOVES } from '../story-reads.ts';
import { HistoryPage, type HistoryPart } from '../story.tsx';

const MOVED: HistoryPart = { name: 'moves', title: 'Moves', select: MOVES };

const COLUMNS: readonly Column<Assignment>[] = [
  {
    title: 'Assignment',
    sortBy: (row) => row.job_id,
    cell: ({ job_id: id }) => <a href={linkTo('assignments', id)}>{id}</a>,
  },
  { title: 'Type', sortBy: (row) => row.job_type, cell: ({ job_type: type }) => type },
  {
    title: 'Machine',
    sortBy: (row) => row.node_id,
    cell: ({ node_id: id }) => <MachineLink id={id} />,
  },
  {
    title: 'Status',
    kind: 'bare',
    sortBy: (row) => row.status,
    cell: ({ status }) => <Badge>{status}</Badge>,
  },
  {
    title: 'Assigned',
    sortBy: (row) => row.assigned_at,
    cell: ({ assigned_at: at }) => <Time at={at} />,
  },
  {
    title: 'Moved',
    kind: 'minor',
    sortBy: (row) => row.reassigned_count,
    cell: ({ job_id, reassigned_count }) => (
      <Count of={reassigned_count} href={linkTo('assignments', job_id, { only: MOVED.name })} />
    ),
    isNumber: true,
  },
  { title: 'Error', kind: 'wide', cell: ({ error }) => error ?? '–' },
];

export function AssignmentsView({ route }: { readonly route: Route }): JSX.Element {
  if (route.id !== '')
    return (
      <HistoryPage
        kind="assignment"
        id={route.id}
        parent={['assignments', 'Assignments']}
        part={MOVED}
      />
    );
  const asked = {
    status: route.query.get('status') ?? '',
    node: route.query.get('node') ?? '',
  };
  return (
    <>
      <Heading title="Assignments" />
      <div class="filters">
        <Search route={route} />
        <Choice
          label="Status"
          value={asked.status}
          options={ASSIGNMENT_STATUSES}
          onChange={(status) => setQuery({ status })}
        />
        <TextFilter
          label="Machine"
          value={asked.node}
          example="gpu-7"
          onChange={(node) => setQuery({ node })}
        />
      </div>
      <PagedTable<Assignment>
        label="Assignments"
        path="/v1/assignments"
        query={asked}
        search={searchIn(route)}
        columns={COLUMNS}
        keyOf={({ job_id: id }) => id}
        empty="No assignment matches."
      />
    </>
  );
}
