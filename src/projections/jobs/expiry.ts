/** The duties that record the ends of gate sessions and of datacenter leases, since rules version 3. */
import { z } from 'zod';
import { type Grant, grantExpiresAt, isGrantExpired } from '../state-machine/grants.ts';
import {
  command,
  type Due,
  DUTIES_MAX,
  type Duty,
  type Moment,
  NOTHING_DUE,
  type ReadonlyTables,
} from '../state-machine/projection.ts';
import { type ClaimRow, JOB_CLAIMS } from './claim-table.ts';
import { expireLease } from './claims.ts';
import { expireSession } from './gate-sessions.ts';
import { EXPIRY_SINCE, GATES } from './gate-table.ts';
import { DC_ID, JOB_ID } from './job-table.ts';

const DUTY = {
  origin: 'duty',
  traffic: 'control',
  whenFull: 'accept',
  since: EXPIRY_SINCE,
} as const;

const GATE = GATES.schema.pick({ gate_id: true });
const LEASE = z.object({ job_id: JOB_ID, dc_id: DC_ID });

export const EXPIRY_COMMANDS = {
  expire_gates: command({
    ...DUTY,
    summary:
      'End the sessions of gates that did not renew them, and release the jobs that they lead.',
    schema: z.object({
      gates: z.array(GATE).min(1).max(DUTIES_MAX).describe('The gates whose leases have run out.'),
    }),
    decide: (ctx, { gates }) => {
      for (const { gate_id } of gates) expireSession(ctx, gate_id);
      return undefined;
    },
  }),
  expire_leases: command({
    ...DUTY,
    summary: 'Record that leases of datacenters have run out.',
    schema: z.object({
      leases: z.array(LEASE).min(1).max(DUTIES_MAX).describe('The leases that have run out.'),
    }),
    decide: (ctx, { leases }) => {
      for (const lease of leases) expireLease(ctx, { kind: 'dc_lease', ...lease });
      return undefined;
    },
  }),
};

/** Returns the grants whose deadlines have passed, and the next one. `rows` must be sorted by deadline. */
function earliest<Row extends Grant>(rows: Iterable<Row>, { at }: Moment): readonly Row[] {
  const found: Row[] = [];
  for (const row of rows) {
    found.push(row);
    if (row.deadline_at > at || found.length === DUTIES_MAX) break;
  }
  return found;
}

export function dueExpiries(tables: ReadonlyTables, moment: Moment): Due {
  if (moment.rules < EXPIRY_SINCE) return NOTHING_DUE;
  const gates = earliest(tables.of(GATES).select('by_deadline', []), moment);
  // The cast is safe because the index holds only claims that have a deadline.
  const leases = earliest(
    tables.of(JOB_CLAIMS).select('by_deadline', []) as Iterable<ClaimRow & Grant>,
    moment,
  );
  const ends = [...gates, ...leases].map((grant) => grantExpiresAt(grant, moment));
  if (ends.length === 0) return NOTHING_DUE;
  const isExpired = (grant: Grant): boolean => isGrantExpired(grant, moment);
  const duties = [
    ...dutyFor(
      'expire_gates',
      'gates',
      gates.filter(isExpired).map(({ gate_id }) => ({ gate_id })),
    ),
    ...dutyFor(
      'expire_leases',
      'leases',
      leases.filter(isExpired).map(({ job_id, dc_id }) => ({ job_id, dc_id })),
    ),
  ];
  return { duties, next_at: Math.max(moment.at, Math.min(...ends)) };
}

function dutyFor(type: string, field: string, items: readonly object[]): readonly Duty[] {
  return items.length === 0 ? [] : [{ type, data: { [field]: items } }];
}
