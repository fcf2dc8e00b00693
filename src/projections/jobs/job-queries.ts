/** Queries for jobs and the DC-manager map. Claims that are fenced off are omitted. */
import { type Page, pageOfRows, type PageRequest } from '../tables/page.ts';
import type { ReadonlyTables } from '../state-machine/projection.ts';
import { rulesInForce } from '../state-machine/rules.ts';
import { claimKey, type ClaimRow, isFencedOff, JOB_CLAIMS } from './claim-table.ts';
import { type GateRow, GATES } from './gate-table.ts';
import type { JobStatus } from './job-states.ts';
import { type JobRow, JOBS } from './job-table.ts';
import {
  type Aggregate,
  aggregate,
  countedResults,
  DC_RESULTS,
  type DcResultRow,
  WORKFLOW_DC_RESULTS,
  type WorkflowResultRow,
} from './result-table.ts';

/** An entry of the DC-manager map: the manager of one job in one datacenter. */
export interface DcManager {
  readonly job_id: string;
  readonly dc_id: string;
  readonly manager_id: string;
  readonly manager_addr: string | null;
  readonly token: number;
  readonly claimed_at: number;
  readonly changed_index: number;
}

export interface JobLeader {
  readonly leader_id: string;
  readonly leader_addr: string | null;
  readonly token: number;
  readonly claimed_at: number;
}

export interface DcLease {
  readonly dc_id: string;
  readonly lease_holder: string;
  readonly token: number;
  /** The earliest time at which the lease can expire. A change of the Raft leader may add a grace period. */
  readonly deadline_at: number;
}

export interface JobView extends JobRow {
  /** The gate that leads the job, or null if there is none. */
  readonly leader: JobLeader | null;
  readonly dc_managers: readonly DcManager[];
  readonly leases: readonly DcLease[];
  /** The results that datacenters have reported. */
  readonly results: readonly DcResultRow[];
  readonly aggregate: Aggregate;
}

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
