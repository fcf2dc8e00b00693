/** Training and webhooks on real processes: no event is skipped, whatever becomes of leaders, logs and keys. */
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { RULES_VERSION } from '../../../src/projections/state-machine/rules.ts';
import { quorate } from '../../cli/command.ts';
import {
  answering,
  expectNoSecretIn,
  KEY,
  Receiver,
  SECRET,
  silent,
  verified,
} from '../../webhooks/receiver.ts';
import { startCluster, startNode } from '../../support/processes/fixtures.ts';
import { until } from '../../support/condition.ts';
import { offlineDigest } from '../../support/processes/digest.ts';
import { temporaryFolder } from '../../support/folder.ts';
import type { NodeProcess } from '../../support/processes/node-process.ts';
import { buildWithout } from '../../support/processes/other-build.ts';

const SETTINGS = {
  WEBHOOK_KEY: KEY,
  WEBHOOK_ALLOW: '127.0.0.1',
  WEBHOOK_RETRY: '50ms',
  LOG_LEVEL: 'trace',
};

async function clientOf(...nodes: readonly NodeProcess[]): Promise<Client> {
  for (const { url } of nodes)
    await until(
      'the newest rules are in force',
      async () => (await connect(url).cluster.upgrade()).rules_version === RULES_VERSION,
    );
  return connect(
    nodes.map(({ url }) => url),
    { timeoutMs: 120_000 },
  );
}

function drained(client: Client): Promise<unknown> {
  return until('nothing waits', async () => (await client.webhooks.get('h'))?.backlog === 0);
}

async function bytesIn(directory: string): Promise<string> {
  const files = (await readdir(directory, { recursive: true, withFileTypes: true })).filter(
    (entry) => entry.isFile(),
  );
  return (
    await Promise.all(
      files.map(({ parentPath, name }) => readFile(join(parentPath, name), 'latin1')),
    )
  ).join('');
}

test('the leader is killed during a delivery: the next repeats that event under its id, and skips none', async () => {
  const settings = {
    ...SETTINGS,
    TRAINING_MIN_GAMES: '10',
    P2P_HEARTBEAT_INTERVAL: '500ms',
    PEER_TIMEOUT: '2s',
  };
  const cluster = await startCluster(['a', 'b', 'c'], { settings });
  const nodes = cluster.ids.map((id) => cluster.node(id));
  const client = await clientOf(...nodes);
  await until(
    'all nodes have registered',
    async () => (await client.nodes.list()).items.length === 3,
  );
  const receiver = await Receiver.up();
  const isStart = (request: Receiver['requests'][number]) =>
    verified(request).type === 'training_started';
  receiver.behaviour = (response, request) =>
    (isStart(request) ? silent : answering(204))(response, request);
  await client.webhooks.put('h', { url: receiver.url, secret: SECRET });
  await client.training.report('hex8', { games: 10 });
  const run = await until(
    'the run is claimed',
    async () => (await client.work.claim({ node_id: 'gpu-7', wait_seconds: 5 }))[0],
  );
  await client.work.complete({ ...run, result: { model: 'v1', elo: 1500 } });
  await receiver.gets('training_started');

  const leader = await cluster.leader();
  receiver.behaviour = answering(204);
  await cluster.kill(leader);
  await receiver.gets('leader_changed');
  await until('the dead node is announced', () =>
    receiver.events.some(({ type, data }) => type === 'node_offline' && data['node_id'] === leader),
  );
  await drained(client);
  const { events } = receiver;
  expect(events.map(({ sequence }) => sequence)).toEqual(events.map((_, place) => place + 1));
  expect(events.filter(({ data }) => data['config'] === 'hex8').map(({ type }) => type)).toEqual([
    'training_triggered',
    'training_started',
    'training_complete',
    'model_promoted',
  ]);
  expect(receiver.requests.filter(isStart).length).toBeGreaterThan(1);

  const { index, digest } = await cluster.agreed();
  const directory = cluster.directory(cluster.ids[0]!);
  await cluster.stop();
  const stored = await bytesIn(directory);
  expect(stored).toContain('sealed:1:');
  expectNoSecretIn(stored + nodes.map(({ output }) => output).join(''));
  expect(await offlineDigest(directory, index)).toEqual({ index, digest });
});

