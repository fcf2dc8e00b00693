/**
 * Fleet membership and node health. Gossip and heartbeats are fast but local. The leader records its view of them as
 * entries, so that every node and every audit sees the same sequence, and decisions depend only on the log.
 *
 * ```
 *  register_node ─▶ alive ◀─────────────┐
 *                     │ suspect         │ alive, join: the suspicion was refuted, or the node returned
 *                     ▼                 │
 *                  suspect ── dead ─▶ dead, left ─▶ its claims end at once, unless they keep their lease
 * ```
 */
import { z } from 'zod';
import { IDENTIFIER, INDEX } from '../state-machine/fields.ts';
import { type Refusal, type RefusalReason, refuse, refuseFor } from '../state-machine/outcome.ts';
import {
  command,
  type Decision,
  type FoldsOf,
  type Moment,
  type Projection,
  projection,
  type ReadonlyTables,
  type RuleContext,
  type WritableTables,
} from '../state-machine/projection.ts';
import { CLAIM_FILTER } from '../placement/claim-filter.ts';
import { FLEET_CHANGES, noteFleetChange } from './fleet-changes.ts';
import {
  LIST_MAX,
  NO_GOSSIP_ROLE,
  type NodeLevel,
  type NodeRow,
  NODES,
  NODES_MAX,
  NODES_SINCE,
  type NodeState,
} from './node-table.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';

/** Maximum number of membership events in one entry. */
const EVENTS_MAX = 1000;
const AMOUNT_MAX = 1_000_000_000;
const COLUMN = NODES.schema.shape;
const NODE = NODES.schema.pick({ node_id: true });

export const REGISTRATION = NODE.extend({
  roles: COLUMN.roles.unwrap().default([]),
  gpu_model: COLUMN.gpu_model.default(null),
  gpu_count: COLUMN.gpu_count.max(1024).default(0),
  cpu_milli: COLUMN.cpu_milli.max(AMOUNT_MAX).default(0),
  memory_mib: COLUMN.memory_mib.max(AMOUNT_MAX).default(0),
  datacenter: COLUMN.datacenter.default(null),
  addresses: COLUMN.addresses.unwrap().default([]),
  version: COLUMN.version.default(null),
  worker: CLAIM_FILTER.pick({ queues: true, work_types: true, capabilities: true })
    .nullable()
    .default(null)
    .describe('The work that the node claims; null: it runs no worker.'),
  reports: COLUMN.reports.default(false),
});
type Registration = z.output<typeof REGISTRATION>;

/** Marks the registration of a machine, so that the leader does not wait for it to appear in gossip. */
function withoutGossip(registration: Registration): Registration {
  const others = registration.roles.filter((role) => role !== NO_GOSSIP_ROLE);
  return { ...registration, roles: [...others.slice(0, LIST_MAX - 1), NO_GOSSIP_ROLE] };
}

/** The state of a node after each kind of event. */
const STATE_AFTER = {
  join: 'alive',
  alive: 'alive',
  suspect: 'suspect',
  dead: 'dead',
  left: 'left',
} as const satisfies Readonly<Record<string, NodeState>>;

const EVENT = NODE.extend({
  event: z
    .enum(Object.keys(STATE_AFTER) as (keyof typeof STATE_AFTER)[])
    .describe('The observed change.'),
  incarnation: COLUMN.incarnation.default(0),
  source: z.enum(['swim', 'http']).describe('The protocol that observed the change.'),
  observers: z
    .array(IDENTIFIER)
    .max(LIST_MAX)
    .default([])
    .describe('The nodes that observed the change.'),
  skipped: z
    .int()
    .min(1)
    .optional()
    .describe('For `suspect`: the earlier suspicions of the node that the rate limit left out.'),
});
export type MembershipEvent = z.output<typeof EVENT>;

const CHANGE = {
  node_id: COLUMN.node_id,
  // These links let the history of a node be read without a search.
  before: INDEX.describe('The previous entry that changed the node; 0: none.'),
};

