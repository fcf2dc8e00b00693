/**
 * Pagination. A page holds at most `limit` items and LIST_BYTES_MAX bytes. Its cursor points to the next page, and is
 * null on the last page.
 */
import type { Page, PageRequest } from '../../projections/tables/page.ts';
import { content, JSON_TYPE, type Reply } from './endpoint.ts';
import { CURSOR, cursorOf, LIMIT } from './fields.ts';

/** The query parameters common to all lists. */
export const LIST = {
  limit: LIMIT.default(100),
  cursor: CURSOR.optional().describe('The `cursor` of the page before.'),
};

/** The maximum size of a list response. A page with a single item may exceed it. */
export const LIST_BYTES_MAX = 4 * 1024 * 1024;
/** The space reserved for the JSON around the items. */
const FRAME_BYTES = 4096;
export const ITEMS_BYTES_MAX = LIST_BYTES_MAX - FRAME_BYTES;

interface Wanted {
  readonly limit: number;
  readonly cursor?: PageRequest['after'];
}

export function list<Item>(
  { limit, cursor }: Wanted,
  page: (request: PageRequest) => Page<Item>,
): Reply {
  const { rows, next } = page({ limit, after: cursor });
  const texts = rows.map((row) => JSON.stringify(row));
  const fitting = countFittingItems(texts);
  // Query again with a lower limit to get the cursor for the shorter page.
  if (fitting < rows.length) return list({ limit: fitting, cursor }, page);
  return content(`{"items":[${texts.join(',')}],"cursor":${JSON.stringify(cursorOf(next))}}`, {
    'content-type': JSON_TYPE,
  });
}

/** Returns how many of the leading items fit into a response, and at least one. */
function countFittingItems(texts: readonly string[]): number {
  let room = ITEMS_BYTES_MAX;
  const beyond = texts.findIndex((text) => {
    room -= Buffer.byteLength(text) + 1;
    return room < 0;
  });
  return beyond === -1 ? texts.length : Math.max(1, beyond);
}
