/** The shortest path through all processes that users start. CI also runs this file on the newest Node.js. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { startCluster, startNode } from '../../support/processes/fixtures.ts';
import { PROGRAM, quorate } from '../../support/processes/quorate-command.ts';

async function output(...words: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await quorate(...words);
  expect(code, `quorate ${words.join(' ')}: ${stderr}`).toBe(0);
  return stdout;
}

async function startWorker(urls: readonly string[]): Promise<void> {
  const env = { PATH: process.env['PATH'], XDG_STATE_HOME: await temporaryFolder() };
  const words = ['worker', '--url', urls.join(','), '--as', 'gpu-1', '--', 'echo', '{"loss":1}'];
  const child = spawn(process.execPath, [PROGRAM, ...words], { env, stdio: 'ignore' });
  onTestFinished(async () => {
    if (child.kill('SIGKILL')) await once(child, 'exit');
  });
}

test('work is done while the leader dies, and the log tells what happened', async () => {
  const cluster = await startCluster(['a', 'b', 'c']);
  const urls = cluster.ids.map((id) => cluster.node(id).url);
  const at = ['--url', urls.join(',')];
  const { work } = connect(urls);
  const { index } = await work.add({ work_id: 'w1' });
  const leader = await cluster.leader();
  await startWorker(urls);
  await cluster.kill(leader);
  await output('work', 'add', 'w2', ...at);
  for (const id of ['w1', 'w2'])
    await until(`${id} is completed`, async () => (await work.get(id))?.status === 'completed');

  expect(await work.get('w2')).toMatchObject({ result: { loss: 1 } });
  expect(await output('why', 'work', 'w1', ...at)).toMatch(/added[^]*gpu-1[^]*completed/);
  expect(await output('work', 'show', 'w1', '--at', String(index), ...at)).toContain('pending');
  await output('log', 'replay', '--redecide', '--data-dir', cluster.directory(leader));
  expect(await cluster.stop()).toContainEqual({ code: 0, signal: null });
});

test('the memory limit of a heap of 256 MiB is 72 MiB, whatever the young generation is', async () => {
  const flags = ['--max-old-space-size=256'];
  const { url } = await startNode({ directory: await temporaryFolder(), flags });
  const metrics = await (await fetch(`${url}/metrics`)).text();
  expect(metrics).toContain(`\nquorate_state_bytes_limit ${72 * 2 ** 20}\n`);
});
