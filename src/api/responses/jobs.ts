/** Response schemas for jobs across datacenters. */
import { z } from 'zod';
import { HEALTH_STATES } from '../../projections/nodes/datacenters.ts';
import { COUNT } from '../../projections/state-machine/fields.ts';
import { DcManager, Job } from '../../projections/jobs/job-queries.ts';
import { GATES } from '../../projections/jobs/gate-table.ts';
import { WORKFLOW_DC_RESULTS } from '../../projections/jobs/result-table.ts';
import { pageOf } from './parts.ts';

export const DcManagerPage = pageOf(DcManager).meta({
  id: 'DcManagerPage',
  description: 'A page of the DC-manager map.',
});

const WorkflowDcResult = WORKFLOW_DC_RESULTS.schema.meta({
  id: 'WorkflowDcResult',
  description: 'The result of a workflow in one datacenter.',
});

export const WorkflowDcResultPage = pageOf(WorkflowDcResult).meta({
  id: 'WorkflowDcResultPage',
  description: 'A page of results of workflows.',
});

const Gate = GATES.schema.meta({
  id: 'Gate',
  description: 'A gate, with the lease that keeps its other leases alive.',
});

export const GatePage = pageOf(Gate).meta({ id: 'GatePage', description: 'A page of gates.' });

export const Datacenters = z
  .object({
    items: z
      .array(
        z
          .object({
            dc_id: z.string().describe('The name of the datacenter.'),
            health: z
              .enum(HEALTH_STATES)
              .describe('The health of the datacenter. Prefer a healthy one for new jobs.'),
            managers: COUNT.describe('Managers that are alive.'),
            workers: COUNT.describe('Workers that are alive.'),
            free_workers: COUNT.describe('Workers that can take more work.'),
          })
          .meta({ id: 'Datacenter', description: 'A datacenter, with the health of its nodes.' }),
      )
      .describe('The datacenters, best first.'),
  })
  .meta({ id: 'DatacenterList', description: 'The datacenters, best first.' });

export const JobPage = pageOf(Job).meta({ id: 'JobPage', description: 'A page of jobs.' });