const FACTS = {
  node_registered: fact('A node registered with the description in the command.', CHANGE, {
    shownToMachines: true,
  }),
  node_state_changed: fact('A node was found alive, came under suspicion, died or left.', {
    ...CHANGE,
    state: COLUMN.state,
    incarnation: COLUMN.incarnation,
  }),
  node_drained: fact('A node was drained, and gets no new work.', CHANGE),
  node_undrained: fact('A node is no longer drained.', CHANGE),
  node_level_set: fact('The load or health of a node reached another level.', {
    ...CHANGE,
    level: COLUMN.level,
  }),
  node_forgotten: fact('A node that had died or left was deleted to make room.', NODE.shape),
};
type Facts = FactOf<typeof FACTS>;
export type NodeForgotten = FactOf<typeof FACTS, 'node_forgotten'>;
/** Facts about a node that remains in the table. */
export type NodeFacts = Exclude<Facts, NodeForgotten>;

const REFUSALS = {
  tooMany: {
    code: 'backpressure',
    detail: '%s was not registered: there are already %s nodes',
    remedy: 'stop a node that is no longer needed',
  },
} satisfies Record<string, RefusalReason>;

function register(ctx: RuleContext, { node_id }: Registration): Decision {
  const refusal = makeRoom(ctx, node_id);
  if (refusal !== undefined) return refusal;
  const before = ctx.tables.of(NODES).get(node_id)?.entry_index ?? 0;
  ctx.emit<Facts>({ type: 'node_registered', node_id, before });
  return undefined;
}

/**
 * Makes room for a new node in a full table by evicting a node that left or died.
 * @returns a refusal if no node can be evicted
 */
function makeRoom(ctx: RuleContext, node_id: string): Refusal | undefined {
  const nodes = ctx.tables.of(NODES);
  if (nodes.has(node_id) || nodes.size < NODES_MAX) return undefined;
  const [gone] = [...nodes.select('by_state', ['left']), ...nodes.select('by_state', ['dead'])];
  if (gone === undefined)
    return refuseFor(REFUSALS.tooMany, { limit: NODES_MAX, node_id }, node_id, NODES_MAX);
  ctx.emit<Facts>({ type: 'node_forgotten', node_id: gone.node_id });
  return undefined;
}

type OnGone = (ctx: RuleContext, node_id: string) => void;

function observe(ctx: RuleContext, event: MembershipEvent, onGone: OnGone): void {
  const { node_id, incarnation } = event;
  const row = ctx.tables.of(NODES).get(node_id);
  if (row === undefined || !changesState(row, event)) return;
  const state = STATE_AFTER[event.event];
  const before = row.entry_index;
  ctx.emit<Facts>({ type: 'node_state_changed', node_id, state, incarnation, before });
  if (GONE.has(state)) onGone(ctx, node_id);
}

const GONE: ReadonlySet<NodeState> = new Set(['dead', 'left']);

/**
 * Reports whether an event changes the node's state. Events of an earlier incarnation have been refuted and are
 * ignored.
 */
function changesState(row: NodeRow, { event, incarnation }: MembershipEvent): boolean {
  return incarnation >= row.incarnation && STATE_AFTER[event] !== row.state;
}

type Draining = Extract<Facts, { readonly type: 'node_drained' | 'node_undrained' }>;

/** Drains or undrains a node. Repeating the command changes nothing. */
function drain(ctx: RuleContext, node_id: string, type: Draining['type']): Refusal | undefined {
  const row = ctx.tables.of(NODES).get(node_id);
  if (row === undefined) return refuse('not-found', `there is no node ${node_id}`, { node_id });
  if (row.is_drained !== (type === 'node_drained'))
    ctx.emit<Facts>({ type, node_id, before: row.entry_index });
  return undefined;
}

function setLevel(
  ctx: RuleContext,
  { node_id, level }: { readonly node_id: string; readonly level: NodeLevel },
): undefined {
  const row = ctx.tables.of(NODES).get(node_id);
  if (row === undefined || row.level === level) return;
  ctx.emit<Facts>({ type: 'node_level_set', node_id, level, before: row.entry_index });
}

export function nodeChanged(
  tables: ReadonlyTables,
  { node_id }: { readonly node_id: string },
): number {
  return tables.of(NODES).get(node_id)?.changed_index ?? 0;
}

/** Initial column values of a newly registered node. */
const NEW_NODE_DEFAULTS = {
  incarnation: 0,
  is_drained: false,
  level: 'normal',
  died_at: null,
  benched_until: null,
  slowed_until: null,
} as const;

