/** The machines that keep their freed resources for an item. `reservations.ts` has the rules. */
import { z } from 'zod';
import { IDENTIFIER } from '../../state-machine/fields.ts';
import type { ReadonlyTables, WritableTables } from '../../state-machine/projection.ts';
import { defineTable, type RowOf } from '../../tables/define-table.ts';

/** Has at most one row per pending item. */
export const RESERVATIONS = defineTable({
  name: 'work_reservations',
  since: 3,
  columns: {
    work_id: IDENTIFIER,
    queue: IDENTIFIER,
    node_id: IDENTIFIER,
    // The share of the machine that must still become free, in thousandths, for the resource that lacks most.
    missing_milli: z.int(),
    // The log time at which this machine began to wait.
    reserved_at: z.int(),
    // How often the reservation moved because a machine took too long, and the last such machine.
    timeouts: z.int(),
    timed_out_node: IDENTIFIER.nullable(),
  },
  key: (row) => row.work_id,
  indexes: { by_node: ['node_id'] },
});

export type Reservation = RowOf<typeof RESERVATIONS>;

export type ReservationFacts =
  | ({ readonly type: 'work_reserved' } & Reservation)
  /** The machine now waits for a more urgent item. A reservation also ends, without a fact, when its item stops pending. */
  | { readonly type: 'work_unreserved'; readonly work_id: string; readonly node_id: string };

export function reservationsOf(tables: ReadonlyTables, node_id: string): readonly Reservation[] {
  return [...tables.of(RESERVATIONS).select('by_node', [node_id])];
}

export function removeReservation(tables: WritableTables, work_id: string): void {
  const reservations = tables.of(RESERVATIONS);
  if (reservations.has(work_id)) reservations.remove(work_id);
}
