import { expect, test } from 'vitest';
import { countsByName } from '../../../src/projections/tables/page.ts';

test('counts are in the order of their names', () => {
  const counts = new Map(Object.entries({ b: 9, c: 1, a: 2 }));
  expect(countsByName(counts).map(([name]) => name)).toEqual(['a', 'b', 'c']);
});

test('of more than fit into an answer, the smallest are left out', () => {
  const names = Array.from({ length: 20_000 }, (_, n) => String(n).padEnd(128, '"'));
  const kept = countsByName(new Map(names.map((name, n) => [name, n + 1])));
  expect(kept.length).toBeGreaterThan(13_000);
  expect(JSON.stringify(kept).length).toBeLessThan(4 * 1024 * 1024);
  expect(Math.min(...kept.map(([, count]) => count))).toBe(20_001 - kept.length);
});
