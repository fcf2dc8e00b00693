/**
 * A node must not make V8 optimize sooner than it does by default. With a lower threshold, the first load makes hundreds of
 * functions hot at once. The compiler's four threads then take most of the process's CPU time for several seconds, and the
 * event loop falls behind. A change of leaders in that time takes seconds instead of milliseconds.
 */
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { startNode } from '../../support/processes/fixtures.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';

const CALLS_MAX = 1_000_000;

/** On SIGUSR2, prints how many calls it takes until a new function is optimized. */
const PROBE = `
process.on('SIGUSR2', () => {
  const sum = new Function('n', 'let s = 0; for (let i = 0; i < 10; i++) s += n * i; return s');
  let calls = 0;
  while (calls < ${CALLS_MAX} && !%ActiveTierIsTurbofan(sum)) sum(calls++ % 100);
  console.log('optimized after ' + calls + ' calls');
});`;

function callsIn(output: string): number | undefined {
  const calls = /optimized after (\d+) calls/.exec(output)?.[1];
  return calls === undefined ? undefined : Number(calls);
}

test('a running node optimizes a function after as many calls as a plain process', async () => {
  const folder = await temporaryFolder();
  const probe = join(folder, 'probe.cjs');
  await writeFile(probe, PROBE);
  // The compiler runs on the main thread, so the count does not depend on timing.
  const flags = ['--allow-natives-syntax', '--no-concurrent-recompilation', '-r', probe];
  const words = [...flags, '-e', 'process.emit("SIGUSR2")'];
  const plain = callsIn((await promisify(execFile)(process.execPath, words)).stdout);
  expect(plain).toBeLessThan(CALLS_MAX);

  const node = await startNode({ directory: join(folder, 'data'), flags, isForTool: true });
  node.signal('SIGUSR2');
  const calls = await until('the probe prints its count', () => callsIn(node.output));
  expect(calls).toBe(plain);
});
