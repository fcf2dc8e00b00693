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
  Count,
  Fact,
  FoldedJson,
  Heading,
  PagedTable,
  PollView,
  Search,
  searchIn,
  Table,
  Time,
} from '../components.tsx';
import { linkTo, type Route, setQuery } from '../route.ts';
import { formatNumber, formatElapsed } from '../format.ts';
import { Story } from '../story.tsx';
import { Measurements } from './measurements.tsx';

type TotalName = 'total_completed' | 'total_failed';

/** The gate's own total is ahead of the results while datacenters still run. */
function totalOf(job: Job, name: TotalName): number {
  return Math.max(job[name], job.aggregate[name]);
}

/** Renders a total as a link to the results by datacenter, if it is their sum. */
function Total({ job, of }: { readonly job: Job; readonly of: TotalName }): JSX.Element {
  if (job[of] > job.aggregate[of]) return <>{formatNumber(job[of])}</>;
  return <Count of={job.aggregate[of]} href={linkTo('jobs', job.job_id)} />;
}

const RESULTS: readonly Column<Job['results'][number]>[] = [
  { title: 'Datacenter', cell: ({ dc_id }) => dc_id },
  { title: 'Status', kind: 'bare', cell: ({ status }) => <Badge>{status}</Badge> },
  { title: 'Completed', cell: (row) => formatNumber(row.total_completed), isNumber: true },
  { title: 'Failed', cell: (row) => formatNumber(row.total_failed), isNumber: true },
  { title: 'Duration', cell: (row) => formatElapsed(row.elapsed_ms), isNumber: true },
  { title: 'Errors', kind: 'wide', cell: ({ errors }) => errors.join('; ') || '–' },
];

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
    sortBy: (job) => totalOf(job, 'total_completed'),
    cell: (job) => <Total job={job} of="total_completed" />,
    isNumber: true,
  },
  {
    title: 'Failed',
    sortBy: (job) => totalOf(job, 'total_failed'),
    cell: (job) => <Total job={job} of="total_failed" />,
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
            <Card title="Results by datacenter">
              <Table
                label="Results by datacenter"
                columns={RESULTS}
                rows={job.results}
                keyOf={({ dc_id }) => dc_id}
                empty="No datacenter has reported its result."
              />
            </Card>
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
      <Fact name="Completed">{formatNumber(totalOf(job, 'total_completed'))}</Fact>
      <Fact name="Failed">{formatNumber(totalOf(job, 'total_failed'))}</Fact>
      <Fact name="Created">
        <Time at={job.created_at} />
      </Fact>
    </dl>
  );
}
