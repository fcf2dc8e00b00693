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
import { type Refusal, type RefusalReason, refuseFor } from '../state-machine/outcome.ts';
import {
  command,
  type Decision,
  type FoldsOf,
  type Moment,
  type RuleContext,
} from '../state-machine/projection.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';
import {
  endSession,
  expireSession,
  foldSessionEnd,
  SESSION_FACTS,
  type SessionEnd,
} from './gate-sessions.ts';
import {
  EXPIRY_SINCE,
  GATE_COLUMN,
  type GateRow,
  GATES,
  GATES_MAX,
  type GateState,
  isLive,
} from './gate-table.ts';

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
  node_id: GATE_COLUMN.gate_id,
  event: z
    .enum(Object.keys(STATE_AFTER) as (keyof typeof STATE_AFTER)[])
    .describe('The observed change.'),
  node_addr: GATE_COLUMN.address.default(null),
  lease_seconds: z
    .int()
    .min(1)
    .max(LEASE_SECONDS_MAX)
    .default(LEASE_SECONDS)
    .describe('The length of the lease in seconds.'),
});
type GateEvent = z.output<typeof EVENT>;

const GATE = { gate_id: GATE_COLUMN.gate_id };

export const GATE_FACTS = {
  ...SESSION_FACTS,
  gate_renewed: fact(
    'A gate was reported alive, and its lease began anew.',
    GATES.schema.pick({ gate_id: true, address: true, session: true, lease_ms: true }).shape,
  ),
  gate_state_changed: fact('A gate became suspect or gone.', { ...GATE, state: GATE_COLUMN.state }),
  gate_forgotten: fact('A gate that was gone was deleted to make room for another.', GATE),
};
type GateFacts = FactOf<typeof GATE_FACTS>;

export const TOO_MANY_GATES = {
  code: 'backpressure',
  detail: 'too many gates are known',
  remedy: 'let a gate leave first, or use another group',
} as const satisfies RefusalReason;

/** The events that end a session. */
const SESSION_ENDS: Readonly<Partial<Record<GateEvent['event'], SessionEnd>>> = {
  join: 'restarted',
  dead: 'dead',
  leave: 'left',
};

function observe(ctx: RuleContext, event: GateEvent): Refusal | undefined {
  if (ctx.rules >= EXPIRY_SINCE) settleSession(ctx, event);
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
  return rules >= EXPIRY_SINCE && state === 'gone';
}

function makeRoom(ctx: RuleContext): Refusal | undefined {
  const gates = ctx.tables.of(GATES);
  if (gates.size < GATES_MAX) return undefined;
  const [gone] = gates.select('by_state', ['gone']);
  if (gone === undefined) return refuseFor(TOO_MANY_GATES, { limit: GATES_MAX });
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
    schema: z.object({
      events: z.array(EVENT).min(1).max(EVENTS_MAX).describe('The events, in order.'),
    }),
    decide: (ctx, { events }) => observeAll(ctx, events),
  }),
};

export const GATE_FOLDS: FoldsOf<GateFacts> = {
  gate_renewed: (tables, { type: _type, ...renewed }, { at, token }) =>
    tables.of(GATES).put({
      ...renewed,
      state: 'alive',
      deadline_at: at + renewed.lease_ms,
      changed_index: token,
    }),
  gate_state_changed: (tables, { gate_id, state }, { token }) => {
    const row = tables.of(GATES).get(gate_id);
    if (row !== undefined) tables.of(GATES).put({ ...row, state, changed_index: token });
  },
  gate_session_ended: foldSessionEnd,
  gate_forgotten: (tables, { gate_id }) => tables.of(GATES).remove(gate_id),
};
