/** A job in a group of its own on real processes, from its submission to its audit. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { asked, quorate } from '../../cli/command.ts';
import { temporaryDirectory } from '../../cli/log/written-directory.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { startCluster, startNode } from '../../support/processes/fixtures.ts';
import { until } from '../../support/condition.ts';

const group = 'job/7';
const EAST = { job_id: '7', dc_id: 'east' };
const PATIENT = { timeoutMs: 120_000 };
const FRESH = { consistency: 'linearizable' } as const;

async function first<Item>(items: AsyncIterable<Item>): Promise<Item | undefined> {
  for await (const item of items) return item;
  return undefined;
}

async function outliveManager(client: Client): Promise<void> {
  const jobs = client.jobs.in(group);
  await client.nodes.register({ node_id: 'm1' });
  await jobs.manage(EAST, { manager_id: 'm1' });
  await until('the group rests', async () =>
    (await client.groups.list()).some(({ state }) => state === 'resting'),
  );
  // It promises heartbeats from now on, and sends none.
  await client.nodes.register({ node_id: 'm1', reports: true });
  await until('it is dead', async () => (await client.nodes.get('m1'))?.state === 'dead');
  await until('its claim is released', async () => (await jobs.manager(EAST)) === undefined);
}

/** Every window is sent twice, and the leader is killed in between. @returns that leader */
async function measureTwice(client: Client, cluster: ClusterProcesses): Promise<string> {
  const measured = client.measure('m2', { group });
  for (let value = 1; value <= 100; value++) measured.add('7', value);
  await measured.stop();
  const entry = await first(client.subscribe({ group, after: 0, types: ['flush_stats_window'] }));
  const leader = await until(
    'the group is led',
    async () => (await client.cluster.raftOf(group)).leader_id ?? undefined,
  );
  await cluster.kill(leader);
  expect(await client.propose(entry!.type, { ...entry!.data }, { group })).toMatchObject({
    facts: [],
  });
  return leader;
}

async function audit(name: string, last: number, ...where: readonly string[]): Promise<unknown> {
  const words = ['--group', name, ...where];
  expect(await asked(['log', 'verify', ...words])).toMatchObject({ exit: 0, oldest: 1 });
  const replayed = await asked(['log', 'replay', '--redecide', '--until', String(last), ...words]);
  expect(replayed.exit).toBe(0);
  return replayed['digest'];
}

test('a job in its group outlives a manager and a leader, and can be audited after its seal', async () => {
  const settings = { GROUP_REST: '1s', P2P_HEARTBEAT_INTERVAL: '200ms', PEER_TIMEOUT: '1s' };
  const ids = ['a', 'b', 'node-1'];
  const cluster = await startCluster(ids, { settings });
  const urlOf = (id: string): string => cluster.node(id).url;
  const client = connect(ids.map(urlOf), PATIENT);
  await until(
    'the rules are the newest',
    async () => (await client.cluster.upgrade()).rules_version >= 2,
  );
  const { incarnation } = await client.groups.create({ id: group, kind: 'job' });
  const jobs = client.jobs.in(group);
  await jobs.set('7', { target_dcs: ['east'] });
  expect(await client.jobs.get('7')).toBeUndefined();
  await outliveManager(client);
  const away = await measureTwice(client, cluster);
  const { token } = await jobs.manage(EAST, { manager_id: 'm2' });
  await jobs.report(EAST, { status: 'completed', token });
  await client.groups.seal(group);
  const { sealed_root, sealed_index } = await until('main has the seal', () =>
    first(client.groups.sealed()),
  );
  expect(await first(client.groups.summaries(FRESH))).toMatchObject({
    group,
    jobs: [{ status: 'completed', count: 1 }],
  });
  await expect(jobs.set('8')).rejects.toMatchObject({ code: 'sealed' });
  const query = { group, job: '7' };
  expect(await client.request({ method: 'GET', path: '/v1/stats/windows', query })).toMatchObject({
    items: [{ count: 100 }],
  });

  // The name is used again, and the node that was away has lost its disk.
  await client.groups.create({ id: group, kind: 'job' });
  await jobs.set('8');
  await expect(client.propose('seal', {}, { group, incarnation })).rejects.toMatchObject({
    code: 'conflict',
  });
  await cluster.empty(away);
  await cluster.start(away);
  await cluster.ready(away);
  const name = `${group}@${incarnation}`;
  for (const url of ids.map(urlOf)) {
    expect(await connect(url, PATIENT).jobs.in(name).get('7')).toMatchObject({
      status: 'completed',
    });
    expect(await audit(name, sealed_index, '--url', url)).toBe(sealed_root);
  }
  expect(await first(client.subscribe({ group: name, after: 0, types: ['seal'] }))).toMatchObject({
    index: sealed_index,
  });
  const file = join(await temporaryDirectory(), 'backup');
  expect(await quorate(['backup', file, '--url', client.url])).toMatchObject({ exit: 0 });
  await cluster.stop();
  for (const id of ids)
    expect(await audit(name, sealed_index, '--data-dir', cluster.directory(id))).toBe(sealed_root);

  await quorate(['restore', file, '--data-dir', `${file}.data`, '--node-id', 'node-1']);
  const { url } = await startNode({ directory: `${file}.data` });
  expect(await audit(name, sealed_index, '--url', url)).toBe(sealed_root);
  const restored = connect(url, PATIENT);
  const created = await restored.groups.create({ id: 'gate/east', kind: 'gate' });
  expect(await restored.propose('set_job', { job_id: '9' }, created)).toMatchObject({
    outcome: 'applied',
  });
});
