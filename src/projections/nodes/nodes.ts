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
import { GPU_MODEL } from '../placement/gpu-power.ts';
import { IDENTIFIER } from '../state-machine/fields.ts';
import { refuse, type Refusal } from '../state-machine/outcome.ts';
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
  NO_GOSSIP_ROLE,
  NODE_LEVELS,
  type NodeLevel,
  type NodeRow,
  NODES,
  NODES_MAX,
  type NodeState,
} from './node-table.ts';

const SINCE = 2;
/** Maximum number of membership events in one entry. */
const EVENTS_MAX = 1000;
const LIST_MAX = 16;
const AMOUNT = z.int().min(0).max(1_000_000_000);
const TEXT = z.string().min(1).max(255);
const NODE = z.object({ node_id: IDENTIFIER });

export const REGISTRATION = NODE.extend({
  roles: z.array(IDENTIFIER).max(LIST_MAX).default([]),
  gpu_model: GPU_MODEL.nullable().default(null),
  gpu_count: z.int().min(0).max(1024).default(0),
  cpu_milli: AMOUNT.default(0),
  memory_mib: AMOUNT.default(0),
  datacenter: IDENTIFIER.nullable().default(null),
  addresses: z.array(TEXT).max(LIST_MAX).default([]),
  version: TEXT.nullable().default(null),
  worker: CLAIM_FILTER.pick({ queues: true, work_types: true, capabilities: true })
    .nullable()
    .default(null)
    .describe('The work that the node claims; null: it runs no worker.'),
  reports: z
    .boolean()
    .default(false)
    .describe('The node sends heartbeats. If they stop, it counts as dead.'),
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
  event: z.enum(Object.keys(STATE_AFTER) as (keyof typeof STATE_AFTER)[]),
  incarnation: z
    .int()
    .min(0)
    .default(0)
    .describe('Rises when the node refutes a false report about it.'),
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

interface NodeFactFields {
  readonly node_id: string;
  /**
   * Index of the previous entry that changed the node, or 0 if there is none. These links let the node's history be
   * read without a search.
   */
  readonly before: number;
}

/** Facts about a node that remains in the table. */
export type NodeFacts =
  /** The node's description is in the command and is not repeated in the fact. */
  | ({ readonly type: 'node_registered' } & NodeFactFields)
  | ({
      readonly type: 'node_state_changed';
      readonly state: NodeState;
      readonly incarnation: number;
    } & NodeFactFields)
  | ({ readonly type: 'node_drained' } & NodeFactFields)
  | ({ readonly type: 'node_undrained' } & NodeFactFields)
  | ({ readonly type: 'node_level_set'; readonly level: NodeLevel } & NodeFactFields);

export interface NodeForgotten {
  readonly type: 'node_forgotten';
  readonly node_id: string;
}

type Facts = NodeFacts | NodeForgotten;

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
    return refuse(
      'backpressure',
      `${node_id} was not registered: there are already ${NODES_MAX} nodes`,
      {
        limit: NODES_MAX,
        node_id,
      },
    );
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
    since: SINCE,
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
    since: SINCE,
    schema: NODE,
    changed: nodeChanged,
    decide: (ctx, { node_id }) => drain(ctx, node_id, 'node_drained'),
  }),
  undrain_node: command({
    summary: 'Let a drained node take work again.',
    role: 'operator',
    traffic: 'control',
    whenFull: 'accept',
    since: SINCE,
    schema: NODE,
    changed: nodeChanged,
    decide: (ctx, { node_id }) => drain(ctx, node_id, 'node_undrained'),
  }),
  node_level_changed: command({
    summary: 'Record that the load or health of a node reached another level.',
    origin: 'duty',
    traffic: 'control',
    since: SINCE,
    schema: NODE.extend({ level: z.enum(NODE_LEVELS) }),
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
export function createNodesProjection(onGone: OnGone): Projection {
  const node_membership_event = command({
    summary: 'Record that nodes joined, are suspected, died or left, as the leader observed.',
    origin: 'duty',
    traffic: 'control',
    since: SINCE,
    schema: z.object({ events: z.array(EVENT).min(1).max(EVENTS_MAX) }),
    decide: (ctx, { events }) => {
      for (const event of events) observe(ctx, event, onGone);
      return undefined;
    },
  });
  return projection<Facts>({
    name: 'nodes',
    summary: 'The nodes of the fleet, with their resources and states.',
    tables: [NODES, FLEET_CHANGES],
    commands: { ...commands, node_membership_event },
    folds,
  });
}
