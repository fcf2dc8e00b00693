/** HTTP endpoints for jobs across datacenters and for their managers. */
import {
  dcManager,
  DcManager,
  Job,
  jobView,
  listWorkflowResults,
} from '../../projections/jobs/job-queries.ts';
import { listDatacenters } from '../../projections/nodes/datacenters.ts';
import { Datacenters, WorkflowDcResultPage } from '../responses/jobs.ts';
import { type Endpoint, type Method, ok } from '../endpoint/endpoint.ts';
import { withStrictChecks } from '../endpoint/strict-request.ts';
import { INDEX } from '../endpoint/fields.ts';
import { list, LIST } from '../endpoint/list.ts';
import { GROUP_QUERY } from '../endpoint/target-group.ts';
import { query, resourceOr404 } from '../endpoint/query.ts';
import { command } from '../endpoint/write.ts';
import { DC_ID, JOB_ID } from '../../projections/jobs/job-table.ts';
import { LIST_DC_MANAGERS, LIST_GATES, LIST_JOBS } from './job-lists.ts';
import { isPlainJob } from './plain-views.ts';

const JOB = { job_id: JOB_ID };
const DC_JOB_PARAMS = { ...JOB, dc_id: DC_ID };

const READS: readonly Endpoint[] = [
  LIST_JOBS,
  query({
    path: '/v1/jobs/{job_id}',
    operation: 'getJob',
    summary: 'Get a job, with its leader and its manager in each datacenter.',
    response: Job,
    params: JOB,
    query: GROUP_QUERY,
    consistency: 'linearizable',
    problems: ['not-found'],
    reply: ({ group, params, incoming }) => {
      const view = jobView(group.machine.tables, params.job_id);
      return resourceOr404(`job ${params.job_id}`, view, { group, incoming }, isPlainJob);
    },
  }),
  LIST_DC_MANAGERS,
  query({
    path: '/v1/jobs/{job_id}/dc-managers/{dc_id}',
    operation: 'getDcManager',
    summary: 'Get the manager of a job in a datacenter.',
    response: DcManager,
    params: DC_JOB_PARAMS,
    query: GROUP_QUERY,
    consistency: 'linearizable',
    problems: ['not-found'],
    reply: ({ group, params, incoming }) => {
      const view = dcManager(group.machine.tables, params);
      return resourceOr404(`manager of job ${params.job_id} in ${params.dc_id}`, view, {
        group,
        incoming,
      });
    },
  }),
  query({
    path: '/v1/jobs/{job_id}/workflow-results',
    operation: 'listWorkflowResults',
    summary: 'List the results of the workflows of a job, by datacenter.',
    response: WorkflowDcResultPage,
    params: JOB,
    query: { ...GROUP_QUERY, ...LIST },
    consistency: 'local',
    reply: ({ group, params, query: asked }) =>
      list(asked, (page) => listWorkflowResults(group.machine.tables, { ...page, ...params })),
  }),
  LIST_GATES,
  query({
    path: '/v1/datacenters',
    operation: 'listDatacenters',
    summary: 'List the datacenters with their health, best first.',
    response: Datacenters,
    consistency: 'local',
    reply: ({ group }) => ok({ items: listDatacenters(group.machine.tables) }),
  }),
];

/** The method and path of each command. Paths are relative to `/v1/jobs/{job_id}`. */
const WRITES: Readonly<Record<string, readonly [method: Method, path: string]>> = {
  set_job: ['PUT', ''],
  delete_job: ['DELETE', ''],
  set_target_dcs: ['PUT', '/target-dcs'],
  add_target_dc: ['PUT', '/target-dcs/{dc_id}'],
  set_job_submission: ['PUT', '/submission'],
  set_callback: ['PUT', '/callback'],
  remove_callback: ['DELETE', '/callback'],
  set_dc_result: ['PUT', '/results/{dc_id}'],
  set_workflow_dc_result: ['PUT', '/results/{dc_id}/workflows/{workflow_id}'],
  set_fence_token: ['PUT', '/fence-token'],
  assume_gate_leadership: ['PUT', '/leader'],
  takeover_gate_leadership: ['POST', '/leader/takeover'],
  process_leadership_claim: ['POST', '/leader/claim'],
  release_gate_leadership: ['DELETE', '/leader'],
  update_dc_manager: ['PUT', '/dc-managers/{dc_id}'],
  release_dc_managers: ['DELETE', '/dc-managers'],
  create_lease: ['PUT', '/leases/{dc_id}'],
  release_lease: ['DELETE', '/leases/{dc_id}'],
};

const PROBLEMS = [
  'not-found',
  'exists',
  'illegal-transition',
  'already-claimed',
  'stale-token',
  'conflict',
] as const;

const TOKEN_QUERY = { token: INDEX.optional().describe('The fencing token of the caller.') };

function write([type, [method, path]]: readonly [string, readonly [Method, string]]): Endpoint {
  return command({
    method,
    path: `/v1/jobs/{job_id}${path}`,
    type,
    inAnyGroup: true,
    // Some clients drop the body of a DELETE.
    ...(method === 'DELETE' && { query: TOKEN_QUERY }),
    problems: PROBLEMS,
  });
}

export const JOBS = [
  ...READS,
  ...Object.entries(WRITES).map((entry) => {
    const operation = entry[0].replaceAll(/_(\w)/g, (_mark, letter: string) =>
      letter.toUpperCase(),
    );
    return { ...write(entry), operation };
  }),
].map(withStrictChecks);
