/** Pagination of lists that are computed for each request, and not read from an index. */
import type { Page, PageRequest } from '../../projections/tables/page.ts';
import { content, type Reply } from './endpoint.ts';

/** Returns the first `limit` rows after the cursor. `rows` must be in the order of `keyOf`. */
export function pageAfter<Row>(
  rows: readonly Row[],
  keyOf: (row: Row) => string | number,
  { after = [], limit }: PageRequest,
): Page<Row> {
  const [last] = after;
  const rest = last === undefined ? rows : rows.filter((row) => keyOf(row) > last);
  const next = rest.length > limit ? [keyOf(rest[limit - 1] as Row)] : undefined;
  return { rows: rest.slice(0, limit), next };
}

/** Adds fields to the JSON object of a page. */
export function withFields(page: Reply, fields: object): Reply {
  if (page.kind !== 'content') return page;
  return content(
    `${JSON.stringify(fields).slice(0, -1)},${String(page.body).slice(1)}`,
    page.headers,
  );
}
