/** Runs the simulator in real processes. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { runSeeds } from '../../tools/simulate/process-pool.ts';

const PROJECT = join(import.meta.dirname, '../..');

async function simulate(...words: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ['--import', 'tsx', 'tools/simulate.ts', ...words],
    { cwd: PROJECT },
  );
  return stdout;
}

test('one seed prints its plan, last events, counters and trace, deterministically', async () => {
  const words = '--seed 3 --nodes 3 --minutes 0.05 --faults crash,partition --story 20';
  const first = await simulate(...words.split(' '));
  expect(first).toContain('seed 3: 3 voters, 0 others, 3000 ms');
  expect(first).toMatch(/ ms: crash, /);
  expect(first).toMatch(/ ms: partition, /);
  expect(first).not.toMatch(/ ms: (?!crash|partition)[a-z_]+, /);
  expect(first).toMatch(/… [\d ]+ lines\n(.*\n){20}\nwhat happened/);
  expect(first).toMatch(/\ntrace [0-9a-f]{8}\nseed 3 kept every law\n$/);
  expect(await simulate(...words.split(' '))).toBe(first);
}, 300_000);

test('random seeds print their start, and can be repeated from it', async () => {
  const said = await simulate(...'--nodes core --seeds 2 --fresh 3 --processes 1'.split(' '));
  const [, from = ''] = /3 fresh seeds, from (\d+) on\n/.exec(said) ?? [];
  const [, fresh = ''] = said.split(`from ${from} on\n`);
  const repeated = await simulate(
    ...`--nodes core --from ${from} --seeds 3 --processes 2`.split(' '),
  );
  expect(repeated.split('\n\n')[0]).toBe(fresh.split('\n\n')[0]);
  expect(repeated).toContain(`3 seeds from ${from} on kept every law`);
}, 300_000);

/** A plan without voters, which makes every seed fail. */
const NOBODY = { nodes: undefined, voters: 0, milliseconds: 1_000, faults: [] };

test.each([
  ['core', undefined],
  ['whole', 'its process ended with 1'],
] as const)(
  'a seed of %s that fails ends the run and is named',
  async (kind, how) => {
    const results: boolean[] = [];
    const failed = await runSeeds({
      kind,
      wanted: NOBODY,
      seeds: [5, 6, 7][Symbol.iterator](),
      processes: 1,
      onResult: ({ isBroken }) => results.push(isBroken),
    });
    expect(failed).toEqual({ seed: 5, how });
    expect(results).toEqual(how === undefined ? [true] : []);
  },
  300_000,
);
