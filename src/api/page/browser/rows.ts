/** Reads, searches and sorts the rows of the API's lists. */
import { withQuery } from './api.ts';
import type { Getter } from './hooks.ts';
import type { List } from './responses.ts';

/** The API's maximum page size. */
const LIMIT_MAX = 1000;

/** Reads `count` rows from a cursor on, or all if there are fewer. A page of the API may be short or empty. */
export async function readRows<Row>(
  get: Getter,
  path: string,
  count: number,
  from?: string,
): Promise<List<Row>> {
  const items: Row[] = [];
  let cursor: string | null | undefined = from;
  do {
    const limit = Math.min(LIMIT_MAX, count - items.length);
    const page: List<Row> = await get(withQuery(path, { limit, cursor }));
    items.push(...page.items);
    cursor = page.cursor;
  } while (cursor !== null && items.length < count);
  return { items, cursor };
}

/** Keeps the rows that have the text in one of their text fields, in any case. */
export function searchRows<Row>(rows: readonly Row[], text: string): readonly Row[] {
  const wanted = text.toLowerCase();
  const matches = (value: unknown): boolean =>
    typeof value === 'string' && value.toLowerCase().includes(wanted);
  return rows.filter((row) =>
    Object.values(row as object)
      .flat()
      .some(matches),
  );
}

type SortKey = string | number | null;

/** Compares digits by their value, so that gpu-9 comes before gpu-10. */
const NATURAL = new Intl.Collator('en', { numeric: true });

function compare(one: SortKey, other: SortKey): number {
  return typeof one === 'number'
    ? one - Number(other)
    : NATURAL.compare(String(one), String(other));
}

/** Sorts rows by a key. Rows without one come last in both directions. */
export function sortRows<Row>(
  rows: readonly Row[],
  keyOf: (row: Row) => SortKey,
  isDescending: boolean,
): readonly Row[] {
  const sign = isDescending ? -1 : 1;
  const sorted = rows
    .filter((row) => keyOf(row) !== null)
    .toSorted((one, other) => sign * compare(keyOf(one), keyOf(other)));
  return [...sorted, ...rows.filter((row) => keyOf(row) === null)];
}
