/** What is claimed of jobs: who leads one, who manages it in a datacenter, and which gate has a lease there. */
import { isVoid } from '../machine/grants.ts';
import type { Moment, ReadonlyTables } from '../machine/projection.ts';
import type { TableDefinition } from '../tables/table.ts';
import { GATES, isLive } from './gate-table.ts';
import { JOBS } from './job-table.ts';
import { counted } from '../tables/row-bytes.ts';

/** All claims of all jobs; beyond, the next one is refused. */
export const CLAIMS_MAX = 100_000;

/** The first three belong to a job across datacenters, the last one to a job inside one of them. */
export const CLAIM_KINDS = ['gate_leader', 'dc_manager', 'dc_lease', 'job_leader'] as const;
export type ClaimKind = (typeof CLAIM_KINDS)[number];

/** What there is to claim once. */
export interface ClaimPlace {
  readonly kind: ClaimKind;
  readonly job_id: string;
  /** Null: of the job as a whole. */
  readonly dc_id: string | null;
}

export interface ClaimRow extends ClaimPlace {
  readonly holder: string;
  /** Where the holder is reached; null: it did not say. */
  readonly address: string | null;
  readonly token: number;
  readonly claimed_at: number;
  /** Null: held until it is released or taken over. */
  readonly lease_ms: number | null;
  readonly deadline_at: number | null;
  /** The session of the gate that has the lease: while that goes on, so does the lease. Null: it stands alone. */
  readonly session: number | null;
  readonly changed_index: number;
}

export function gateLeader(job_id: string): ClaimPlace {
  return { kind: 'gate_leader', job_id, dc_id: null };
}

export function claimKey({ kind, job_id, dc_id }: ClaimPlace): string {
  return `${kind}/${job_id}/${dc_id ?? ''}`;
}

/** Of one kind and one job. */
export function claimsLabel({ kind, job_id }: ClaimPlace): string {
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
  },
  counters: { of_job: claimsLabel },
  heavy: counted('job_id', 'dc_id', 'holder', 'address'),
};

/** The claim as it counts at a moment: neither fenced off nor past its lease. */
export function heldClaim(
  tables: ReadonlyTables,
  place: ClaimPlace,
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

/** Tokens below it are stale. */
export function fenceOf(tables: ReadonlyTables, job_id: string): number {
  return tables.of(JOBS).get(job_id)?.fence_token ?? 0;
}

function isOver(tables: ReadonlyTables, row: ClaimRow, moment: Moment): boolean {
  const { deadline_at, lease_ms } = row;
  if (deadline_at === null || lease_ms === null) return false;
  return isVoid({ deadline_at, lease_ms }, moment) && !isKeptAlive(tables, row, moment);
}

function isKeptAlive(
  tables: ReadonlyTables,
  { holder, session }: ClaimRow,
  moment: Moment,
): boolean {
  const gate = tables.of(GATES).get(holder);
  return gate?.session === session && isLive(gate, moment);
}
