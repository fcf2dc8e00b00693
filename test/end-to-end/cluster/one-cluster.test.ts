/** The first node of a grown cluster starts on an empty directory with its old settings. */
import { describe, expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { launchNode, planCluster } from '../../support/processes/fixtures.ts';
import { until } from '../../support/condition.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import type { NodeProcess } from '../../support/processes/node-process.ts';

type Settings = Readonly<Record<string, string>>;

const CLUSTER_SECRET = 'the secret of these tests';

/** Node `a` ran alone and was joined by `b` and `c`. Then it lost its directory. */
async function clusterWithoutFirstNode(shared: Settings = {}) {
  const [a, b, c] = (await freePorts(3)).map(String) as [string, string, string];
  const JOIN = `127.0.0.1:${a}`;
  const settings = {
    a: { CLUSTER_SECRET, ...shared, RAFT_PORT: a },
    b: { CLUSTER_SECRET, ...shared, RAFT_PORT: b, JOIN },
    c: { CLUSTER_SECRET, ...shared, RAFT_PORT: c, JOIN },
  };
  const cluster = await planCluster();
  const start = (...ids: readonly (keyof typeof settings)[]): Promise<unknown> =>
    Promise.all(ids.map((id) => cluster.start(id, settings[id])));
  await cluster.start('a', shared);
  await cluster.node('a').stop();
  await start('a', 'b', 'c');
  await until('a warns', () => cluster.node('a').output.includes('settings_name_no_other_voter'));
  // The log holds the random port of a's first run until a has announced the new one.
  for (const id of ['b', 'c'])
    await until(`all vote, and ${id} has the new address of a`, async () => {
      const { voters } = await connect(cluster.node(id).url).cluster.raft();
      return voters.length === 3 && voters.some(({ addresses }) => addresses.includes(JOIN));
    });
  await cluster.node('a').stop();
  await cluster.empty('a');
  await until('ann has the lock', async () => (await lock(cluster.node('b'), 'ann')) < 300);
  return { cluster, settings, start };
}

async function lock({ url }: NodeProcess, owner: string): Promise<number> {
  const response = await fetch(`${url}/v1/locks/deploy?timeout=200ms`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ owner }),
  });
  await response.arrayBuffer();
  return response.status;
}

test('it rejoins the running members, and never grants their lock meanwhile', async () => {
  const { cluster, start } = await clusterWithoutFirstNode();
  await start('a');
  const status = await until('a decides on the lock', async () => {
    const status = await lock(cluster.node('a'), 'bob');
    return status < 500 && status;
  });
  expect(status).toBe(409);
  await until('a votes', async () => (await cluster.members('a')).voters.join() === 'a,b,c');
});

describe.each<[string, Settings]>([
  ['without CLUSTER_ID', {}],
  ['with CLUSTER_ID', { CLUSTER_ID: 'fleet' }],
])('while the members are down, %s', (_, shared) => {
  test('it founds a cluster, stops when they return, and stays stopped', async () => {
    const { cluster, settings, start } = await clusterWithoutFirstNode(shared);
    await Promise.all([cluster.kill('b'), cluster.kill('c')]);
    await start('a');
    await cluster.ready('a');
    await start('b', 'c');
    expect(await cluster.node('a').ended()).toMatchObject({ code: 78 });
    expect(cluster.node('a').output).toMatch(/began a second cluster: .* --join 127\.0\.0\.1:\d+/);
    await until('ann keeps the lock', async () => (await lock(cluster.node('c'), 'bob')) === 409);

    await cluster.stop();
    const directory = cluster.directory('a');
    const again = launchNode({ directory, nodeId: 'a', settings: settings.a });
    expect(await again.ended()).toMatchObject({ code: 78 });
    expect(again.output).toMatch(/began a second cluster/);
    expect(again.output).not.toMatch(/"listening"/);
  });
});
