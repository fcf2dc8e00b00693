/** The browser's search and sort of a list that is longer than it keeps. */
import { expect, test } from 'vitest';
import { findFirst } from '../../src/dashboard/find-first.ts';

const ROWS = Array.from({ length: 8_000 }, (_, number) => ({ name: `Lock-${number}`, number }));
type Row = (typeof ROWS)[number];

async function find(search: string, compare?: (one: Row, other: Row) => number) {
  let read = 0;
  const pageAt = (cursor: string) => {
    const end = Number(cursor) + 1000;
    const items = ROWS.slice(end - 1000, end);
    return Promise.resolve({ items, cursor: end < ROWS.length ? String(end) : null });
  };
  const onProgress = (rows: number) => void (read = rows);
  const found = await findFirst(pageAt, { search, compare, count: 2, onProgress });
  return { numbers: found.map(({ number }) => number), read };
}

test('an order and a rare match cover the whole list', async () => {
  const descending = (one: Row, other: Row) => other.number - one.number;
  expect(await find('', descending)).toEqual({ numbers: [7999, 7998], read: 8000 });
  expect(await find('lock-7777')).toEqual({ numbers: [7777], read: 8000 });
});

test('a search ends when it has enough rows', async () => {
  expect(await find('lock-1')).toEqual({ numbers: [1, 10], read: 1000 });
});
