/** Response schemas for jobs inside a datacenter. */
import { DcJob, Workflow } from '../../projections/dc-jobs/dc-job-queries.ts';
import { pageOf } from './parts.ts';

export const DcJobPage = pageOf(DcJob).meta({
  id: 'DcJobPage',
  description: 'A page of jobs inside datacenters.',
});

export const WorkflowPage = pageOf(Workflow).meta({
  id: 'WorkflowPage',
  description: 'A page of workflows.',
});
