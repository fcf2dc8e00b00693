/** The table of claims on jobs: leaders, datacenter managers and datacenter leases. */
import { z } from 'zod';
import { isGrantExpired } from '../state-machine/grants.ts';
import type { Moment, ReadonlyTables } from '../state-machine/projection.ts';
import { countedColumns } from '../tables/row-bytes.ts';
import {
  CHANGED_INDEX,
  COUNT,
  IDENTIFIER,
  INDEX,
  TIME,
  timeWhen,
  TOKEN,
} from '../state-machine/fields.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';
import { GATES, isLive } from './gate-table.ts';
import { ADDRESS, JOB_ID, JOBS } from './job-table.ts';

/** The maximum number of claims across all jobs. Further claims are rejected. */
export const CLAIMS_MAX = 100_000;

/** The rules version since which a token counts only for its own job, and only while its claim is held. */
export const STRICT_FENCING_SINCE = 3;

/** Identifies a claim. Each key has at most one holder. */
export const CLAIM_KEY = z.object({
  kind: z
    .enum(['gate_leader', 'dc_manager', 'dc_lease', 'job_leader'])
    .describe('The claimed role. Only `job_leader` belongs to a job inside a datacenter.'),
  job_id: JOB_ID,
  dc_id: IDENTIFIER.nullable().describe('The datacenter; null: the claim is on the whole job.'),
});
export type ClaimKey = Readonly<z.output<typeof CLAIM_KEY>>;
export type ClaimKind = ClaimKey['kind'];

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

export const JOB_CLAIMS = defineTable({
  name: 'job_claims',
  key: claimKey,
  columns: {
    ...CLAIM_KEY.shape,
    holder: IDENTIFIER.describe('The gate or manager that was granted the claim.'),
    address: ADDRESS.nullable().describe('The address of the holder of the claim.'),
    token: TOKEN,
    claimed_at: timeWhen('the claim was granted'),
    lease_ms: COUNT.nullable().describe('The length of the lease in milliseconds; null: no lease.'),
    deadline_at: TIME.nullable().describe('When the lease ends, in milliseconds since 1970.'),
    // Since `EXPIRY_SINCE`, the end of the session resets this column to null.
    session: INDEX.nullable().describe('The gate session that keeps the lease alive, if any.'),
    changed_index: CHANGED_INDEX,
  },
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
});
export type ClaimRow = RowOf<typeof JOB_CLAIMS>;
export const CLAIM_COLUMN = JOB_CLAIMS.schema.shape;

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
