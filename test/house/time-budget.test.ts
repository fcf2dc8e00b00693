import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { FIRST, sortKey } from '../time-budget.ts';

test('the listed files exist and start first, and the others in an order that depends on the commit', () => {
  expect(FIRST.filter((path) => !existsSync(path))).toEqual([]);
  const others = Array.from({ length: 20 }, (_, at) => `test/${at}.test.ts`);
  const sorted = (order: string) =>
    [...others, ...FIRST].toSorted((a, b) => sortKey(a, order).localeCompare(sortKey(b, order)));
  expect(sorted('a').slice(0, FIRST.length)).toEqual(FIRST);
  expect(sorted('a')).not.toEqual(sorted('b'));
});
