/** The machines that keep their freed resources for an item. `reservations.ts` has the rules. */
import { z } from 'zod';
import { fact, type FactOf } from '../../state-machine/facts.ts';
import { COUNT, IDENTIFIER, timeWhen } from '../../state-machine/fields.ts';
import type { ReadonlyTables, WritableTables } from '../../state-machine/projection.ts';
import { defineTable, type RowOf } from '../../tables/define-table.ts';
import { WORK_ID, QUEUE_NAME } from '../items/work-item.ts';

export const RESERVATIONS_SINCE = 3;

/** Has at most one row per pending item. A row is removed without a fact when its item stops pending. */
export const RESERVATIONS = defineTable({
  name: 'work_reservations',
  since: RESERVATIONS_SINCE,
  columns: {
    work_id: WORK_ID,
    queue: QUEUE_NAME,
    node_id: IDENTIFIER.describe('The machine that keeps its freed resources for the item.'),
    missing_milli: z
      .int()
      .describe(
        'The thousandths of the machine that must still become free, of the resource that lacks most.',
      ),
    reserved_at: timeWhen('this machine began to wait'),
    timeouts: COUNT.describe('How often the reservation moved because a machine took too long.'),
    timed_out_node: IDENTIFIER.nullable().describe('The last machine that took too long.'),
  },
  key: (row) => row.work_id,
  indexes: { by_node: ['node_id'] },
});

export type Reservation = RowOf<typeof RESERVATIONS>;

export const RESERVATION_FACTS = {
  work_reserved: fact(
    'A machine keeps its freed resources for an item.',
    RESERVATIONS.schema.shape,
  ),
  work_unreserved: fact('A machine gave up its reservation for that of a more urgent item.', {
    work_id: WORK_ID,
    node_id: IDENTIFIER.describe('The machine that had the reservation.'),
  }),
};
export type ReservationFacts = FactOf<typeof RESERVATION_FACTS>;

export function reservationsOf(tables: ReadonlyTables, node_id: string): readonly Reservation[] {
  return [...tables.of(RESERVATIONS).select('by_node', [node_id])];
}

export function removeReservation(tables: WritableTables, work_id: string): void {
  const reservations = tables.of(RESERVATIONS);
  if (reservations.has(work_id)) reservations.remove(work_id);
}
