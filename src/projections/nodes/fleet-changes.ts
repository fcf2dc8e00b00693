/** The last join, death or departure of each node, since rules version 3. Other groups copy these rows into their logs. */
import { z } from 'zod';
import { NODE_ID, TOKEN } from '../state-machine/fields.ts';
import {
  DUTIES_MAX,
  type Moment,
  type ReadonlyTables,
  type WritableTables,
} from '../state-machine/projection.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';
import { NODES, type NodeState } from './node-table.ts';

const FLEET_CHANGES_SINCE = 3;

export const FLEET_CHANGES = defineTable({
  name: 'fleet_changes',
  key: (row) => row.node_id,
  columns: {
    node_id: NODE_ID,
    event: z
      .enum(['join', 'dead', 'left'])
      .describe('`join`: the node registered for the first time, or returned.'),
    at: z.int().min(0).describe('When `main` recorded it, in milliseconds since 1970.'),
    token: TOKEN.describe('The token of the entry of `main` that recorded it.'),
  },
  since: FLEET_CHANGES_SINCE,
  // The descending order lets a reader stop at the first change that it already has.
  indexes: { newest_first: [(row) => -row.token] },
});
export type FleetChange = RowOf<typeof FLEET_CHANGES>;

/** A suspicion and its refutation do not change the fleet. */
const EVENT_OF = { alive: 'join', suspect: 'join', dead: 'dead', left: 'left' } as const;

/** Notes a change of the fleet. Call it before the row of the node gets the new state. */
export function noteFleetChange(
  tables: WritableTables,
  node_id: string,
  state: NodeState,
  { at, token, rules }: Moment,
): void {
  const before = tables.of(NODES).get(node_id);
  const event = EVENT_OF[state];
  const isNew = before === undefined || EVENT_OF[before.state] !== event;
  if (rules >= FLEET_CHANGES_SINCE && isNew)
    tables.of(FLEET_CHANGES).put({ node_id, event, at, token });
}

/** Returns about `DUTIES_MAX` changes after `token`, oldest first. The changes of one entry are never split. */
export function fleetChangesAfter(tables: ReadonlyTables, token: number): readonly FleetChange[] {
  const changes: FleetChange[] = [];
  for (const row of tables.of(FLEET_CHANGES).select('newest_first', [])) {
    if (row.token <= token) break;
    changes.push(row);
  }
  changes.sort((one, other) => one.token - other.token);
  const last = changes[DUTIES_MAX - 1];
  return last === undefined ? changes : changes.filter((row) => row.token <= last.token);
}
