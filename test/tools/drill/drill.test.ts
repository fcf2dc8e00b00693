/** Checks that the mutations match the source and cover the known bugs. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { BUGS } from '../../../tools/drill/bugs.ts';
import { type Catcher, readCatchers } from '../../../tools/drill/catchers.ts';
import { isOfCore } from '../../../tools/drill/mutation.ts';
import { MUTATIONS } from '../../../tools/drill/mutations.ts';
import { selectMutations } from '../../../tools/drill/options.ts';

const PROJECT = join(import.meta.dirname, '../../..');

test('every patch matches exactly once in the source', () => {
  const lost = MUTATIONS.flatMap(({ name, patches }) =>
    patches
      .filter(
        ({ file, find }) =>
          readFileSync(join(PROJECT, 'src', file), 'utf8').split(find).length !== 2,
      )
      .map(({ file }) => `${name}: ${file}`),
  );
  expect(lost).toEqual([]);
});

test('every mutation has a unique name and a description', () => {
  expect(new Set(MUTATIONS.map(({ name }) => name)).size).toBe(MUTATIONS.length);
  expect(MUTATIONS.filter(({ why }) => !why.endsWith('.'))).toEqual([]);
});

test('every bug has a unique number, a description and a source', () => {
  const numbers = BUGS.map(({ number }) => number);
  expect(numbers).toEqual([...new Set(numbers)].sort());
  expect(numbers.filter((number) => !/^B\d\d$/.test(number))).toEqual([]);
  expect(BUGS.filter(({ what, source }) => !what.endsWith('.') || source === '')).toEqual([]);
});

test('every bug has exactly one of: a mutation, tests, or a reason why it cannot occur', () => {
  const made = new Set(MUTATIONS.flatMap(({ bugs }) => bugs));
  const ways = BUGS.map(({ number, tests, absent }) => ({
    number,
    ways: [made.has(number), tests !== undefined, absent !== undefined].filter(Boolean).length,
  }));
  expect(ways.filter((bug) => bug.ways !== 1)).toEqual([]);
});

test('all referenced bugs and test files exist', () => {
  const listed = new Set(BUGS.map(({ number }) => number));
  const bugs = MUTATIONS.flatMap((mutation) => mutation.bugs);
  expect(bugs.filter((number) => !listed.has(number))).toEqual([]);
  const tests = [...MUTATIONS, ...BUGS].flatMap((one) => one.tests ?? []);
  expect(tests.filter((file) => !existsSync(join(PROJECT, file)))).toEqual([]);
  // The drill ignores `tests` for mutations of the Raft core.
  expect(MUTATIONS.filter((one) => isOfCore(one) && one.tests !== undefined)).toEqual([]);
});

test('every mutation that is not excused has a recorded catcher that exists', () => {
  const catchers = readCatchers();
  const names = MUTATIONS.map(({ name }) => name);
  expect([...catchers.keys()].filter((name) => !names.includes(name))).toEqual([]);
  const unknown = MUTATIONS.filter(({ excused }) => excused === undefined);
  expect(unknown.map(({ name }) => name).filter((name) => !catchers.has(name))).toEqual([]);
  expect([...catchers.values()].filter((catcher) => !isThere(catcher))).toEqual([]);
});

test('--every takes every nth of the mutations that the other options choose', () => {
  expect(selectMutations({ from: 2, to: 8, every: 3 })).toEqual(
    [1, 4, 7].map((at) => MUTATIONS[at]),
  );
  const votes = MUTATIONS.filter(({ name }) => name.includes('vote'));
  const selection = { from: 1, to: MUTATIONS.length, only: 'vote' };
  expect(selectMutations({ ...selection, every: 1 })).toEqual(votes);
  expect(selectMutations({ ...selection, every: 2 }).slice(0, 2)).toEqual([votes[0], votes[2]]);
});

function isThere(catcher: Catcher): boolean {
  if ('seed' in catcher) return catcher.seed > 0;
  if ('test' in catcher) return existsSync(join(PROJECT, catcher.test));
  return existsSync(join(PROJECT, 'test/conformance/raft/scenarios', catcher.scenario));
}