test('a webhook that the command line limits to queues gets only their items', async () => {
  const folder = await temporaryFolder();
  const node = await startNode({ directory: join(folder, 'data'), settings: SETTINGS });
  const [client, receiver] = [await clientOf(node), await Receiver.up()];
  await writeFile(join(folder, 'secret'), SECRET);
  const flags = ['--queues', 'train,eval', '--secret-file', join(folder, 'secret')];
  const put = await quorate(['webhooks', 'put', 'h', receiver.url, ...flags, '--url', node.url]);
  expect(put).toMatchObject({ exit: 0 });
  const shown = await quorate(['webhooks', 'show', 'h', '--url', node.url]);
  expect(shown.out).toMatch(/queues +train, eval/);

  for (const queue of ['other', 'train']) {
    const { work_id } = await client.work.add({ work_id: `of-${queue}`, queue, max_attempts: 1 });
    const [held] = await client.work.claim({ node_id: 'gpu-7', work_id });
    await client.work.fail({ work_id, token: held!.token, error: 'no' });
  }
  await receiver.gets('work_dead');
  expect(receiver.events).toMatchObject([
    { sequence: 1, data: { work_id: 'of-train', queue: 'train' } },
  ]);
});

test('events outlive a trimmed log, a restore, a wrong key and a change of the key', async () => {
  const folder = await temporaryFolder();
  const [backup, directory] = [join(folder, 'backup'), join(folder, 'restored')];
  const receiver = await Receiver.up();
  receiver.behaviour = answering(500);
  const first = await startNode({
    directory: join(folder, 'first'),
    settings: { ...SETTINGS, LOG_RETENTION: '1 entries' },
  });
  let client = await clientOf(first);
  // Without idempotency keys, whose entries the log would keep.
  const send = async (method: string, path: string, body = {}) => {
    const headers = { 'content-type': 'application/json' };
    const response = await fetch(first.url + path, { method, headers, body: JSON.stringify(body) });
    expect(response.status, path).toBe(200);
    return (await response.json()) as { readonly index: number };
  };
  await send('PUT', '/v1/webhooks/h', { url: receiver.url, secret: SECRET, events: ['work_dead'] });
  await send('POST', '/v1/webhooks/h/test');
  const { index } = await send('POST', '/v1/webhooks/h/test');
  await send('POST', '/v1/commands/batch', {
    commands: Array.from({ length: 600 }, (_, place) => ({
      type: 'add_work',
      data: { work_id: `w${place}` },
    })),
  });
  const { index: after } = await send('POST', '/v1/raft/snapshot');
  await expect(client.request({ method: 'GET', path: `/v1/log/${index}` })).rejects.toMatchObject({
    code: 'compacted',
  });
  expect(await quorate(['backup', backup, '--url', first.url])).toMatchObject({ exit: 0 });
  // The backup knows neither this third event nor the deliveries.
  receiver.behaviour = answering(204);
  await client.webhooks.test('h');
  await drained(client);
  await first.stop();
  const before = receiver.requests.length;

  expect(
    await quorate(['restore', backup, '--data-dir', directory, '--node-id', 'node-1']),
  ).toMatchObject({ exit: 0 });
  const withKeys = async (
    keys: Record<string, string>,
    work: () => Promise<unknown>,
  ): Promise<void> => {
    const node = await startNode({
      directory,
      settings: { ...SETTINGS, WEBHOOK_KEY: 'another-key-than-before', ...keys },
    });
    client = await clientOf(node);
    await work();
    expect(await node.stop()).toMatchObject({ code: 0 });
    expectNoSecretIn(node.output);
  };
  await withKeys({}, () =>
    until('the key is missed', async () =>
      (await client.webhooks.get('h'))?.error?.includes('WEBHOOK_KEY'),
    ),
  );
  await withKeys({ WEBHOOK_FORMER_KEY: KEY }, async () => {
    await drained(client);
    await until(
      'it is sealed anew',
      async () => (await client.log.read({ after, types: ['reseal_webhook'] })).items.length > 0,
    );
  });
  await withKeys({}, () => client.webhooks.test('h').then(() => drained(client)));
  expect(receiver.requests.slice(before).map((request) => verified(request).sequence)).toEqual([
    1, 2, 3,
  ]);
  // The first two are known by their ids; the new third is not taken for the lost one.
  expect(receiver.events.map(({ sequence }) => sequence)).toEqual([1, 2, 3, 3]);
  expectNoSecretIn(await bytesIn(folder));
});

test('a node that decides an entry differently is announced', async () => {
  const text = 'const status = waitingStatus(';
  const program = await buildWithout({
    file: join('projections', 'work-queue', 'add-work.js'),
    text,
    instead: "const status = item.work_id === 'odd' ? 'scheduled' : waitingStatus(",
  });
  const cluster = await startCluster(['a', 'b', 'c'], { settings: SETTINGS });
  const client = await clientOf(cluster.node('a'), cluster.node('b'));
  const receiver = await Receiver.up();
  await client.webhooks.put('h', { url: receiver.url, secret: SECRET, events: ['divergence'] });
  await cluster.node('c').stop();
  await cluster.start('c', undefined, { program });
  await cluster.ready('c');
  const { index } = await client.work.add({ work_id: 'odd' });
  const { data } = await receiver.gets('divergence');
  expect(data).toMatchObject({ group: 'main', entry: index });
  expect([data['node_id'], data['other']]).toContain('c');
});
