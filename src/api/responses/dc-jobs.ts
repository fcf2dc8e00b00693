/** Response schemas for jobs inside a datacenter. */
import { z } from 'zod';
import { WORKFLOW_STATUSES } from '../../projections/dc-jobs/dc-job-states.ts';
import { JOB_STATUSES } from '../../projections/jobs/job-states.ts';
import { JobLeader } from './jobs.ts';
import { COUNT, INDEX, OBJECT, TIME } from '../../projections/state-machine/fields.ts';
import { pageOf } from './parts.ts';

export const DcJob = z
  .object({
    job_id: z.string(),
    dc_id: z.string(),
    status: z.enum(JOB_STATUSES),
    submission: OBJECT.nullable().describe(
      'The submitted parameters; null: another manager has them.',
    ),
    callback_addr: z.string().nullable(),
    confirmations: COUNT.describe('The number of nodes that must confirm free capacity.'),
    confirmed_by: z.array(z.string()).describe('The nodes that confirmed free capacity.'),
    workflows_total: COUNT.describe('Its workflows.'),
    workflows_completed: COUNT.describe('Workflows whose first end was `completed`.'),
    workflows_failed: COUNT.describe('Workflows whose first end was `failed`.'),
    workflows_cancelled: COUNT.describe('Workflows whose first end was `cancelled`.'),
    context: OBJECT.describe('The data that the workflows of the job share.'),
    layer_version: COUNT.describe('Rises with each change of the context.'),
    created_at: TIME,
    ended_at: TIME.nullable(),
    changed_index: INDEX,
    leader: JobLeader.nullable().describe('Null: no manager leads it.'),
  })
  .meta({ id: 'DcJob', description: 'A job inside a datacenter.' });

export const DcJobPage = pageOf(DcJob).meta({
  id: 'DcJobPage',
  description: 'A page of jobs inside datacenters.',
});

const SubWorkflow = z
  .object({
    worker_id: z.string(),
    cores_allocated: COUNT,
    progress: OBJECT.nullable().describe('The newest progress that the worker reported.'),
    progress_sequence: COUNT.describe('The number of that report. Older reports are ignored.'),
    result: OBJECT.nullable(),
    changed_index: INDEX,
  })
  .meta({ id: 'SubWorkflow', description: 'The part of a workflow that one worker runs.' });

const Workflow = z
  .object({
    job_id: z.string(),
    dc_id: z.string(),
    workflow_id: z.string(),
    name: z.string().describe('A readable name.'),
    workflow: OBJECT.describe('The work to do: any JSON object.'),
    status: z.enum(WORKFLOW_STATUSES),
    is_counted: z.boolean().describe('The counters of the job include this workflow.'),
    error: z.string().nullable(),
    changed_index: INDEX,
    sub_workflows: z.array(SubWorkflow).describe('The parts of the workflow, one for each worker.'),
  })
  .meta({ id: 'Workflow', description: 'A workflow of a job.' });

export const WorkflowPage = pageOf(Workflow).meta({
  id: 'WorkflowPage',
  description: 'A page of workflows.',
});
