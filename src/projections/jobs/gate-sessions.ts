/**
 * The end of a gate's session, since rules version 3.
 *
 * | reason | jobs that the gate leads | its datacenter leases |
 * |---|---|---|
 * | `dead`, `left` | released | released |
 * | `expired` | released | run to their own deadlines |
 * | `restarted` | kept | run to their own deadlines |
 *
 * Claims of jobs that are over stay, as a record of who ran them.
 */
import { z } from 'zod';
import type {
  Moment,
  ReadonlyTables,
  RuleContext,
  WritableTables,
} from '../state-machine/projection.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';
import { claimKey, type ClaimKind, type ClaimRow, isFencedOff, JOB_CLAIMS } from './claim-table.ts';
import { emitRelease } from './claims.ts';
import { GATE_COLUMN, type GateRow, GATES, isLive } from './gate-table.ts';
import { JOBS } from './job-table.ts';

export const SESSION_FACTS = {
  gate_session_ended: fact('The session of a gate ended.', {
    gate_id: GATE_COLUMN.gate_id,
    session: GATE_COLUMN.session,
    reason: z.enum(['dead', 'left', 'expired', 'restarted']).describe('Why the session ended.'),
  }),
};
type GateSessionEnded = FactOf<typeof SESSION_FACTS>;
export type SessionEnd = GateSessionEnded['reason'];

const RELEASED: Readonly<Record<SessionEnd, readonly ClaimKind[]>> = {
  dead: ['gate_leader', 'dc_lease'],
  left: ['gate_leader', 'dc_lease'],
  expired: ['gate_leader'],
  restarted: [],
};

/** Ends the session of a gate, if it has one. */
export function endSession(ctx: RuleContext, gate_id: string, reason: SessionEnd): void {
  const row = ctx.tables.of(GATES).get(gate_id);
  if (row === undefined || row.state === 'gone') return;
  ctx.emit<GateSessionEnded>({ type: 'gate_session_ended', gate_id, session: row.session, reason });
  for (const held of openClaimsOf(ctx.tables, gate_id, RELEASED[reason]))
    emitRelease(ctx, claimKey(held));
}

/** Ends the session of a gate whose lease has run out. */
export function expireSession(ctx: RuleContext, gate_id: string): void {
  const row = ctx.tables.of(GATES).get(gate_id);
  if (row !== undefined && !isLive(row, ctx)) endSession(ctx, gate_id, 'expired');
}

function openClaimsOf(
  tables: ReadonlyTables,
  gate_id: string,
  kinds: readonly ClaimKind[],
): readonly ClaimRow[] {
  return [...tables.of(JOB_CLAIMS).select('by_holder', [gate_id])].filter(
    (row) =>
      kinds.includes(row.kind) &&
      tables.of(JOBS).get(row.job_id)?.ended_at === null &&
      !isFencedOff(tables, row),
  );
}

export function foldSessionEnd(
  tables: WritableTables,
  { gate_id }: GateSessionEnded,
  { token }: Moment,
): void {
  const row = tables.of(GATES).get(gate_id) as GateRow;
  tables.of(GATES).put({ ...row, state: 'gone', changed_index: token });
  detachLeases(tables, [gate_id]);
}

/** Unties leases from sessions that have ended, so that they expire at their own deadlines. */
function detachLeases(tables: WritableTables, holder: readonly string[]): void {
  const claims = tables.of(JOB_CLAIMS);
  const orphans = [...claims.select('by_holder', holder)].filter(
    (row) => row.session !== null && !hasSession(tables, row),
  );
  for (const row of orphans) claims.put({ ...row, session: null });
}

function hasSession(tables: ReadonlyTables, { holder, session }: ClaimRow): boolean {
  const gate = tables.of(GATES).get(holder);
  return gate?.session === session && gate.state !== 'gone';
}

/** The migration to rules version 3. It catches up on the sessions that ended under version 2. */
export function settleEndedSessions(tables: WritableTables): void {
  detachLeases(tables, []);
  const gone = [...tables.of(GATES).select('by_state', ['gone'])];
  const led = gone.flatMap(({ gate_id }) => openClaimsOf(tables, gate_id, ['gate_leader']));
  for (const row of led) tables.of(JOB_CLAIMS).remove(claimKey(row));
}
