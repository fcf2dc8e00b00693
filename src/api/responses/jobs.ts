/** Response schemas for jobs across datacenters. */
import { z } from 'zod';
import { Datacenter } from '../../projections/nodes/datacenters.ts';
import { DcManager, Job } from '../../projections/jobs/job-queries.ts';
import { GATES } from '../../projections/jobs/gate-table.ts';
import { WORKFLOW_DC_RESULTS } from '../../projections/jobs/result-table.ts';
import { PAGE_POSITION, pageOf } from './parts.ts';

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
    ...PAGE_POSITION,
    items: z.array(Datacenter).describe('The datacenters, best first.'),
  })
  .meta({ id: 'DatacenterList', description: 'The datacenters, best first.' });

export const JobPage = pageOf(Job).meta({ id: 'JobPage', description: 'A page of jobs.' });
