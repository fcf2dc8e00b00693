import { expect, test } from 'vitest';
import { IndexRuns, RUNS_MAX } from '../../../src/api/stream/entries/index-runs.ts';
import { seeded } from '../../support/random.ts';

test('a cursor reaches over exactly the indexes that were added, in whatever order', () => {
  const [random, runs, added] = [seeded(1), new IndexRuns(), new Set<number>()];
  const cursors = Array.from({ length: 61 }, (_none, cursor) => cursor);
  const reach = (cursor: number): number => (added.has(cursor + 1) ? reach(cursor + 1) : cursor);
  while (added.size < 60) {
    const index = 1 + Math.floor(random() * 60);
    runs.add(index);
    added.add(index);
    expect(cursors.map((cursor) => runs.reach(cursor))).toEqual(cursors.map(reach));
  }
});

test('beyond the limit, the lowest run is forgotten', () => {
  const runs = new IndexRuns();
  for (let run = 0; run <= RUNS_MAX; run++) runs.add(2 * run + 1);
  expect([runs.reach(0), runs.reach(2)]).toEqual([0, 3]);
});
