/** The nodes of the fleet as all of them know them: what the log says, not what one node believes. */
import type { ReadonlyTables } from '../machine/projection.ts';
import type { TableDefinition } from '../tables/table.ts';
import type { ClaimFilter } from '../placement/claim-filter.ts';
import { counted } from '../tables/row-bytes.ts';

/** Nodes that are remembered; beyond, the one that has been gone for longest makes room. */
export const NODES_MAX = 10_000;

export const NODE_STATES = ['alive', 'suspect', 'dead', 'left'] as const;
export type NodeState = (typeof NODE_STATES)[number];

/** Only a node at the first level gets more work. */
export const NODE_LEVELS = ['normal', 'degraded', 'overloaded'] as const;
export type NodeLevel = (typeof NODE_LEVELS)[number];

export type NodeWorker = Pick<ClaimFilter, 'queues' | 'work_types' | 'capabilities'>;

export interface NodeRow {
  readonly node_id: string;
  readonly roles: readonly string[];
  /** Null: it has no GPU. */
  readonly gpu_model: string | null;
  readonly gpu_count: number;
  readonly cpu_milli: number;
  readonly memory_mib: number;
  readonly datacenter: string | null;
  readonly addresses: readonly string[];
  /** Its version of Quorate. */
  readonly version: string | null;
  /** The work that it claims, as it filters it; null: it runs no worker. */
  readonly worker: NodeWorker | null;
  /** It sends heartbeats, so its silence means that it is dead. */
  readonly reports: boolean;
  readonly state: NodeState;
  /** Rises when the node refutes what was said of it: what is older does not count. */
  readonly incarnation: number;
  /** An operator empties it: it gets nothing new. */
  readonly is_drained: boolean;
  readonly level: NodeLevel;
  readonly registered_index: number;
  /** When its state was last another one. */
  readonly state_since: number;
  /** When it was last found dead; null: never. Whoever comes and goes is given more time (`membership/judging.ts`). */
  readonly died_at: number | null;
  /** The entry that changed it last: where its history begins to be read. */
  readonly entry_index: number;
  /** The revision of that change. */
  readonly changed_index: number;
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
  ],
  since: 2,
  indexes: { by_name: [], by_state: ['state', 'changed_index'] },
  counters: {
    state: (row) => row.state,
    level: (row) => (row.state === 'alive' ? row.level : undefined),
  },
  heavy: counted('node_id', 'roles', 'gpu_model', 'datacenter', 'addresses', 'version', 'worker'),
};

/** Whether an operator empties the node. One that never registered cannot be emptied. */
export function isDrained(tables: ReadonlyTables, node_id: string): boolean {
  return tables.of(NODES).get(node_id)?.is_drained === true;
}

/** Why a node gets no new jobs. */
export type Obstacle = 'suspect' | 'dead' | 'left' | 'drained' | 'degraded' | 'overloaded';

export function obstacleOf({ state, is_drained, level }: NodeRow): Obstacle | undefined {
  if (state !== 'alive') return state;
  if (is_drained) return 'drained';
  return level === 'normal' ? undefined : level;
}
