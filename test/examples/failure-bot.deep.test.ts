/** examples/failure-bot.mjs, run as a user would, against a real node. */
import { spawn } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type Client, connect, type NewWork } from '../../src/client/client.ts';
import { until } from '../support/condition.ts';
import { temporaryFolder } from '../support/folder.ts';
import { startNode } from '../support/processes/fixtures.ts';

const BOT = join(import.meta.dirname, '..', '..', 'examples', 'failure-bot.mjs');

/** @returns a function that lists the reports so far, each as id and status */
function startBot(url: string): () => readonly string[] {
  const bot = spawn(process.execPath, [BOT, url], { stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => void bot.kill());
  let out = '';
  bot.stdout.setEncoding('utf8').on('data', (text: string) => (out += text));
  return () => out.match(/^\S+ \S+/gm) ?? [];
}

async function hold({ work }: Client, item: NewWork, claim: object = {}) {
  const { work_id } = await work.add({ max_attempts: 1, ...item });
  const [held] = await work.claim({ node_id: 'gpu-1', work_id, ...claim });
  return { work_id, token: held!.token };
}

test('the bot reports each kind of final failure once, and nothing else', async () => {
  const settings = { P2P_HEARTBEAT_INTERVAL: '200ms', PEER_TIMEOUT: '1s' };
  const { url } = await startNode({ directory: await temporaryFolder(), settings });
  const client = connect(url);
  const { work } = client;
  const failNow = async (item: NewWork) =>
    work.fail({ ...(await hold(client, item)), retryable: false });
  await failNow({ work_id: 'before' });
  const reports = startBot(url);
  let probes = 0;
  await until('the bot is live', async () => {
    await failNow({ work_id: `probe-${probes++}` });
    return reports().length > 0;
  });

  await work.fail(await hold(client, { work_id: 'retried', max_attempts: 2 }));
  await work.complete(await hold(client, { work_id: 'completed' }));
  await work.cancel((await work.add({ work_id: 'cancelled' })).work_id);
  const parent = await hold(client, { work_id: 'refused', max_attempts: 3 });
  await work.add({ work_id: 'child', depends_on: ['refused'], on_dependency_failure: 'fail' });
  await work.fail({ ...parent, retryable: false });
  await work.fail(await hold(client, { work_id: 'exhausted' }));
  await work.retry('exhausted');
  const [again] = await work.claim({ node_id: 'gpu-1', work_id: 'exhausted' });
  await work.fail({ work_id: 'exhausted', token: again!.token });
  await hold(client, { work_id: 'slow', timeout_seconds: 1 });
  await hold(client, { work_id: 'silent' }, { lease_seconds: 1 });
  await client.nodes.register({ node_id: 'doomed' });
  await hold(client, { work_id: 'orphan' }, { node_id: 'doomed' });
  // It promises heartbeats from now on, and sends none.
  await client.nodes.register({ node_id: 'doomed', reports: true });
  await work.wait(['slow', 'silent', 'orphan']);
  await failNow({ work_id: 'last' });

  await until('the last failure is reported', () => reports().includes('last failed'));
  expect(
    reports()
      .filter((line) => !line.startsWith('probe-'))
      .toSorted(),
  ).toEqual([
    'child failed',
    'exhausted dead',
    'exhausted dead',
    'last failed',
    'orphan timeout',
    'refused failed',
    'silent timeout',
    'slow timeout',
  ]);
  expect((await readFile(BOT, 'utf8')).trimEnd().split('\n').length).toBeLessThanOrEqual(10);
});
