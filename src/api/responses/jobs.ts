/** Response schemas for jobs across datacenters. */
import { z } from 'zod';
import { JOB_STATUSES } from '../../projections/jobs/job-states.ts';
import { DC_STATUSES } from '../../projections/jobs/result-table.ts';
import { GATE_STATES } from '../../projections/jobs/gate-table.ts';
import { HEALTH_STATES } from '../../projections/nodes/datacenters.ts';
import { COUNT, INDEX, OBJECT, TIME, TOKEN } from '../../projections/state-machine/fields.ts';
import { pageOf } from './parts.ts';

export const DcManager = z
  .object({
    job_id: z.string(),
    dc_id: z.string(),
    manager_id: z.string(),
    manager_addr: z.string().nullable(),
    token: TOKEN,
    claimed_at: TIME,
    changed_index: INDEX,
  })
  .meta({ id: 'DcManager', description: 'The manager of a job in one datacenter.' });
export type DcManager = z.output<typeof DcManager>;

export const DcManagerPage = pageOf(DcManager).meta({
  id: 'DcManagerPage',
  description: 'A page of the DC-manager map.',
});

export const JobLeader = z
  .object({
    leader_id: z.string().describe('The gate or manager that leads the job.'),
    leader_addr: z.string().nullable(),
    token: TOKEN,
    claimed_at: TIME,
  })
  .meta({ id: 'JobLeader', description: 'The leader of a job.' });

const DcLease = z
  .object({
    dc_id: z.string(),
    lease_holder: z.string(),
    token: TOKEN,
    deadline_at: TIME.describe('The lease holds at least until then.'),
  })
  .meta({ id: 'DcLease', description: 'The lease of a gate for one datacenter of a job.' });

const DC_STATUS = z.enum(DC_STATUSES);

const DcResult = z
  .object({
    job_id: z.string(),
    dc_id: z.string(),
    status: DC_STATUS,
    total_completed: COUNT,
    total_failed: COUNT,
    rate_milli: COUNT,
    elapsed_ms: COUNT,
    errors: z.array(z.string()),
    reported_at: TIME,
    changed_index: INDEX,
  })
  .meta({ id: 'DcResult', description: 'The result of a job in one datacenter.' });

const JobAggregate = z
  .object({
    status: DC_STATUS.nullable().describe(
      'The worst result, in the order failed, cancelled, timeout, completed. Null: all results so far are `completed`, but a datacenter has not reported.',
    ),
    decided_by: z.string().nullable().describe('The datacenter that decided the status.'),
    missing_dcs: z.array(z.string()).describe('Datacenters that have not reported.'),
    total_completed: COUNT,
    total_failed: COUNT,
    rate_milli: COUNT,
  })
  .meta({ id: 'JobAggregate', description: 'The results of all datacenters together.' });

const WorkflowDcResult = z
  .object({
    job_id: z.string(),
    dc_id: z.string(),
    workflow_id: z.string(),
    result: OBJECT,
    changed_index: INDEX,
  })
  .meta({ id: 'WorkflowDcResult', description: 'The result of a workflow in one datacenter.' });

export const WorkflowDcResultPage = pageOf(WorkflowDcResult).meta({
  id: 'WorkflowDcResultPage',
  description: 'A page of results of workflows.',
});

const Gate = z
  .object({
    gate_id: z.string().describe('The id of the gate.'),
    address: z.string().nullable().describe('The address of the gate.'),
    state: z.enum(GATE_STATES).describe('The last reported state.'),
    session: INDEX.describe(
      'The entry that began its lease. Since then the gate has renewed it in time.',
    ),
    lease_ms: COUNT,
    deadline_at: TIME,
    changed_index: INDEX,
  })
  .meta({ id: 'Gate', description: 'A gate, with the lease that keeps its other leases alive.' });

export const GatePage = pageOf(Gate).meta({ id: 'GatePage', description: 'A page of gates.' });

export const Datacenters = z
  .object({
    items: z.array(
      z
        .object({
          dc_id: z.string(),
          health: z
            .enum(HEALTH_STATES)
            .describe('The health of the datacenter. Prefer a healthy one for new jobs.'),
          managers: COUNT.describe('Managers that are alive.'),
          workers: COUNT.describe('Workers that are alive.'),
          free_workers: COUNT.describe('Workers that can take more work.'),
        })
        .meta({ id: 'Datacenter', description: 'A datacenter, with the health of its nodes.' }),
    ),
  })
  .meta({ id: 'DatacenterList', description: 'The datacenters, best first.' });

export const Job = z
  .object({
    job_id: z.string(),
    status: z.enum(JOB_STATUSES),
    target_dcs: z.array(z.string()),
    total_completed: COUNT,
    total_failed: COUNT,
    rate_milli: COUNT,
    errors: z.array(z.string()),
    submission: OBJECT.nullable().describe('The submitted parameters; null: none.'),
    callback_addr: z.string().nullable(),
    fence_token: TOKEN,
    created_at: TIME,
    ended_at: TIME.nullable(),
    changed_index: INDEX,
    leader: JobLeader.nullable().describe('Null: no gate leads it.'),
    dc_managers: z.array(DcManager).describe('The managers of the job, by datacenter.'),
    leases: z.array(DcLease).describe('Leases of gates, by datacenter.'),
    results: z.array(DcResult).describe('The results that datacenters reported.'),
    aggregate: JobAggregate,
  })
  .meta({ id: 'Job', description: 'A job across datacenters.' });
export type Job = z.output<typeof Job>;

export const JobPage = pageOf(Job).meta({ id: 'JobPage', description: 'A page of jobs.' });
