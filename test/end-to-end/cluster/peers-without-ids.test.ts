/** Nodes that know each other only by `host:port`, as the replaced orchestrator's `--peers` lists them. */
import { expect, test } from 'vitest';
import { until } from '../../support/condition.ts';
import { planCluster } from '../../support/processes/fixtures.ts';
import { freePorts } from '../../support/processes/free-ports.ts';

test('they found one cluster when all have answered, and a later node joins through one of them', async () => {
  const ports = (await freePorts(4)).map(String);
  const PEERS = ports
    .slice(0, 3)
    .map((port) => `localhost:${port}`)
    .join(',');
  const cluster = await planCluster();
  await Promise.all(['a', 'b'].map((id, at) => cluster.start(id, { PEERS, P2P_PORT: ports[at]! })));
  await until('a waits for the third address', () =>
    cluster.node('a').output.includes(`waiting for ws://localhost:${ports[2]} to found`),
  );
  expect((await cluster.members('a')).voters).toEqual([]);

  await cluster.start('c', { PEERS, P2P_PORT: ports[2]! });
  await cluster.ready('c');
  const work_id = await cluster.write('c');
  expect((await cluster.members('c')).voters).toEqual(['a', 'b', 'c']);

  const leader = await cluster.leader();
  const follower = ['a', 'b', 'c'].find((id) => id !== leader)!;
  await cluster.start('d', {
    PEERS: cluster.node(follower).url,
    P2P_PORT: ports[3]!,
    P2P_VOTERS: 'a,b,c',
  });
  await cluster.ready('d');
  expect(await cluster.reads('d', work_id)).toBe(200);
  expect(await cluster.members('d')).toMatchObject({ voters: ['a', 'b', 'c'], learners: ['d'] });
});
