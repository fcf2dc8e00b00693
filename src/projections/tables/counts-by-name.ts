/** Counts under names that callers chose, such as types of work. There can be as many of them as rows. */
import { PAGE_BYTES_MAX } from './page.ts';

/** More than the numbers and punctuation that stand beside a name in an answer. */
const BYTES_BESIDE_NAME = 48;

type Count = readonly [name: string, count: number];

/** In the order of the names. If they would fill more than a page, the smallest counts are left out. */
export function countsByName(counts: ReadonlyMap<string, number>): readonly Count[] {
  const largestFirst = [...counts].sort((one, other) => other[1] - one[1] || byName(one, other));
  let room = PAGE_BYTES_MAX;
  const beyond = largestFirst.findIndex(([name]) => {
    room -= JSON.stringify(name).length + BYTES_BESIDE_NAME;
    return room < 0;
  });
  return (beyond === -1 ? largestFirst : largestFirst.slice(0, beyond)).sort(byName);
}

function byName([one]: Count, [other]: Count): number {
  return one < other ? -1 : 1;
}
