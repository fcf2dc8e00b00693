/** Lets a long scan of the work table pause, so that the node can serve requests and apply entries meanwhile. */
import type { ReadonlyTables } from '../state-machine/projection.ts';
import type { IndexKey } from '../tables/ordered-index.ts';
import { type Status, WORK, type WorkRow } from '../work-queue/items/work-table.ts';

/** A computation that yields the effort spent since its last pause. Reading one row is an effort of 1. */
export type Sliced<Result = void> = Generator<number, Result>;

const SLICE_ROWS = 200;

/** Yields the rows of a status in slices. The tables may change between slices. */
export function* slicesOf(tables: ReadonlyTables, status: Status): Generator<readonly WorkRow[]> {
  for (let tuples = readSlice(tables, status); tuples.length > 0;) {
    yield tuples.map((tuple) => tables.of(WORK).at(tuple));
    tuples = readSlice(tables, status, tuples.at(-1));
  }
}

function readSlice(tables: ReadonlyTables, status: Status, behind?: IndexKey): readonly IndexKey[] {
  const tuples: IndexKey[] = [];
  for (const tuple of tables.of(WORK).index('by_status').scan([status], behind))
    if (tuples.push(tuple) === SLICE_ROWS) break;
  return tuples;
}

/** Calls `visit` for each row of these statuses. It returns the effort of the row. */
export function* visitRows(
  tables: ReadonlyTables,
  statuses: readonly Status[],
  visit: (row: WorkRow) => number,
): Sliced {
  for (const status of statuses)
    for (const rows of slicesOf(tables, status)) yield* visitSlice(rows, visit);
}

function* visitSlice(rows: readonly WorkRow[], visit: (row: WorkRow) => number): Sliced {
  let effort = 0;
  for (const row of rows) {
    effort += visit(row);
    if (effort < SLICE_ROWS) continue;
    yield effort;
    effort = 0;
  }
  yield effort;
}
