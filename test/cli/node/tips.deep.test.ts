/** The commands that `quorate start` and `quorate cluster` suggest work when they are copied into a shell. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { until } from '../../support/condition.ts';
import { run } from '../../support/processes/running-command.ts';
import { temporaryDirectory } from '../log/written-directory.ts';

const inShell = promisify(execFile);

/** Runs each suggested line, in their order. @returns what they printed */
async function copied(printed: string): Promise<string> {
  let said = '';
  for (const [, line = ''] of printed.matchAll(/^ {2}(?=\S+ .*(?:127\.0\.0\.1|-9))(.*)$/gm)) {
    const { stdout } = await inShell('sh', ['-e', '-c', line]);
    said += `${stdout}\n`;
  }
  return said;
}

test('the tips of a node', async () => {
  const node = run('start', '--data-dir', await temporaryDirectory(), '--p2p-port', '0');
  await until(`the tips are printed; it says ${node.err()}`, () => /Ctrl-C/.test(node.err()));
  expect(node.err()).not.toMatch(/npx/);
  const said = await copied(node.err());
  expect(said).toMatch(/^position +entry/m);
  expect(said).toMatch(/"outcome":"applied"/);
  expect(said).toMatch(/digest/);
});

test('the tips of a cluster, the last of which reads after the leader was killed', async () => {
  const ports = ['--port', '0', '--raft-port', '0'];
  const cluster = run('cluster', '--dir', await temporaryDirectory(), ...ports);
  await until(`the tips are printed; it says ${cluster.err()}`, () => /Ctrl-C/.test(cluster.out()));
  const said = await copied(cluster.out());
  expect(said).toMatch(/^node +node-\d, follower/m);
  expect(said).toMatch(/^w1 is pending$/m);
  expect(said).toMatch(/^work +w1$/m);
  expect(cluster.err()).toMatch(/start it again: node \S+main\.js start --node-id/);
  cluster.child.kill('SIGTERM');
  await cluster.ended;
});
