/** The table of the fleet's nodes. It holds the state agreed in the log, not the local view of any one node. */
import { z } from 'zod';
import type { Moment, ReadonlyTables } from '../state-machine/projection.ts';
import { countedColumns } from '../tables/row-bytes.ts';
import {
  CHANGED_INDEX,
  COUNT,
  IDENTIFIER,
  INDEX,
  NODE_ID,
  TIME,
  timeWhen,
} from '../state-machine/fields.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';
import { GPU_MODEL } from '../placement/gpu-power.ts';

/**
 * Maximum number of rows. At the limit, a new node evicts a node that left or, failing that, a dead node, least
 * recently changed first.
 */
export const NODES_MAX = 10_000;

export const NODE_STATES = ['alive', 'suspect', 'dead', 'left'] as const;
export type NodeState = (typeof NODE_STATES)[number];

/** Load and health levels. Only a node at level `normal` receives new jobs. The others get items last. */
export const NODE_LEVELS = ['normal', 'degraded', 'overloaded'] as const;
export type NodeLevel = (typeof NODE_LEVELS)[number];

/** The rules version that introduced the table. */
export const NODES_SINCE = 2;
/** The rules version from which dead, departed, benched and slowed nodes are granted no items. */
const BARS_SINCE = 3;

export const LIST_MAX = 16;
const TEXT = z.string().min(1).max(255);
const WORKER = z.object({
  queues: z.array(z.string()).describe('The queues that it claims from.'),
  work_types: z.array(z.string()).nullable().describe('Its types of work; null: any.'),
  capabilities: z.array(z.string()).describe('Labels that items of work can require.'),
});

export const NODES = defineTable({
  name: 'nodes',
  key: (row) => row.node_id,
  columns: {
    node_id: NODE_ID,
    roles: z
      .array(IDENTIFIER)
      .max(LIST_MAX)
      .describe('The roles of the node. Its operator chooses the names.')
      .readonly(),
    gpu_model: GPU_MODEL.nullable().describe('The model of its GPUs; null: it has none.'),
    gpu_count: COUNT.describe('The number of its GPUs.'),
    cpu_milli: COUNT.describe('Its CPUs, in thousandths.'),
    memory_mib: COUNT.describe('Its memory in MiB.'),
    datacenter: IDENTIFIER.nullable().describe('The location.'),
    addresses: z.array(TEXT).max(LIST_MAX).describe('Its addresses, best first.').readonly(),
    version: TEXT.nullable().describe('Its version of Quorate.'),
    worker: WORKER.readonly()
      .nullable()
      .describe('The work that it claims; null: it runs no worker.'),
    reports: z.boolean().describe('It sends heartbeats. If they stop, the node counts as dead.'),
    state: z
      .enum(NODE_STATES)
      .describe('The state in the log. `suspect`: it did not answer and may be dead.'),
    incarnation: COUNT.describe('Rises when the node refutes a false report about it.'),
    is_drained: z.boolean().describe('It gets no new work.'),
    level: z
      .enum(NODE_LEVELS)
      .describe('Its load and health. Unless `normal`, it gets items last, and no jobs.'),
    registered_index: INDEX.describe('The entry that first registered it.'),
    state_since: timeWhen('its state last changed'),
    died_at: TIME.nullable().describe('When it was last found dead; null: never.'),
    entry_index: INDEX.describe('The entry that changed it last.'),
    changed_index: CHANGED_INDEX,
    benched_until: TIME.nullable().describe(
      'It failed items that others completed, and gets no work until then; null: it is not benched.',
    ),
    slowed_until: TIME.nullable().describe(
      'It fails item after item, and gets the next one no sooner; null: it does not have to wait.',
    ),
  },
  since: NODES_SINCE,
  later: {
    benched_until: { since: BARS_SINCE, before: null },
    slowed_until: { since: BARS_SINCE, before: null },
  },
  indexes: {
    by_name: [],
    by_state: ['state', 'changed_index'],
    by_return: {
      tuple: (row) => {
        const until = row.benched_until ?? row.slowed_until;
        return until === null ? undefined : [until];
      },
    },
  },
  counters: {
    state: (row) => row.state,
    level: (row) => (row.state === 'alive' ? row.level : undefined),
    service: (row): string | undefined => serviceOf(row),
  },
  heavy: countedColumns(
    'node_id',
    'roles',
    'gpu_model',
    'datacenter',
    'addresses',
    'version',
    'worker',
  ),
});
export type NodeRow = RowOf<typeof NODES>;

/** The role under which a machine registers if it gets no gossip key. Its heartbeats decide in every mode. */
export const NO_GOSSIP_ROLE = 'no-gossip';

/** The roles of nodes that only keep the log. */
const LOG_ONLY_ROLES: ReadonlySet<string> = new Set(['voter', 'learner']);

export function isLogOnly({ roles }: NodeRow): boolean {
  return roles.length > 0 && roles.every((role) => LOG_ONLY_ROLES.has(role));
}

/** Reports whether a node is one of those that do the fleet's work. A benched node still counts. */
export function isInService(row: NodeRow): boolean {
  return !isGone(row) && !row.is_drained && (row.worker !== null || !isLogOnly(row));
}

function serviceOf(row: NodeRow): 'serving' | 'benched' | undefined {
  if (!isInService(row)) return undefined;
  return row.benched_until === null ? 'serving' : 'benched';
}

function isGone(row: NodeRow): row is NodeRow & { readonly state: 'dead' | 'left' } {
  return row.state === 'dead' || row.state === 'left';
}

/** The reasons why a node is granted no items. */
export const BARS = ['drained', 'dead', 'left', 'benched', 'slowed'] as const;
export type Bar = (typeof BARS)[number];

/** Returns why a node is granted no items, or undefined if it may claim. An unregistered node may always claim. */
export function barOf(row: NodeRow | undefined, { rules }: Pick<Moment, 'rules'>): Bar | undefined {
  if (row === undefined) return undefined;
  if (row.is_drained) return 'drained';
  return rules < BARS_SINCE ? undefined : unfitnessOf(row);
}

function unfitnessOf(row: NodeRow): Bar | undefined {
  if (isGone(row)) return row.state;
  if (row.benched_until !== null) return 'benched';
  return row.slowed_until === null ? undefined : 'slowed';
}

export function isBarred(
  tables: ReadonlyTables,
  node_id: string,
  inForce: Pick<Moment, 'rules'>,
): boolean {
  return barOf(tables.of(NODES).get(node_id), inForce) !== undefined;
}

/** Reports whether a node is drained. An unregistered node is never drained. */
export function isDrained(tables: ReadonlyTables, node_id: string): boolean {
  return tables.of(NODES).get(node_id)?.is_drained === true;
}

/** The reason why a node cannot accept new jobs. */
export type UnavailableReason =
  'suspect' | 'dead' | 'left' | 'drained' | 'benched' | 'degraded' | 'overloaded';

export function unavailableReasonOf(row: NodeRow): UnavailableReason | undefined {
  if (row.state !== 'alive') return row.state;
  return row.is_drained ? 'drained' : ailmentOf(row);
}

function ailmentOf({ benched_until, level }: NodeRow): UnavailableReason | undefined {
  if (benched_until !== null) return 'benched';
  return level === 'normal' ? undefined : level;
}
