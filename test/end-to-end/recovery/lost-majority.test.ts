/** Two of three nodes are lost after they have gone on without the third. */
import { readFile, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { asked, quorate } from '../../cli/command.ts';
import { until } from '../../support/condition.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { startCluster } from '../../support/processes/fixtures.ts';

const PATIENT = { timeoutMs: 120_000 };
const LIVE = { group: 'job/live' };

async function tokensOf(client: Client, name: string): Promise<readonly number[]> {
  const { token } = await client.locks.acquire(name, { owner: 'ann' });
  await client.jobs.in(LIVE.group).set(name);
  const inGroup = await client.jobs.in(LIVE.group).lead(name, { leader_id: 'm1' });
  return [token, inGroup.token];
}

async function createGroups(cluster: ClusterProcesses): Promise<void> {
  const client = connect(cluster.node('a').url, PATIENT);
  await until('the rules are new', async () => (await client.cluster.upgrade()).rules_version >= 2);
  await client.groups.create({ id: 'job/elsewhere', kind: 'job', voters: ['b'] });
  for (const id of [LIVE.group, 'job/sealed']) {
    await client.groups.create({ id, kind: 'job' });
    await client.jobs.in(id).set('kept');
  }
  await client.groups.seal('job/sealed');
  await until('a has the seal', async () => !(await client.groups.sealed().next()).done);
}

async function expectContent(url: string, work_id: string): Promise<void> {
  const client = connect(url, PATIENT);
  expect(await client.work.get(work_id)).toMatchObject({ work_id });
  for (const group of [LIVE.group, 'job/sealed'])
    expect(await client.jobs.in(group).get('kept')).toMatchObject({ job_id: 'kept' });
}

async function recoverA(cluster: ClusterProcesses): Promise<void> {
  const [directory, old] = [cluster.directory('a'), cluster.directory('old')];
  await rename(directory, old);
  const marker = (): Promise<Buffer> => readFile(join(old, 'log', 'CURRENT'));
  const before = await marker();
  expect(await quorate(['recover', '--data-dir', old, '--to', old])).toMatchObject({ exit: 2 });
  const { exit, out } = await quorate(['recover', '--data-dir', old, '--to', directory]);
  expect(out).toMatch(/may be lost:[^]*had no vote: job\/elsewhere\n/);
  expect(exit).toBe(0);
  expect(await asked(['backup', `${old}.backup`, '--data-dir', old])).toMatchObject({
    exit: 0,
    groups: 3,
    missing: { live: ['job/elsewhere'], sealed: [] },
  });
  expect(await marker()).toEqual(before);
}

test('the survivor becomes a cluster with higher tokens, stops the old majority, and grows again', async () => {
  const cluster = await startCluster(['a', 'b', 'c']);
  const clientAt = (id: string): Client => connect(cluster.node(id).url, PATIENT);
  await createGroups(cluster);
  const kept = await cluster.write('a');
  await cluster.agreed();
  const early = ['recover', '--data-dir', cluster.directory('a'), '--to', cluster.directory('x')];
  expect(await quorate(early)).toMatchObject({ exit: 2, err: expect.stringMatching(/stop that/) });
  await cluster.kill('a');
  const lost = await tokensOf(clientAt('b'), 'late');
  await Promise.all(['b', 'c'].map((id) => cluster.kill(id)));

  await recoverA(cluster);
  await cluster.start('a');
  await expectContent(cluster.node('a').url, kept);
  const granted = await tokensOf(clientAt('a'), 'late');
  expect(Math.min(...granted)).toBeGreaterThan(Math.max(...lost));

  await Promise.all(['b', 'c'].map((id) => cluster.start(id)));
  for (const id of ['b', 'c']) {
    expect(await cluster.node(id).ended()).toMatchObject({ code: 78 });
    expect(cluster.node(id).output).toContain('`quorate recover` replaced it');
    await cluster.empty(id);
  }

  await Promise.all(['b', 'c'].map((id) => cluster.start(id)));
  await until('all vote in main', async () => (await cluster.members('a')).voters.length === 3);
  await until(
    'all vote in the group',
    async () => (await clientAt('a').cluster.raftOf(LIVE.group)).voters.length === 3,
  );
  await expectContent(cluster.node('c').url, kept);
});
