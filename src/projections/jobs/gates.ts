/**
 * Gate membership. Each gate renews a single lease, which keeps all its datacenter leases alive. A gate with a thousand
 * jobs therefore needs only one renewal.
 *
 * ```
 *  join ─▶ alive ── suspect ─▶ suspect ── alive ─▶ alive        leave, dead ─▶ gone
 * ```
 *
 * An `alive` event within the lease continues the gate's session. A later one starts a new session, which does not
 * renew the old datacenter leases. `gate-sessions.ts` describes what the end of a session releases.
 */
import { z } from 'zod';
import { IDENTIFIER } from '../state-machine/fields.ts';
import { refuse, type Refusal } from '../state-machine/outcome.ts';
import {
  command,
  type Decision,
  type Moment,
  type RuleContext,
  type WritableTables,
} from '../state-machine/projection.ts';
import {
  endSession,
  expireSession,
  foldSessionEnd,
  type GateSessionEnded,
  type SessionEnd,
} from './gate-sessions.ts';
import { GATES, GATES_MAX, type GateRow, type GateState, isLive } from './gate-table.ts';
import { ADDRESS } from './job-command.ts';

const EVENTS_MAX = 1000;
const LEASE_SECONDS_MAX = 60 * 60;
const LEASE_SECONDS = 30;

const STATE_AFTER = {
  join: 'alive',
  alive: 'alive',
  suspect: 'suspect',
  dead: 'gone',
  leave: 'gone',
} as const satisfies Readonly<Record<string, GateState>>;

const EVENT = z.object({
  node_id: IDENTIFIER,
  event: z.enum(Object.keys(STATE_AFTER) as (keyof typeof STATE_AFTER)[]),
  node_addr: ADDRESS,
  lease_seconds: z.int().min(1).max(LEASE_SECONDS_MAX).default(LEASE_SECONDS),
});
type GateEvent = z.output<typeof EVENT>;

/** Marks the gate as alive and restarts its lease. */
interface GateRenewed {
  readonly type: 'gate_renewed';
  readonly gate_id: string;
  readonly address: string | null;
  readonly session: number;
  readonly lease_ms: number;
}

interface GateStateChanged {
  readonly type: 'gate_state_changed';
  readonly gate_id: string;
  readonly state: GateState;
}

interface GateForgotten {
  readonly type: 'gate_forgotten';
  readonly gate_id: string;
}

export type GateFacts = GateRenewed | GateStateChanged | GateSessionEnded | GateForgotten;

/** The events that end a session. */
const SESSION_ENDS: Readonly<Partial<Record<GateEvent['event'], SessionEnd>>> = {
  join: 'restarted',
  dead: 'dead',
  leave: 'left',
};

function observe(ctx: RuleContext, event: GateEvent): Refusal | undefined {
  if (ctx.rules >= 3) settleSession(ctx, event);
  const state = STATE_AFTER[event.event];
  return state === 'alive' ? renew(ctx, event) : setGateState(ctx, event.node_id, state);
}

/** Ends the session if it has run out before the duty recorded that, or if the event ends it. */
function settleSession(ctx: RuleContext, { node_id, event }: GateEvent): void {
  expireSession(ctx, node_id);
  const reason = SESSION_ENDS[event];
  if (reason !== undefined) endSession(ctx, node_id, reason);
}

function renew(ctx: RuleContext, event: GateEvent): Refusal | undefined {
  const { node_id: gate_id, node_addr: address, lease_seconds } = event;
  const row = ctx.tables.of(GATES).get(gate_id);
  const refusal = row === undefined ? makeRoom(ctx) : undefined;
  if (refusal !== undefined) return refusal;
  const session = isContinued(ctx, row, event) ? row.session : ctx.index;
  const lease_ms = lease_seconds * 1000;
  ctx.emit<GateFacts>({ type: 'gate_renewed', gate_id, address, session, lease_ms });
  return undefined;
}

/**
 * Reports whether the event continues the gate's session. A `join` does not, because the gate has restarted. A late
 * renewal does not, because another gate may have taken the leases.
 */
function isContinued(
  moment: Moment,
  row: GateRow | undefined,
  { event }: GateEvent,
): row is GateRow {
  return event === 'alive' && row !== undefined && isLive(row, moment);
}

function setGateState(ctx: RuleContext, gate_id: string, state: GateState): undefined {
  const row = ctx.tables.of(GATES).get(gate_id);
  if (row === undefined || row.state === state || staysGone(ctx, row)) return;
  ctx.emit<GateFacts>({ type: 'gate_state_changed', gate_id, state });
}

/** Reports whether only a new session can bring the gate back. Under rules version 2, a suspicion did, too. */
function staysGone({ rules }: Moment, { state }: GateRow): boolean {
  return rules >= 3 && state === 'gone';
}

function makeRoom(ctx: RuleContext): Refusal | undefined {
  const gates = ctx.tables.of(GATES);
  if (gates.size < GATES_MAX) return undefined;
  const [gone] = gates.select('by_state', ['gone']);
  if (gone === undefined)
    return refuse('backpressure', 'too many gates are known', { limit: GATES_MAX });
  ctx.emit<GateFacts>({ type: 'gate_forgotten', gate_id: gone.gate_id });
  return undefined;
}

function observeAll(ctx: RuleContext, events: readonly GateEvent[]): Decision {
  for (const event of events) {
    const refusal = observe(ctx, event);
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}

export const GATE_COMMANDS = {
  gate_membership_event: command({
    summary: 'Record that gates joined, are alive, are suspected, died or left.',
    traffic: 'control',
    whenFull: 'accept',
    since: 2,
    schema: z.object({ events: z.array(EVENT).min(1).max(EVENTS_MAX) }),
    decide: (ctx, { events }) => observeAll(ctx, events),
  }),
};

export const GATE_FOLDS = {
  gate_renewed: (
    tables: WritableTables,
    { type: _type, ...renewed }: GateRenewed,
    { at, token }: Moment,
  ): void =>
    tables.of(GATES).put({
      ...renewed,
      state: 'alive',
      deadline_at: at + renewed.lease_ms,
      changed_index: token,
    }),
  gate_state_changed: (
    tables: WritableTables,
    { gate_id, state }: GateStateChanged,
    { token }: Moment,
  ): void => {
    const row = tables.of(GATES).get(gate_id);
    if (row !== undefined) tables.of(GATES).put({ ...row, state, changed_index: token });
  },
  gate_session_ended: foldSessionEnd,
  gate_forgotten: (tables: WritableTables, { gate_id }: GateForgotten): void =>
    tables.of(GATES).remove(gate_id),
};
