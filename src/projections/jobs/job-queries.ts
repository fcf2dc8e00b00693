/** Queries for jobs and the DC-manager map. Claims that are fenced off are omitted. */
import { z } from 'zod';
import { type Page, pageOfRows, type PageRequest } from '../tables/page.ts';
import type { ReadonlyTables } from '../state-machine/projection.ts';
import { rulesInForce } from '../state-machine/rules.ts';
import { timeWhen, TOKEN } from '../state-machine/fields.ts';
import { CLAIM_COLUMN, claimKey, type ClaimRow, isFencedOff, JOB_CLAIMS } from './claim-table.ts';
import { type GateRow, GATES } from './gate-table.ts';
import type { JobStatus } from './job-states.ts';
import { DC_ID, JOB_ID, type JobRow, JOBS } from './job-table.ts';
import {
  Aggregate,
  aggregate,
  countedResults,
  DC_RESULTS,
  WORKFLOW_DC_RESULTS,
  type WorkflowResultRow,
} from './result-table.ts';

export const DcManager = z
  .object({
    job_id: JOB_ID,
    dc_id: DC_ID,
    manager_id: CLAIM_COLUMN.holder.describe('The manager of the job in the datacenter.'),
    manager_addr: CLAIM_COLUMN.address,
    token: TOKEN,
    claimed_at: CLAIM_COLUMN.claimed_at,
    changed_index: CLAIM_COLUMN.changed_index,
  })
  .meta({ id: 'DcManager', description: 'The manager of a job in one datacenter.' });
export type DcManager = Readonly<z.output<typeof DcManager>>;

export const JobLeader = z
  .object({
    leader_id: CLAIM_COLUMN.holder.describe('The gate or manager that leads the job.'),
    leader_addr: CLAIM_COLUMN.address,
    token: TOKEN,
    claimed_at: CLAIM_COLUMN.claimed_at,
  })
  .meta({ id: 'JobLeader', description: 'The leader of a job.' });
export type JobLeader = Readonly<z.output<typeof JobLeader>>;

const DcLease = z
  .object({
    dc_id: DC_ID,
    lease_holder: CLAIM_COLUMN.holder.describe('The gate that holds the lease.'),
    token: TOKEN,
    // A gate session, or the grace period after a change of the Raft leader, can extend the lease.
    deadline_at: timeWhen('the lease ends at the earliest'),
  })
  .meta({ id: 'DcLease', description: 'The lease of a gate for one datacenter of a job.' });
type DcLease = Readonly<z.output<typeof DcLease>>;

const DcResult = DC_RESULTS.schema.meta({
  id: 'DcResult',
  description: 'The result of a job in one datacenter.',
});

export const Job = JOBS.schema
  .extend({
    leader: JobLeader.nullable().describe('The gate that leads the job; null: none.'),
    dc_managers: z.array(DcManager).describe('The managers of the job, by datacenter.').readonly(),
    leases: z.array(DcLease).describe('Leases of gates, by datacenter.').readonly(),
    results: z.array(DcResult).describe('The results that datacenters reported.').readonly(),
    aggregate: Aggregate,
  })
  .meta({ id: 'Job', description: 'A job across datacenters.' });
export type JobView = Readonly<z.output<typeof Job>>;

/** Returns the view of a job, or undefined if the job does not exist. */
export function jobView(tables: ReadonlyTables, job_id: string): JobView | undefined {
  const row = tables.of(JOBS).get(job_id);
  return row && viewOf(tables, row);
}

export function listJobs(
  tables: ReadonlyTables,
  { status, ...page }: PageRequest & { readonly status?: JobStatus | undefined },
): Page<JobView> {
  const selection =
    status === undefined
      ? { index: 'by_id', prefix: [] }
      : { index: 'by_status', prefix: [status] };
  const { rows, next } = pageOfRows(tables.of(JOBS), selection, page);
  return { rows: rows.map((row) => viewOf(tables, row)), next };
}

/** Returns the manager of a job in a datacenter, or undefined if there is none. */
export function dcManager(
  tables: ReadonlyTables,
  { job_id, dc_id }: Pick<DcManager, 'job_id' | 'dc_id'>,
): DcManager | undefined {
  const row = tables.of(JOB_CLAIMS).get(claimKey({ kind: 'dc_manager', job_id, dc_id }));
  return row === undefined || isFencedOff(tables, row) ? undefined : managerIn(row);
}

/** Lists the managers of all jobs or of one job. A page may hold fewer than `limit` rows. */
export function listDcManagers(
  tables: ReadonlyTables,
  { job_id, ...page }: PageRequest & { readonly job_id?: string | undefined },
): Page<DcManager> {
  const selection = { index: 'by_kind', prefix: ['dc_manager', job_id ?? []].flat() };
  const { rows, next } = pageOfRows(tables.of(JOB_CLAIMS), selection, page);
  return { rows: rows.filter((row) => !isFencedOff(tables, row)).map(managerIn), next };
}

/** Lists the workflow results of a job, ordered by datacenter. */
export function listWorkflowResults(
  tables: ReadonlyTables,
  { job_id, ...page }: PageRequest & { readonly job_id: string },
): Page<WorkflowResultRow> {
  const selection = { index: 'by_job', prefix: [job_id] };
  return pageOfRows(tables.of(WORKFLOW_DC_RESULTS), selection, page);
}

export function listGates(tables: ReadonlyTables, page: PageRequest): Page<GateRow> {
  return pageOfRows(tables.of(GATES), { index: 'by_id', prefix: [] }, page);
}

function viewOf(tables: ReadonlyTables, row: JobRow): JobView {
  const claims = [...tables.of(JOB_CLAIMS).select('by_job', [row.job_id])].filter(
    (claim) => !isFencedOff(tables, claim),
  );
  const of = (kind: ClaimRow['kind']): readonly ClaimRow[] =>
    claims.filter((claim) => claim.kind === kind);
  const results = [...tables.of(DC_RESULTS).select('by_job', [row.job_id])];
  return {
    ...row,
    leader: of('gate_leader').map(leaderIn)[0] ?? null,
    dc_managers: of('dc_manager').map(managerIn),
    leases: of('dc_lease').map(leaseIn),
    results,
    aggregate: aggregate(
      row.target_dcs,
      countedResults(row.target_dcs, results, rulesInForce(tables)),
    ),
  };
}

export function leaderIn({ holder, address, token, claimed_at }: ClaimRow): JobLeader {
  return { leader_id: holder, leader_addr: address, token, claimed_at };
}

function managerIn(row: ClaimRow): DcManager {
  const { job_id, dc_id, holder, address, token, claimed_at, changed_index } = row;
  return {
    job_id,
    dc_id: String(dc_id),
    manager_id: holder,
    manager_addr: address,
    token,
    claimed_at,
    changed_index,
  };
}

function leaseIn({ dc_id, holder, token, deadline_at }: ClaimRow): DcLease {
  return { dc_id: String(dc_id), lease_holder: holder, token, deadline_at: Number(deadline_at) };
}
