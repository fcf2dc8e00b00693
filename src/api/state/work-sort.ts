/**
 * Sorts items by a column that has no index. Each page scans the matching items once, in slices between which the node
 * goes on serving, and keeps at most two pages of keys in memory.
 *
 * ```
 *  cursor   [time of the first page, arrival, value]      without the value for an item that has none
 * ```
 *
 * All pages measure durations up to the time of the first, so that running items do not move between pages.
 */
import { chunksOf } from '../../base/chunks.ts';
import { yieldTurn } from '../../base/real-clock.ts';
import { compareValues, durationAt, type SortValue } from '../../base/sort-values.ts';
import { STATUSES } from '../../base/work-statuses.ts';
import type { IndexKey } from '../../projections/tables/ordered-index.ts';
import { type Page, pageOfRows, type PageRequest } from '../../projections/tables/page.ts';
import type { ReadonlyTable } from '../../projections/tables/table.ts';
import type { AlertItem } from '../../projections/why/item-groups.ts';
import { arrivalOf } from '../../projections/work-queue/items/pending-items.ts';
import { selectionOf, type WorkSearch } from '../../projections/work-queue/items/work-search.ts';
import type { WorkRow } from '../../projections/work-queue/items/work-table.ts';

const SLICE_ROWS = 500;

const COLUMNS = {
  work_id: (row) => row.work_id,
  status: (row) => STATUSES.indexOf(row.status),
  queue: (row) => row.queue,
  work_type: (row) => row.work_type,
  priority: (row) => row.priority,
  claimed_by: (row) => row.claimed_by,
  duration: durationAt,
  added: arrivalOf,
} satisfies Record<string, (row: WorkRow, now: number) => SortValue>;

type ColumnName = keyof typeof COLUMNS;
export type WorkSort = ColumnName | `-${ColumnName}`;
export const WORK_SORTS = Object.keys(COLUMNS).flatMap((name) => [name, `-${name}`]) as [
  WorkSort,
  ...WorkSort[],
];

interface Position {
  readonly value: SortValue;
  readonly arrival: number;
}

type Ranked = Position & Pick<WorkRow, 'work_id'>;

/** Yields the matching items in slices. The scan is by queue and arrival, so a change of status repeats no item. */
export function* matchingSlices(
  work: ReadonlyTable<WorkRow>,
  search: WorkSearch,
): Generator<readonly WorkRow[]> {
  const selection = selectionOf(work, { ...search, order: 'queue' });
  let after: IndexKey | undefined;
  do {
    const { rows, next } = pageOfRows(work, selection, { after, limit: SLICE_ROWS });
    yield rows;
    after = next;
  } while (after !== undefined);
}

/** Yields those of the items that still exist, in slices. */
export function* listedSlices(
  work: ReadonlyTable<WorkRow>,
  items: readonly AlertItem[],
): Generator<readonly WorkRow[]> {
  for (const slice of chunksOf(items, SLICE_ROWS))
    yield slice.flatMap(({ work_id }) => work.get(work_id) ?? []);
}

interface SortRequest extends PageRequest {
  readonly sort: WorkSort;
  readonly now: number;
  /** Ends the scan, because nobody waits for its result. */
  readonly signal: AbortSignal;
}

/** Finds the ids of one page. Returns a function that cuts the page to a length of at most `limit`. */
export async function sortWork(
  slices: Iterable<readonly WorkRow[]>,
  request: SortRequest,
): Promise<(length: number) => Page<string>> {
  const page = new SortedPage(request);
  for (const rows of slices) {
    if (request.signal.aborted) break;
    rows.forEach((row) => page.offer(row));
    await yieldTurn();
  }
  return (length) => page.cut(length);
}

function positionIn([, arrival, value]: IndexKey): Position {
  return { value: value ?? null, arrival: Number(arrival) };
}

class SortedPage {
  readonly #valueOf: (row: WorkRow, now: number) => SortValue;
  readonly #isDescending: boolean;
  readonly #now: number;
  readonly #after: Position | undefined;
  /** One more than the limit, which shows whether a next page exists. */
  readonly #wanted: number;
  #best: Ranked[] = [];
  /** The last of the best, once there are enough. No item behind it can be on the page. */
  #worst: Position | undefined;

  constructor({ sort, now, after, limit }: SortRequest) {
    this.#valueOf = COLUMNS[sort.replace('-', '') as ColumnName];
    this.#isDescending = sort.startsWith('-');
    this.#now = after === undefined ? now : Number(after[0]);
    this.#after = after && positionIn(after);
    this.#wanted = limit + 1;
  }

  offer(row: WorkRow): void {
    const value = this.#valueOf(row, this.#now);
    const item = { work_id: row.work_id, arrival: arrivalOf(row), value };
    if (!this.#isInOrder(item, this.#worst) || !this.#isInOrder(this.#after, item)) return;
    if (this.#best.push(item) === 2 * this.#wanted) this.#trim();
  }

  cut(length: number): Page<string> {
    this.#trim();
    const rows = this.#best.slice(0, length).map(({ work_id }) => work_id);
    if (this.#best.length <= length) return { rows, next: undefined };
    const { value, arrival } = this.#best[length - 1] as Ranked;
    return { rows, next: [this.#now, arrival, value ?? []].flat() };
  }

  #trim(): void {
    this.#best = this.#best.sort((one, other) => this.#compare(one, other)).slice(0, this.#wanted);
    this.#worst = this.#best[this.#wanted - 1];
  }

  #isInOrder(one: Position | undefined, other: Position | undefined): boolean {
    return one === undefined || other === undefined || this.#compare(one, other) < 0;
  }

  #compare(one: Position, other: Position): number {
    return compareValues(one.value, other.value, this.#isDescending) || one.arrival - other.arrival;
  }
}
