/**
 * The jobs view, which lists jobs across datacenters and the manager of each job in each datacenter (the DC-manager
 * map).
 */
import type { JSX } from 'preact';
import { type DcManager, type Job, JOB_STATUSES } from '../responses.ts';
import { usePolling } from '../hooks.ts';
import { PollView, Badge, Choice, type Column, Fact, Json, PagedTable } from '../components.tsx';
import { linkTo, type Route } from '../route.ts';
import { formatAgo, formatCount, formatDateTime } from '../format.ts';
import { Measurements } from './measurements.tsx';

const JOBS: readonly Column<Job>[] = [
  { title: 'Job', cell: ({ job_id: id }) => <a href={linkTo('jobs', id)}>{id}</a> },
  { title: 'Status', cell: ({ status }) => <Badge>{status}</Badge> },
  { title: 'Leader', cell: ({ leader }) => leader?.leader_id ?? '–' },
  { title: 'Datacenters', cell: ({ target_dcs: targets }) => targets.join(', ') || '–' },
  { title: 'Completed', cell: (job) => formatCount(job.total_completed), isNumber: true },
  { title: 'Failed', cell: (job) => formatCount(job.total_failed), isNumber: true },
  { title: 'Created', cell: ({ created_at: at }) => <Time at={at} /> },
];

const MANAGERS: readonly Column<DcManager>[] = [
  { title: 'Job', cell: ({ job_id: id }) => <a href={linkTo('jobs', id)}>{id}</a> },
  { title: 'Datacenter', cell: ({ dc_id: id }) => id },
  { title: 'Manager', cell: ({ manager_id: id }) => id },
  { title: 'Address', cell: ({ manager_addr: address }) => address ?? '–' },
  { title: 'Fencing token', cell: ({ token }) => token, isNumber: true },
  { title: 'Since', cell: ({ claimed_at: at }) => <Time at={at} /> },
];

function Time({ at }: { readonly at: number }): JSX.Element {
  return <time title={formatDateTime(at)}>{formatAgo(at)}</time>;
}

export function JobsView({ route }: { readonly route: Route }): JSX.Element {
  const status = route.query.get('status') ?? '';
  if (route.id !== '') return <OneJob id={route.id} />;
  return (
    <>
      <h1>Jobs</h1>
      <div class="filters">
        <Choice
          label="Status"
          value={status}
          options={JOB_STATUSES}
          onChange={(value) => {
            location.hash = linkTo('jobs', '', { status: value });
          }}
        />
      </div>
      <PagedTable<Job>
        label="Jobs"
        path="/v1/jobs"
        query={{ status }}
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
      <p>
        <a href={linkTo('jobs')}>All jobs</a>
      </p>
      <h1>{id}</h1>
      <PollView of={answer}>
        {(job) => (
          <>
            <Facts job={job} />
            <h2>Measurements</h2>
            <Measurements job={id} endedAt={job.ended_at} />
            <h2>Managers by datacenter</h2>
            <Managers job={id} />
            <h2>All fields</h2>
            <Json value={job} />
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
      <Fact name="Created">{formatDateTime(job.created_at)}</Fact>
    </dl>
  );
}
