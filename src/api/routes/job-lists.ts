/** The endpoints that list jobs, their managers and gates. */
import { z } from 'zod';
import { DcJobPage } from '../responses/dc-jobs.ts';
import { dcJobView, type DcJobView, listDcJobs } from '../../projections/dc-jobs/dc-job-queries.ts';
import { DC_JOBS, type DcJobKey } from '../../projections/dc-jobs/dc-job-table.ts';
import { type ClaimKey, type ClaimKind, JOB_CLAIMS } from '../../projections/jobs/claim-table.ts';
import { GATES } from '../../projections/jobs/gate-table.ts';
import {
  dcManager,
  type DcManager,
  jobView,
  type JobView,
  listDcManagers,
  listGates,
  listJobs,
} from '../../projections/jobs/job-queries.ts';
import { JOB_STATUSES } from '../../projections/jobs/job-states.ts';
import { JOB_ID, JOBS } from '../../projections/jobs/job-table.ts';
import { DC_RESULTS } from '../../projections/jobs/result-table.ts';
import { fits, listQuery } from '../endpoint/list-query.ts';
import {
  type Dependency,
  dependsOn,
  dependsOnRules,
  rowsOf,
  tableSource,
  viewSource,
} from '../endpoint/list-source.ts';
import { GROUP_QUERY } from '../endpoint/target-group.ts';
import { DcManagerPage, GatePage, JobPage } from '../responses/jobs.ts';

const OF_JOB = { ...GROUP_QUERY, job: JOB_ID.optional().describe('Only those of this job.') };

/** No id contains a slash. */
function keyOf({ job_id, dc_id }: Pick<ClaimKey, 'job_id' | 'dc_id'>): string {
  return `${job_id}/${dc_id}`;
}

function parseKey(key: string): DcJobKey {
  const [job_id, dc_id] = key.split('/') as [string, string];
  return { job_id, dc_id };
}

/** Declares that a list shows the claims of one kind. The fence token of their job can hide them. */
function dependsOnClaims(kind: ClaimKind): readonly Dependency[] {
  return [
    dependsOn(JOB_CLAIMS, (claim) => (claim.kind === kind ? [keyOf(claim)] : [])),
    dependsOn(
      JOBS,
      ({ job_id }, tables) =>
        [...tables.of(JOB_CLAIMS).select('by_kind', [kind, job_id])].map(keyOf),
      (job) => job.fence_token,
    ),
  ];
}

export const LIST_JOBS = listQuery({
  path: '/v1/jobs',
  operation: 'listJobs',
  summary: 'List the jobs across datacenters.',
  response: JobPage,
  filters: {
    ...GROUP_QUERY,
    status: z.enum(JOB_STATUSES).optional().describe('Only jobs in this status.'),
  },
  page: ({ tables }, { status }, request) => listJobs(tables, { ...request, status }),
  matcher: (filter) => (job) => fits(job.status, filter.status),
  key: (job) => job.job_id,
  source: viewSource<JobView>(
    [
      rowsOf(JOBS),
      dependsOn(JOB_CLAIMS, ({ job_id }) => [job_id]),
      dependsOn(DC_RESULTS, ({ job_id }) => [job_id]),
      dependsOnRules(JOBS),
    ],
    ({ tables }, job_id) => jobView(tables, job_id),
  ),
});

export const LIST_DC_MANAGERS = listQuery({
  path: '/v1/dc-managers',
  operation: 'listDcManagers',
  summary: 'List the managers of jobs in each datacenter (the DC-manager map).',
  response: DcManagerPage,
  filters: OF_JOB,
  page: ({ tables }, { job }, request) => listDcManagers(tables, { ...request, job_id: job }),
  matcher: (filter) => (manager) => fits(manager.job_id, filter.job),
  key: keyOf,
  source: viewSource<DcManager>(dependsOnClaims('dc_manager'), ({ tables }, key) =>
    dcManager(tables, parseKey(key)),
  ),
});

export const LIST_GATES = listQuery({
  path: '/v1/gates',
  operation: 'listGates',
  summary: 'List the gates that coordinate jobs.',
  response: GatePage,
  filters: GROUP_QUERY,
  page: ({ tables }, _filter, request) => listGates(tables, request),
  key: (gate) => gate.gate_id,
  source: tableSource(GATES),
});

export const LIST_DC_JOBS = listQuery({
  path: '/v1/dc-jobs',
  operation: 'listDcJobs',
  summary: 'List the jobs inside datacenters.',
  response: DcJobPage,
  filters: OF_JOB,
  page: ({ tables, moment }, { job }, request) =>
    listDcJobs(tables, moment, { ...request, job_id: job }),
  matcher: (filter) => (job) => fits(job.job_id, filter.job),
  key: keyOf,
  source: viewSource<DcJobView>(
    [dependsOn(DC_JOBS, (job) => [keyOf(job)]), ...dependsOnClaims('job_leader')],
    ({ tables, moment }, key) => dcJobView(tables, moment, parseKey(key)),
  ),
});
