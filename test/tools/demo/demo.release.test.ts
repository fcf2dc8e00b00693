/** `npm run demo`, as a stranger runs it: it ends with 0 only if everything it shows is so. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const PROJECT = join(import.meta.dirname, '../../..');
/** The `tsx` command would kill a demo that takes 60 ms to notice a signal, and its nodes would go on. */
const DEMO = ['--import', 'tsx', 'tools/demo/demo.ts'];

async function demo(...words: readonly string[]): Promise<string> {
  const all = [...DEMO, ...words];
  // A demo that fails says why on its output, which the error does not show.
  const { stdout } = await promisify(execFile)(process.execPath, all, { cwd: PROJECT }).catch(
    ({ stdout: said, stderr }: Record<string, string>) => ({ stdout: `✘ ${said}${stderr}` }),
  );
  return stdout;
}

test.each([
  ['three nodes, of which the leader is killed', []],
  ['one node that is killed', ['--single']],
])('the demo holds all of its claims: %s', async (_, words) => {
  const stdout = await demo('--seconds', '4', ...words);
  expect(stdout).toMatch(/killed node-\d, which led/);
  expect(stdout).toMatch(/✔ nothing acknowledged is lost/);
  expect(stdout).not.toContain('✘');
});

test('load tests in two datacenters end as their workers say, though a gate, a manager and a node are killed', async () => {
  const stdout = await demo('--gates', '2', '--datacenters', '2', '--seed', '1');
  for (const killed of ['gate', 'manager', 'node']) expect(stdout).toContain(`killed ${killed}-`);
  expect(stdout).toMatch(/✔ the aggregates are what the workers have done/);
  expect(stdout).toMatch(/✔ and the same after a replay of each directory/);
  expect(stdout).not.toContain('✘');
});
