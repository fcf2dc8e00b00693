/** The table of gates that coordinate jobs. Each gate has one lease, which it renews. */
import { z } from 'zod';
import { isGrantExpired } from '../state-machine/grants.ts';
import type { Moment } from '../state-machine/projection.ts';
import { countedColumns } from '../tables/row-bytes.ts';
import { CHANGED_INDEX, COUNT, IDENTIFIER, INDEX, timeWhen } from '../state-machine/fields.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';
import { ADDRESS } from './job-table.ts';

/** The maximum number of gates. At the limit, the gate that has been gone longest is evicted. */
export const GATES_MAX = 1000;

/** The rules version since which the log records the ends of gate sessions and of datacenter leases. */
export const EXPIRY_SINCE = 3;

export const GATES = defineTable({
  name: 'gates',
  key: (row) => row.gate_id,
  columns: {
    gate_id: IDENTIFIER.describe('The id of the gate.'),
    address: ADDRESS.nullable().describe('The address of the gate.'),
    state: z.enum(['alive', 'suspect', 'gone']).describe('The last recorded state of the gate.'),
    session: INDEX.describe(
      'The entry that began the session, which lasts while the gate renews its lease in time.',
    ),
    lease_ms: COUNT.describe('The length of the lease in milliseconds.'),
    deadline_at: timeWhen('the lease ends'),
    changed_index: CHANGED_INDEX,
  },
  since: 2,
  indexes: {
    by_id: [],
    by_state: ['state', 'changed_index'],
    by_deadline: { tuple: (row) => (row.state === 'gone' ? undefined : [row.deadline_at]) },
  },
  heavy: countedColumns('gate_id', 'address'),
});
export type GateRow = RowOf<typeof GATES>;
export type GateState = GateRow['state'];
export const GATE_COLUMN = GATES.schema.shape;

/** Reports whether the gate is not gone and its lease has not expired. */
export function isLive(row: GateRow, moment: Moment): boolean {
  return row.state !== 'gone' && !isGrantExpired(row, moment);
}
