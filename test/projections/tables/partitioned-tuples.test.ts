import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { PartitionedTuples } from '../../../src/projections/tables/partitioned-tuples.ts';
import { SortedTuples } from '../../../src/projections/tables/sorted-tuples.ts';

const step = fc.record({
  act: fc.constantFrom('add', 'add', 'delete'),
  tuple: fc.tuple(fc.constantFrom('pending', 'claimed', 'failed'), fc.nat(3)),
  key: fc.constantFrom('a', 'b'),
  parts: fc.nat(3),
});

test('tuples in partitions read like tuples in one order, from any bound', () => {
  fc.assert(
    fc.property(fc.array(step, { minLength: 20, maxLength: 40 }), (steps) => {
      const both = [new PartitionedTuples(), new SortedTuples()];
      for (const { act, tuple, key, parts } of steps) {
        const bound = [...tuple, key].slice(0, parts);
        const [partitioned, whole] = both.map((tuples) => [
          tuples[act](tuple, key),
          tuples.size,
          tuples.fits(bound),
          tuples.above(bound),
          [...tuples.from(bound)],
          [...tuples.behind(bound)],
        ]);
        expect(partitioned).toEqual(whole);
      }
    }),
    { numRuns: 30 },
  );
});
