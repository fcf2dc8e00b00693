/** A wait for items on real nodes, some of which die. */
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { startCluster } from '../../support/processes/fixtures.ts';

test('waits at the leader and at a follower outlast the death of the leader', async () => {
  const cluster = await startCluster(['a', 'b', 'c']);
  const leader = await cluster.leader();
  const others = cluster.ids.filter((id) => id !== leader).map((id) => cluster.node(id).url);
  const { work } = connect(others);
  await work.add({ work_id: 'w' });
  const seen: unknown[] = [];
  const waits = [[cluster.node(leader).url, ...others], others.slice(0, 1)].map((urls) =>
    connect(urls).work.wait('w', { onChange: ([item]) => seen.push(item?.status) }),
  );
  const [held] = await work.claim({ node_id: 'gpu-1' });
  await until('both follow the item', () => seen.filter((one) => one === 'claimed').length === 2);
  await cluster.kill(leader);
  await work.complete({ ...held!, result: { loss: 1 } });
  const completed = { ok: true, items: [{ result: { loss: 1 } }] };
  expect(await Promise.all(waits)).toMatchObject([completed, completed]);
  await cluster.stop();
});
