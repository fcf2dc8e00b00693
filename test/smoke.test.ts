/**
 * The whole product once, as built, in real processes: a node, a cluster, the command line. What happens to it under
 * faults is in `test/end-to-end`.
 */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../src/client/client.ts';
import { isReady } from './support/processes/refused.ts';
import { ClusterCommand, isAlive } from './support/processes/cluster-command.ts';
import { ClusterProcesses } from './support/processes/cluster-processes.ts';
import { until } from './support/condition.ts';
import { digestOf, offlineDigest } from './support/processes/digest.ts';
import { temporaryFolder } from './support/folder.ts';
import { NodeProcess } from './support/processes/node-process.ts';
import { quorate } from './support/processes/quorate-command.ts';

test('a killed node starts again with everything it acknowledged, and its log replays to the same state', async () => {
  const directory = join(await temporaryFolder(), 'data');
  const node = await NodeProcess.start({ directory });
  const work_id = 'w1';
  const { work } = connect(node.url);
  await work.add({ work_id });
  const [claimed] = await work.claim({ node_id: 'gpu-7', lease_seconds: 3_600 });
  await node.kill();

  const again = await NodeProcess.start({ directory });
  const { work: after } = connect(again.url);
  expect(await after.get(work_id)).toMatchObject({ status: 'claimed' });
  await after.complete(claimed!);
  const standing = await digestOf(again.url);
  expect(await again.stop()).toEqual({ code: 0, signal: null });
  expect(await offlineDigest(directory, standing.index)).toEqual(standing);
});

test('I1, I4: the leader is killed while clients write: writes go on, each is done once, and it catches up when it is back', async () => {
  const cluster = await ClusterProcesses.found('a', 'b', 'c');
  const first = await cluster.leader();
  const [one = '', other = ''] = cluster.ids.filter((id) => id !== first);
  const written: string[] = [];
  const writing = [one, other].map(async (at) => {
    for (let times = 0; times < 40; times++) written.push(await cluster.write(at));
  });
  await until('some are written', () => written.length > 10);
  await cluster.kill(first);
  await Promise.all(writing);
  const second = await cluster.leader();
  expect(second).not.toBe(first);

  await cluster.start(first);
  const { index } = await cluster.agreed();
  expect(index).toBeGreaterThan(written.length);
  const additions = await cluster.additions(first);
  expect([...additions.keys()].toSorted()).toEqual(written.toSorted());
  expect([...additions.values()].filter((times) => times !== 1)).toEqual([]);
});

test('quorate cluster starts three nodes that other commands can ask, and SIGTERM stops them all', async () => {
  const command = new ClusterCommand('--dir', await temporaryFolder(), '-o', 'json');
  const rows = await command.rows();
  expect(rows.map(({ node_id }) => node_id)).toEqual(['node-1', 'node-2', 'node-3']);
  await until('who leads is told', () =>
    /node-\d │ leads in term \d+: a majority voted for it/.test(command.err),
  );
  const [row] = rows as [(typeof rows)[number]];
  const { url } = row;
  await until('it is ready', () => isReady(row));
  const shown = await quorate('voters', 'show', '--url', url, '-o', 'json');
  expect((JSON.parse(shown.stdout) as { voters: unknown[] }).voters).toHaveLength(3);
  expect(await quorate('log', 'verify', '--url', url)).toMatchObject({ code: 0, stderr: '' });
  command.child.kill('SIGTERM');
  expect(await command.ended()).toBe(0);
  expect(rows.filter(({ pid }) => isAlive(pid))).toEqual([]);
});
