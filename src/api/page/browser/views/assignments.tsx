/** The assignments view, which lists work that is pinned to machines. */
import type { JSX } from 'preact';
import { type Assignment, ASSIGNMENT_STATUSES } from '../responses.ts';
import {
  Badge,
  Choice,
  type Column,
  Heading,
  MachineLink,
  PagedTable,
  Search,
  searchIn,
  TextFilter,
  Time,
} from '../components.tsx';
import { type Route, setQuery } from '../route.ts';

const COLUMNS: readonly Column<Assignment>[] = [
  { title: 'Assignment', sortBy: (row) => row.job_id, cell: ({ job_id: id }) => id },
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
    cell: ({ reassigned_count: times }) => times,
    isNumber: true,
  },
  { title: 'Error', kind: 'wide', cell: ({ error }) => error ?? '–' },
];

export function AssignmentsView({ route }: { readonly route: Route }): JSX.Element {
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
