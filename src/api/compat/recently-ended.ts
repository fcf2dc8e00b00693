/**
 * Lists the most recently ended work items, newest first.
 *
 * The index is ordered by end time and can only be scanned forwards. The scan therefore starts 1 s in the past, then 4
 * s, then 16 s and so on, until the range holds enough items.
 */
import type { IndexKey } from '../../projections/tables/ordered-index.ts';
import type { ReadonlyTable } from '../../projections/tables/table.ts';
import type { Status, WorkRow } from '../../projections/work-queue/items/work-table.ts';

/** The maximum number of items to examine. Older items are not returned. */
const SCANNED_MAX = 10_000;
const FIRST_LOOK_MS = 1000;
const WIDER = 4;

interface Wanted {
  readonly limit: number;
  readonly wanted: (status: Status) => boolean;
  /** The current time in milliseconds since the epoch. */
  readonly at: number;
}

/** Yields the rows lazily, because a thousand rows can take a gigabyte. */
export function* listRecentlyEnded(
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
    tuples = tuplesAfter(work, Math.max(0, at - span));
  return tuples.slice(-SCANNED_MAX).reverse();
}

function tuplesAfter(work: ReadonlyTable<WorkRow>, from: number): readonly IndexKey[] {
  const index = work.index('by_end');
  const tuples: IndexKey[] = [];
  for (let tuple = index.next([from], []); tuple !== undefined; tuple = index.next(tuple, []))
    tuples.push(tuple);
  return tuples;
}
