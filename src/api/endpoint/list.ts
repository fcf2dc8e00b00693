/**
 * Lists: pages of at most `limit` items, and of LIST_BYTES_MAX, with a cursor to go on from; null when there is no more.
 */
import type { Page, PageRequest } from '../../projections/tables/page.ts';
import { content, JSON_TYPE, ok, type Reply } from './endpoint.ts';
import { CURSOR, cursorOf, LIMIT } from './fields.ts';

/** Query options of lists. */
export const LIST = {
  limit: LIMIT.default(100),
  cursor: CURSOR.optional().describe('The `cursor` of the page before.'),
};

/** Of an answer; one that holds a single item may be as long as that is. */
export const LIST_BYTES_MAX = 4 * 1024 * 1024;
/** What stands around the items. */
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
  const fitting = countOfFitting(texts);
  // Asked again for fewer, it says where those end.
  if (fitting < rows.length) return list({ limit: fitting, cursor }, page);
  return content(`{"items":[${texts.join(',')}],"cursor":${JSON.stringify(cursorOf(next))}}`, {
    'content-type': JSON_TYPE,
  });
}

/** How many of the first texts an answer takes, one at least. */
function countOfFitting(texts: readonly string[]): number {
  let room = ITEMS_BYTES_MAX;
  const beyond = texts.findIndex((text) => {
    room -= Buffer.byteLength(text) + 1;
    return room < 0;
  });
  return beyond === -1 ? texts.length : Math.max(1, beyond);
}

/** The list of one item, if it is there and has the wanted fields. */
export function only<Item extends object>(
  item: Item | undefined,
  wanted: { readonly [Name in keyof Item]?: Item[Name] | undefined },
): Reply {
  const isWanted = (name: string): boolean => {
    const value = wanted[name as keyof Item];
    return value === undefined || item?.[name as keyof Item] === value;
  };
  const items = item !== undefined && Object.keys(wanted).every(isWanted) ? [item] : [];
  return ok({ items, cursor: null });
}
