import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { startCluster } from '../../support/processes/fixtures.ts';

const IDS = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i', 'j'];

test('ten voters found a cluster and a group; six of them suffice, and five do not', async () => {
  const cluster = await startCluster(IDS, { settings: { CONSENSUS_MODE: 'bully' } });
  const client = connect(cluster.node('a').url, { timeoutMs: 120_000 });
  expect((await cluster.members('a')).voters).toEqual(IDS);
  await cluster.change('a', '/v1/voters', { voters: IDS.slice(0, 9), learners: ['j'] });
  await cluster.change('a', '/v1/voters', { voters: IDS });
  await client.groups.create({ id: 'job/1', kind: 'job' });
  const group = await until('the group is founded', async () => {
    const response = await fetch(`${cluster.node('a').url}/v1/raft?group=job/1`);
    return response.ok && ((await response.json()) as { readonly voters: readonly unknown[] });
  });
  expect(group.voters).toHaveLength(IDS.length);
  const before = await cluster.write('a');

  await Promise.all(IDS.slice(6).map((id) => cluster.kill(id)));
  await cluster.write('a');
  expect(await cluster.reads('b', before)).toBe(200);
  expect(await client.cluster.status()).toMatchObject({
    voters_alive: 6,
    voter_quorum_size: 6,
    voter_quorum_ok: true,
  });

  await cluster.kill('f');
  await until('nobody leads', async () => (await cluster.members('a')).leader === null);
  expect(await client.cluster.status()).toMatchObject({ voters_alive: 5, voter_quorum_ok: false });
});
