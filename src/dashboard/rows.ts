/** Reads the rows of the API's lists. */
import { withQuery } from './api.ts';
import type { Getter } from './hooks.ts';
import type { List } from './responses.ts';

/** The API's maximum page size. */
export const LIMIT_MAX = 1000;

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
