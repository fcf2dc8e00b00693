/** The table of claims on jobs: leaders, datacenter managers and datacenter leases. */
import { isGrantExpired } from '../state-machine/grants.ts';
import type { Moment, ReadonlyTables } from '../state-machine/projection.ts';
import type { TableDefinition } from '../tables/table.ts';
import { GATES, isLive } from './gate-table.ts';
import { JOBS } from './job-table.ts';
import { countedColumns } from '../tables/row-bytes.ts';

/** The maximum number of claims across all jobs. Further claims are rejected. */
export const CLAIMS_MAX = 100_000;

/** The first three kinds belong to a job across datacenters. `job_leader` belongs to a job inside one datacenter. */
export const CLAIM_KINDS = ['gate_leader', 'dc_manager', 'dc_lease', 'job_leader'] as const;
export type ClaimKind = (typeof CLAIM_KINDS)[number];

/** Identifies a claim. Each key has at most one holder. */
export interface ClaimKey {
  readonly kind: ClaimKind;
  readonly job_id: string;
  /** The datacenter, or null for a claim on the whole job. */
  readonly dc_id: string | null;
}

export interface ClaimRow extends ClaimKey {
  readonly holder: string;
  /** The holder's address, or null if none was given. */
  readonly address: string | null;
  readonly token: number;
  readonly claimed_at: number;
  /** The lease length, or null if the claim lasts until it is released or taken over. */
  readonly lease_ms: number | null;
  readonly deadline_at: number | null;
  /**
   * The session of the gate that holds the lease. The lease stays valid while that session is live. Null if the claim
   * is not tied to a session, or, since rules version 3, if that session has ended.
   */
  readonly session: number | null;
  readonly changed_index: number;
}

export function gateLeader(job_id: string): ClaimKey {
  return { kind: 'gate_leader', job_id, dc_id: null };
}

export function claimKey({ kind, job_id, dc_id }: ClaimKey): string {
  return `${kind}/${job_id}/${dc_id ?? ''}`;
}

/** Returns the counter label for the claims of one kind on one job. */
export function claimsLabel({ kind, job_id }: ClaimKey): string {
  return `${kind}/${job_id}`;
}

export const JOB_CLAIMS: TableDefinition<ClaimRow> = {
  name: 'job_claims',
  key: claimKey,
  columns: [
    'kind',
    'job_id',
    'dc_id',
    'holder',
    'address',
    'token',
    'claimed_at',
    'lease_ms',
    'deadline_at',
    'session',
    'changed_index',
  ],
  since: 2,
  indexes: {
    by_job: ['job_id', 'kind', (row) => row.dc_id ?? ''],
    by_holder: ['holder', 'claimed_at'],
    by_kind: ['kind', 'job_id', (row) => row.dc_id ?? ''],
    // A lease that a session keeps alive needs no check until that session ends.
    by_deadline: {
      tuple: ({ deadline_at, session }) =>
        deadline_at === null || session !== null ? undefined : [deadline_at],
    },
  },
  counters: { of_job: claimsLabel },
  heavy: countedColumns('job_id', 'dc_id', 'holder', 'address'),
};

/** Returns the claim for a key, or undefined if it is missing, fenced off or expired at `moment`. */
export function heldClaim(
  tables: ReadonlyTables,
  place: ClaimKey,
  moment: Moment,
): ClaimRow | undefined {
  const row = tables.of(JOB_CLAIMS).get(claimKey(place));
  return row === undefined || isFencedOff(tables, row) || isOver(tables, row, moment)
    ? undefined
    : row;
}

export function isFencedOff(tables: ReadonlyTables, { job_id, token }: ClaimRow): boolean {
  return token < fenceOf(tables, job_id);
}

/** Returns the job's fence token. Lower tokens are stale. */
export function fenceOf(tables: ReadonlyTables, job_id: string): number {
  return tables.of(JOBS).get(job_id)?.fence_token ?? 0;
}

/** Reports whether a claim is a lease that has run out. */
export function isOver(tables: ReadonlyTables, row: ClaimRow, moment: Moment): boolean {
  const { deadline_at, lease_ms } = row;
  if (deadline_at === null || lease_ms === null) return false;
  return isGrantExpired({ deadline_at, lease_ms }, moment) && !isKeptAlive(tables, row, moment);
}

function isKeptAlive(
  tables: ReadonlyTables,
  { holder, session }: ClaimRow,
  moment: Moment,
): boolean {
  const gate = tables.of(GATES).get(holder);
  return gate?.session === session && isLive(gate, moment);
}
