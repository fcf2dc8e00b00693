/** Searches and sorts a list of any length with bounded memory. */
import type { List } from './responses.ts';

/** Keeps the rows that have the text in one of their text fields, in any case. */
function searchRows<Row>(rows: readonly Row[], text: string): readonly Row[] {
  if (text === '') return rows;
  const wanted = text.toLowerCase();
  const matches = (value: unknown): boolean =>
    typeof value === 'string' && value.toLowerCase().includes(wanted);
  return rows.filter((row) =>
    Object.values(row as object)
      .flat()
      .some(matches),
  );
}

export interface Arrangement<Row> {
  readonly search: string;
  readonly compare: ((one: Row, other: Row) => number) | undefined;
  /** The number of leading rows to return. No more are kept between two pages of the API. */
  readonly count: number;
  readonly onProgress: (read: number) => void;
}

/** Returns the first rows that match. An order needs the whole list; a search alone ends when it has enough. The first cursor is empty. */
export async function findFirst<Row>(
  pageAt: (cursor: string) => Promise<List<Row>>,
  { search, compare, count, onProgress }: Arrangement<Row>,
): Promise<readonly Row[]> {
  let [found, read] = [[] as Row[], 0];
  const needsMore = (): boolean => compare !== undefined || found.length < count;
  for (let cursor: string | null = ''; cursor !== null && needsMore();) {
    const page: List<Row> = await pageAt(cursor);
    found.push(...searchRows(page.items, search));
    if (compare !== undefined) found = found.sort(compare).slice(0, count);
    onProgress((read += page.items.length));
    cursor = page.cursor;
  }
  return found.slice(0, count);
}
