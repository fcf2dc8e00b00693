/** The assignments view, which lists jobs with the nodes that run them. */
import type { JSX } from 'preact';
import { type Assignment, ASSIGNMENT_STATUSES } from '../responses.ts';
import { Badge, Choice, type Column, PagedTable, TextFilter } from '../components.tsx';
import { linkTo, type Route } from '../route.ts';
import { formatAgo, formatDateTime } from '../format.ts';

const COLUMNS: readonly Column<Assignment>[] = [
  { title: 'Job', cell: ({ job_id: id }) => id },
  { title: 'Type', cell: ({ job_type: type }) => type },
  { title: 'Node', cell: ({ node_id: node }) => node },
  { title: 'Status', cell: ({ status }) => <Badge>{status}</Badge> },
  {
    title: 'Assigned',
    cell: ({ assigned_at: at }) => <time title={formatDateTime(at)}>{formatAgo(at)}</time>,
  },
  { title: 'Moved', cell: ({ reassigned_count: times }) => times, isNumber: true },
  { title: 'Error', cell: ({ error }) => error ?? '–' },
];

export function AssignmentsView({ route }: { readonly route: Route }): JSX.Element {
  const asked = {
    status: route.query.get('status') ?? '',
    node: route.query.get('node') ?? '',
  };
  const filter = (changed: Partial<typeof asked>): void => {
    location.hash = linkTo('assignments', '', { ...asked, ...changed });
  };
  return (
    <>
      <h1>Job assignments</h1>
      <div class="filters">
        <Choice
          label="Status"
          value={asked.status}
          options={ASSIGNMENT_STATUSES}
          onChange={(status) => filter({ status })}
        />
        <TextFilter
          label="Node"
          value={asked.node}
          example="gpu-7"
          onChange={(node) => filter({ node })}
        />
      </div>
      <PagedTable<Assignment>
        label="Job assignments"
        path="/v1/assignments"
        query={asked}
        columns={COLUMNS}
        keyOf={({ job_id: id }) => id}
        empty="No jobs are assigned."
      />
    </>
  );
}
