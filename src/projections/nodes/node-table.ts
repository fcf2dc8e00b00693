/** The table of the fleet's nodes. It holds the state agreed in the log, not the local view of any one node. */
import type { Moment, ReadonlyTables } from '../state-machine/projection.ts';
import type { TableDefinition } from '../tables/table.ts';
import type { ClaimFilter } from '../placement/claim-filter.ts';
import { countedColumns } from '../tables/row-bytes.ts';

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

export type NodeWorker = Pick<ClaimFilter, 'queues' | 'work_types' | 'capabilities'>;

export interface NodeRow {
  readonly node_id: string;
  readonly roles: readonly string[];
  /** GPU model, or null if the node has no GPU. */
  readonly gpu_model: string | null;
  readonly gpu_count: number;
  readonly cpu_milli: number;
  readonly memory_mib: number;
  readonly datacenter: string | null;
  readonly addresses: readonly string[];
  /** The Quorate version that the node runs. */
  readonly version: string | null;
  /** The claim filter of the node's worker, or null if the node runs no worker. */
  readonly worker: NodeWorker | null;
  /** True if the node sends heartbeats. Such a node is declared dead when its heartbeats stop. */
  readonly reports: boolean;
  readonly state: NodeState;
  /** Increases when the node refutes a report about itself. Events with a lower incarnation are ignored. */
  readonly incarnation: number;
  /** True if an operator has drained the node, so that it receives no new work. */
  readonly is_drained: boolean;
  readonly level: NodeLevel;
  readonly registered_index: number;
  /** Time of the last state change. */
  readonly state_since: number;
  /**
   * Time at which the node was last declared dead, or null if never. A flapping node gets a longer timeout
   * (`protocols/fleet/heartbeats.ts`).
   */
  readonly died_at: number | null;
  /** Index of the entry that last changed the node. The node's history is read backwards from this entry. */
  readonly entry_index: number;
  /** Revision of the last change. */
  readonly changed_index: number;
  /** The end of the node's time on the bench (`work-queue/bench.ts`), or null if it is not benched. */
  readonly benched_until: number | null;
  /** The end of the node's pause after a failure, or null if it has none. A benched node has none. */
  readonly slowed_until: number | null;
}

export const NODES: TableDefinition<NodeRow> = {
  name: 'nodes',
  key: (row) => row.node_id,
  columns: [
    'node_id',
    'roles',
    'gpu_model',
    'gpu_count',
    'cpu_milli',
    'memory_mib',
    'datacenter',
    'addresses',
    'version',
    'worker',
    'reports',
    'state',
    'incarnation',
    'is_drained',
    'level',
    'registered_index',
    'state_since',
    'died_at',
    'entry_index',
    'changed_index',
    'benched_until',
    'slowed_until',
  ],
  since: 2,
  later: { benched_until: { since: 3, before: null }, slowed_until: { since: 3, before: null } },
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
    service: serviceOf,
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
};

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
  return rules < 3 ? undefined : unfitnessOf(row);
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
