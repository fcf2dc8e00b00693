/** Queries for jobs inside a datacenter. */
import { z } from 'zod';
import { heldClaim } from '../jobs/claim-table.ts';
import { JobLeader, leaderIn } from '../jobs/job-queries.ts';
import { type Page, pageOfRows, type PageRequest } from '../tables/page.ts';
import type { Moment, ReadonlyTables } from '../state-machine/projection.ts';
import { dcJobChanged, dcJobLeader } from './dc-job-command.ts';
import {
  DC_JOBS,
  dcJobKey,
  type DcJobKey,
  type DcJobRow,
  SUB_WORKFLOWS,
  type WorkflowRow,
  WORKFLOWS,
} from './dc-job-table.ts';

export const DcJob = DC_JOBS.schema
  .extend({ leader: JobLeader.nullable().describe('The manager that leads the job; null: none.') })
  .meta({ id: 'DcJob', description: 'A job inside a datacenter.' });
export type DcJobView = Readonly<z.output<typeof DcJob>>;

const SubWorkflow = SUB_WORKFLOWS.schema
  .omit({ job_id: true, dc_id: true, workflow_id: true })
  .meta({ id: 'SubWorkflow', description: 'The part of a workflow that one worker runs.' });

export const Workflow = WORKFLOWS.schema
  .extend({ sub_workflows: z.array(SubWorkflow).describe('Its parts, one for each worker.') })
  .meta({ id: 'Workflow', description: 'A workflow of a job.' });
export type WorkflowView = Readonly<z.output<typeof Workflow>>;

/** Returns the view of a job, or undefined if the datacenter has no such job. */
export function dcJobView(
  tables: ReadonlyTables,
  moment: Moment,
  place: DcJobKey,
): DcJobView | undefined {
  const row = tables.of(DC_JOBS).get(dcJobKey(place));
  return row && viewOf(tables, moment, row);
}

export function listDcJobs(
  tables: ReadonlyTables,
  moment: Moment,
  { job_id, ...page }: PageRequest & { readonly job_id?: string | undefined },
): Page<DcJobView> {
  const selection = { index: 'by_id', prefix: [job_id ?? []].flat() };
  const { rows, next } = pageOfRows(tables.of(DC_JOBS), selection, page);
  return { rows: rows.map((row) => viewOf(tables, moment, row)), next };
}

export function listWorkflows(
  tables: ReadonlyTables,
  { job_id, dc_id, ...page }: PageRequest & DcJobKey,
): Page<WorkflowView> {
  const selection = { index: 'by_job', prefix: [job_id, dc_id] };
  const { rows, next } = pageOfRows(tables.of(WORKFLOWS), selection, page);
  return { rows: rows.map((row) => withParts(tables, row)), next };
}

function viewOf(tables: ReadonlyTables, moment: Moment, row: DcJobRow): DcJobView {
  const leader = heldClaim(tables, dcJobLeader(row), moment);
  const changed_index = dcJobChanged(tables, row);
  return { ...row, changed_index, leader: leader === undefined ? null : leaderIn(leader) };
}

function withParts(tables: ReadonlyTables, row: WorkflowRow): WorkflowView {
  const prefix = [row.job_id, row.dc_id, row.workflow_id];
  const sub_workflows = [...tables.of(SUB_WORKFLOWS).select('by_job', prefix)].map(
    ({ job_id: _job, dc_id: _dc, workflow_id: _workflow, ...part }) => part,
  );
  return { ...row, sub_workflows };
}
