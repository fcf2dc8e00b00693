/**
 * The jobs view, which lists jobs across datacenters and the manager of each job in each datacenter (the DC-manager
 * map).
 */
import type { JSX } from 'preact';
import { type DcManager, type Job, JOB_STATUSES } from '../responses.ts';
import { usePolling } from '../hooks.ts';
import {
  Badge,
  Card,
  Choice,
  type Column,
  Fact,
  FoldedJson,
  Heading,
  PagedTable,
  PollView,
  Search,
  searchIn,
  Time,
} from '../components.tsx';
import { linkTo, type Route, setQuery } from '../route.ts';
import { formatCount } from '../format.ts';
import { Story } from '../story.tsx';
import { Measurements } from './measurements.tsx';

const JOBS: readonly Column<Job>[] = [
  {
    title: 'Job',
    sortBy: (row) => row.job_id,
    cell: ({ job_id: id }) => <a href={linkTo('jobs', id)}>{id}</a>,
  },
  {
    title: 'Status',
    kind: 'bare',
    sortBy: (row) => row.status,
    cell: ({ status }) => <Badge>{status}</Badge>,
  },
  { title: 'Leader', cell: ({ leader }) => leader?.leader_id ?? '–' },
  { title: 'Datacenters', cell: ({ target_dcs: targets }) => targets.join(', ') || '–' },
  {
    title: 'Completed',
    sortBy: (row) => row.total_completed,
    cell: (job) => formatCount(job.total_completed),
    isNumber: true,
  },
  {
    title: 'Failed',
    sortBy: (row) => row.total_failed,
    cell: (job) => formatCount(job.total_failed),
    isNumber: true,
  },
  {
    title: 'Created',
    sortBy: (row) => row.created_at,
    cell: ({ created_at: at }) => <Time at={at} />,
  },
];

const MANAGERS: readonly Column<DcManager>[] = [
  { title: 'Job', cell: ({ job_id: id }) => <a href={linkTo('jobs', id)}>{id}</a> },
  { title: 'Datacenter', cell: ({ dc_id: id }) => id },
  { title: 'Manager', cell: ({ manager_id: id }) => id },
  { title: 'Address', cell: ({ manager_addr: address }) => address ?? '–' },
  { title: 'Fencing token', kind: 'minor', cell: ({ token }) => token, isNumber: true },
  { title: 'Since', cell: ({ claimed_at: at }) => <Time at={at} /> },
];

export function JobsView({ route }: { readonly route: Route }): JSX.Element {
  const status = route.query.get('status') ?? '';
  if (route.id !== '') return <OneJob id={route.id} />;
  return (
    <>
      <Heading title="Jobs" />
      <div class="filters">
        <Search route={route} />
        <Choice
          label="Status"
          value={status}
          options={JOB_STATUSES}
          onChange={(value) => setQuery({ status: value })}
        />
      </div>
      <PagedTable<Job>
        label="Jobs"
        path="/v1/jobs"
        query={{ status }}
        search={searchIn(route)}
        columns={JOBS}
        keyOf={({ job_id: id }) => id}
        empty="There are no such jobs. Gates add them with PUT /v1/jobs/{job_id}."
      />
      <h2>Managers by datacenter</h2>
      <Managers />
    </>
  );
}

function Managers({ job }: { readonly job?: string }): JSX.Element {
  return (
    <PagedTable<DcManager>
      label="Managers by datacenter"
      path="/v1/dc-managers"
      query={{ job }}
      columns={MANAGERS}
      keyOf={(place) => `${place.job_id}/${place.dc_id}`}
      empty="No manager has claimed a datacenter."
    />
  );
}

function OneJob({ id }: { readonly id: string }): JSX.Element {
  const answer = usePolling<Job>(`/v1/jobs/${encodeURIComponent(id)}`);
  return (
    <>
      <Heading title={id} parent={['jobs', 'Jobs']} />
      <PollView of={answer}>
        {(job) => (
          <>
            <Facts job={job} />
            <Card title="Measurements">
              <Measurements job={id} endedAt={job.ended_at} />
            </Card>
            <Card title="Managers by datacenter">
              <Managers job={id} />
            </Card>
            <Card title="History">
              <Story kind="job" id={id} />
            </Card>
            <FoldedJson title="All fields" value={job} />
          </>
        )}
      </PollView>
    </>
  );
}

function Facts({ job }: { readonly job: Job }): JSX.Element {
  return (
    <dl class="facts">
      <Fact name="Status">
        <Badge>{job.status}</Badge>
      </Fact>
      <Fact name="Leader">{job.leader?.leader_id ?? 'nobody'}</Fact>
      <Fact name="Datacenters">{job.target_dcs.join(', ') || 'not set'}</Fact>
      <Fact name="Completed">{formatCount(job.total_completed)}</Fact>
      <Fact name="Failed">{formatCount(job.total_failed)}</Fact>
      <Fact name="Created">
        <Time at={job.created_at} />
      </Fact>
    </dl>
  );
}
