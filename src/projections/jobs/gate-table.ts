/** The table of gates that coordinate jobs. Each gate has one lease, which it renews. */
import { type Grant, isGrantExpired } from '../state-machine/grants.ts';
import type { Moment } from '../state-machine/projection.ts';
import type { TableDefinition } from '../tables/table.ts';
import { countedColumns } from '../tables/row-bytes.ts';

/** The maximum number of gates. At the limit, the gate that has been gone longest is evicted. */
export const GATES_MAX = 1000;

export const GATE_STATES = ['alive', 'suspect', 'gone'] as const;
export type GateState = (typeof GATE_STATES)[number];

export interface GateRow extends Grant {
  readonly gate_id: string;
  readonly address: string | null;
  readonly state: GateState;
  /** The index of the entry that started the current session. A session lasts while the lease is renewed in time. */
  readonly session: number;
  readonly changed_index: number;
}

export const GATES: TableDefinition<GateRow> = {
  name: 'gates',
  key: (row) => row.gate_id,
  columns: ['gate_id', 'address', 'state', 'session', 'lease_ms', 'deadline_at', 'changed_index'],
  since: 2,
  indexes: {
    by_id: [],
    by_state: ['state', 'changed_index'],
    by_deadline: { tuple: (row) => (row.state === 'gone' ? undefined : [row.deadline_at]) },
  },
  heavy: countedColumns('gate_id', 'address'),
};

/** Reports whether the gate is not gone and its lease has not expired. */
export function isLive(row: GateRow, moment: Moment): boolean {
  return row.state !== 'gone' && !isGrantExpired(row, moment);
}
