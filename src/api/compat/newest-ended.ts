/**
 * The items of work that were over last, the newest first.
 *
 * Their index rises with time and is walked upwards only. So it is entered a second before now, then four
 * seconds, then sixteen, until enough items lie behind the entrance.
 */
import type { IndexKey } from '../../projections/tables/ordered-index.ts';
import type { ReadonlyTable } from '../../projections/tables/table.ts';
import type { Status, WorkRow } from '../../projections/work-queue/work-table.ts';

/** Items that are looked at for a status; older ones are not found. */
const SCANNED_MAX = 10_000;
const FIRST_LOOK_MS = 1000;
const WIDER = 4;

interface Wanted {
  readonly limit: number;
  readonly wanted: (status: Status) => boolean;
  /** Now, in ms since the epoch. */
  readonly at: number;
}

/** One by one: a thousand rows may be a gigabyte. */
export function* newestEnded(
  work: ReadonlyTable<WorkRow>,
  { limit, wanted, at }: Wanted,
): Generator<WorkRow> {
  let found = 0;
  for (const tuple of newestTuples(work, at)) {
    if (found === limit) return;
    const row = work.at(tuple);
    if (!wanted(row.status)) continue;
    found += 1;
    yield row;
  }
}

function newestTuples(work: ReadonlyTable<WorkRow>, at: number): readonly IndexKey[] {
  const { size } = work.index('by_end');
  const enough = Math.min(size, SCANNED_MAX);
  let tuples: readonly IndexKey[] = [];
  for (let span = FIRST_LOOK_MS; tuples.length < enough; span *= WIDER)
    tuples = tuplesBehind(work, Math.max(0, at - span));
  return tuples.slice(-SCANNED_MAX).reverse();
}

function tuplesBehind(work: ReadonlyTable<WorkRow>, from: number): readonly IndexKey[] {
  const index = work.index('by_end');
  const tuples: IndexKey[] = [];
  for (let tuple = index.next([from], []); tuple !== undefined; tuple = index.next(tuple, []))
    tuples.push(tuple);
  return tuples;
}
