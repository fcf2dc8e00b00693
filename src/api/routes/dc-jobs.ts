/** HTTP endpoints that read jobs inside a datacenter. Managers write them through `POST /v1/commands`. */
import { DcJob, dcJobView, listWorkflows } from '../../projections/dc-jobs/dc-job-queries.ts';
import { WorkflowPage } from '../responses/dc-jobs.ts';
import type { Endpoint } from '../endpoint/endpoint.ts';
import { list, LIST } from '../endpoint/list.ts';
import { GROUP_QUERY } from '../endpoint/target-group.ts';
import { now, query, resourceOr404 } from '../endpoint/query.ts';
import { DC_JOB_IDS } from '../../projections/dc-jobs/dc-job-table.ts';
import { LIST_DC_JOBS } from './job-lists.ts';
import { isPlainDcJob } from './plain-views.ts';

export const DC_JOBS: readonly Endpoint[] = [
  LIST_DC_JOBS,
  query({
    path: '/v1/jobs/{job_id}/datacenters/{dc_id}',
    operation: 'getDcJob',
    summary: 'Get a job inside a datacenter, as its manager coordinates it.',
    response: DcJob,
    params: DC_JOB_IDS,
    query: GROUP_QUERY,
    consistency: 'linearizable',
    problems: ['not-found'],
    reply: ({ group, params, incoming }) => {
      const view = dcJobView(group.machine.tables, now(group), params);
      return resourceOr404(
        `job ${params.job_id} in ${params.dc_id}`,
        view,
        { group, incoming },
        isPlainDcJob,
      );
    },
  }),
  query({
    path: '/v1/jobs/{job_id}/datacenters/{dc_id}/workflows',
    operation: 'listWorkflows',
    summary: 'List the workflows of a job inside a datacenter, with their parts on workers.',
    response: WorkflowPage,
    params: DC_JOB_IDS,
    query: { ...GROUP_QUERY, ...LIST },
    consistency: 'local',
    reply: ({ group, params, query: asked }) =>
      list(asked, (page) => listWorkflows(group.machine.tables, { ...page, ...params })),
  }),
];
