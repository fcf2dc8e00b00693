/** A node that was removed from the members and goes on running: what it is told, and that it is quiet. */
import { expect, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { startCluster } from '../../support/processes/fixtures.ts';
import { until } from '../../support/condition.ts';
import { quorate } from '../../support/processes/quorate-command.ts';

/** How often the node looks, once a second, whether it still takes part: the length of the observation. */
const LOOKS = 5;

function clientOf(cluster: ClusterProcesses, id: string): Client['cluster'] {
  return connect(cluster.node(id).url).cluster;
}

async function untilRemoved(cluster: ClusterProcesses, id: string): Promise<unknown> {
  const raft = await until(`${id} says that it was removed`, async () => {
    const shown = await clientOf(cluster, id).raft();
    return shown.role === 'removed' && shown;
  });
  return raft.removed;
}

async function loop(cluster: ClusterProcesses, id: string, name: string) {
  const { background_loops: loops } = await clientOf(cluster, id).status();
  return loops.find((each) => each.name === name)!;
}

async function looks(cluster: ClusterProcesses, id: string): Promise<number> {
  return (await loop(cluster, id, 'standing')).runs!;
}

test('a voter that is removed and goes on running says so, says what to do, and disturbs nobody', async () => {
  const cluster = await startCluster(['a', 'b', 'c']);
  const leader = await cluster.leader();
  const [gone = '', other = ''] = cluster.ids.filter((id) => id !== leader);
  await cluster.write(gone);
  await cluster.agreed();
  await cluster.change(leader, '/v1/voters', { voters: [leader, other] });
  await until('it is out', async () => (await cluster.members(leader)).voters.length === 2);
  expect(await untilRemoved(cluster, gone)).toEqual({ index: expect.any(Number) });

  const node = cluster.node(gone);
  const client = connect(node.url);
  await expect(client.cluster.ready()).rejects.toMatchObject({
    status: 503,
    detail: expect.stringMatching(
      /removed from the members by entry \d+; stop it, or start it with an/,
    ),
  });
  const health = await client.request({ method: 'GET', path: '/health' });
  expect(health).toMatchObject({ role: 'removed', healthy: true });
  expect(await client.cluster.status()).toMatchObject({
    group: { role: 'removed' },
    removed: { index: expect.any(Number) },
  });
  for (const words of [['status'], ['raft', 'status']]) {
    const { code, stdout } = await quorate(...words, '--url', node.url);
    expect(code).toBe(1);
    expect(stdout).toMatch(/removed from the members by entry \d+: stop it/);
  }
  expect(node.output.match(/removed_from_members/g)).toHaveLength(1);

  // It asks for no votes: its term does not grow while it runs on, nor does a line in its log say that it asked.
  const { term } = await client.cluster.raft();
  const asked = node.output.match(/candidate/g)?.length;
  const enough = (await looks(cluster, gone)) + LOOKS;
  await until('it has run on', async () => {
    expect((await client.cluster.raft()).term).toBe(term);
    return (await looks(cluster, gone)) >= enough;
  });
  expect(node.output.match(/candidate/g)?.length).toBe(asked);

  // A life later it is still none of them, and is told again.
  await node.stop();
  await cluster.start(gone);
  await untilRemoved(cluster, gone);
  await cluster.write(leader);
  expect((await cluster.members(leader)).leader).toBe(leader);
});

test('a node that P2P_VOTERS leaves out stays a learner; removed, it stays away', async () => {
  const cluster = await startCluster(['a', 'b', 'c']);
  const PEERS = `a@127.0.0.1:1:${cluster.address('a').split(':')[1]}`;
  await cluster.start('h', { JOIN: cluster.address('a'), PEERS, P2P_VOTERS: 'a' });
  await until(
    'h is content',
    async () => (await loop(cluster, 'h', 'joining')).status === 'stopped',
  );
  const { voters, learners, leader } = await cluster.members('h');
  expect([voters.length, learners]).toEqual([3, ['h']]);
  await cluster.change(leader!, '/v1/voters', { voters, learners: [] });
  await untilRemoved(cluster, 'h');
  expect((await cluster.members(leader!)).learners).toEqual([]);
});

test('a voter that becomes a learner still takes writes; removed, it does not go on believing in its leader', async () => {
  const cluster = await startCluster(['a']);
  await cluster.start('b', { JOIN: cluster.address('a') });
  await until('b votes', async () => (await loop(cluster, 'b', 'joining')).status === 'stopped');
  await cluster.change('a', '/v1/voters', { voters: ['a'], learners: ['b'] });
  await until('b learns', async () => (await cluster.members('b')).role === 'learner');
  // Until then it has what is written, and its own clients write.
  expect(await cluster.reads('a', await cluster.write('b'))).toBe(200);
  await cluster.change('a', '/v1/voters', { voters: ['a'], learners: [] });
  await untilRemoved(cluster, 'b');
  await expect(clientOf(cluster, 'b').ready()).rejects.toMatchObject({ status: 503 });
});