function registeredRow(
  known: NodeRow | undefined,
  registration: Registration,
  { index, at, token }: Moment,
): NodeRow {
  const before = known ?? {
    ...NEW_NODE_DEFAULTS,
    state: 'left',
    state_since: at,
    registered_index: index,
  };
  return {
    ...before,
    ...registration,
    state: 'alive',
    state_since: before.state === 'alive' ? before.state_since : at,
    entry_index: index,
    changed_index: token,
  };
}

/** Changes a node, and makes this entry the newest in its history. */
export function updateNode(
  tables: WritableTables,
  node_id: string,
  moment: Moment,
  columns: Partial<NodeRow>,
): void {
  const row = tables.of(NODES).get(node_id);
  const changed = { entry_index: moment.index, changed_index: moment.token };
  if (row !== undefined) tables.of(NODES).put({ ...row, ...columns, ...changed });
}

const commands = {
  register_node: command({
    summary: 'Register a node, or update its description.',
    traffic: 'control',
    since: NODES_SINCE,
    machines: { nameField: 'node_id', revise: withoutGossip },
    schema: REGISTRATION,
    changed: nodeChanged,
    decide: register,
  }),
  drain_node: command({
    summary: 'Drain a node. It gets no new work, and its workers finish the work they have.',
    role: 'operator',
    traffic: 'control',
    whenFull: 'accept',
    since: NODES_SINCE,
    schema: NODE,
    changed: nodeChanged,
    decide: (ctx, { node_id }) => drain(ctx, node_id, 'node_drained'),
  }),
  undrain_node: command({
    summary: 'Let a drained node take work again.',
    role: 'operator',
    traffic: 'control',
    whenFull: 'accept',
    since: NODES_SINCE,
    schema: NODE,
    changed: nodeChanged,
    decide: (ctx, { node_id }) => drain(ctx, node_id, 'node_undrained'),
  }),
  node_level_changed: command({
    summary: 'Record that the load or health of a node reached another level.',
    origin: 'duty',
    traffic: 'control',
    since: NODES_SINCE,
    schema: NODE.extend({ level: COLUMN.level }),
    decide: setLevel,
  }),
};

const folds: FoldsOf<Facts> = {
  node_registered: (tables, { node_id }, moment) => {
    const known = tables.of(NODES).get(node_id);
    noteFleetChange(tables, node_id, 'alive', moment);
    // The entry's command is the registration.
    tables.of(NODES).put(registeredRow(known, moment.data as Registration, moment));
  },
  node_state_changed: (tables, { node_id, state, incarnation }, moment) => {
    noteFleetChange(tables, node_id, state, moment);
    updateNode(tables, node_id, moment, {
      state,
      incarnation,
      state_since: moment.at,
      ...(state === 'dead' && { died_at: moment.at }),
    });
  },
  node_drained: (tables, { node_id }, moment) =>
    updateNode(tables, node_id, moment, { is_drained: true }),
  node_undrained: (tables, { node_id }, moment) =>
    updateNode(tables, node_id, moment, { is_drained: false }),
  node_level_set: (tables, { node_id, level }, moment) =>
    updateNode(tables, node_id, moment, { level }),
  node_forgotten: (tables, { node_id }) => {
    tables.of(NODES).remove(node_id);
    tables.of(FLEET_CHANGES).remove(node_id);
  },
};

/**
 * Creates the `nodes` projection.
 * @param onGone called when a node dies or leaves, so that other projections can react
 */
export function createNodesProjection(onGone: OnGone): Projection<typeof FACTS> {
  const node_membership_event = command({
    summary: 'Record that nodes joined, are suspected, died or left, as the leader observed.',
    origin: 'duty',
    traffic: 'control',
    since: NODES_SINCE,
    schema: z.object({
      events: z.array(EVENT).min(1).max(EVENTS_MAX).describe('The events, in order.'),
    }),
    decide: (ctx, { events }) => {
      for (const event of events) observe(ctx, event, onGone);
      return undefined;
    },
  });
  return projection({
    name: 'nodes',
    summary: 'The nodes of the fleet, with their resources and states.',
    tables: [NODES, FLEET_CHANGES],
    commands: { ...commands, node_membership_event },
    refusals: REFUSALS,
    facts: FACTS,
    folds,
  });
}
