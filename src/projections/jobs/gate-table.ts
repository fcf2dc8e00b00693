/** The gates that coordinate jobs, each with the lease it keeps alive. */
import { type Grant, isVoid } from '../machine/grants.ts';
import type { Moment } from '../machine/projection.ts';
import type { TableDefinition } from '../tables/table.ts';
import { counted } from '../tables/row-bytes.ts';

/** Gates that are remembered; beyond, the one that has been gone for longest makes room. */
export const GATES_MAX = 1000;

export const GATE_STATES = ['alive', 'suspect', 'gone'] as const;
export type GateState = (typeof GATE_STATES)[number];

export interface GateRow extends Grant {
  readonly gate_id: string;
  readonly address: string | null;
  readonly state: GateState;
  /** The entry since which it has renewed its lease in time. */
  readonly session: number;
  readonly changed_index: number;
}

export const GATES: TableDefinition<GateRow> = {
  name: 'gates',
  key: (row) => row.gate_id,
  columns: ['gate_id', 'address', 'state', 'session', 'lease_ms', 'deadline_at', 'changed_index'],
  since: 2,
  indexes: { by_id: [], by_state: ['state', 'changed_index'] },
  heavy: counted('gate_id', 'address'),
};

/** Whether the gate still renews its lease. */
export function isLive(row: GateRow, moment: Moment): boolean {
  return row.state !== 'gone' && !isVoid(row, moment);
}
