/** Every node of a cluster gives the same overview, fleet and history, also about the past. */
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { joined, type Member, startCluster } from '../running-cluster.ts';

async function startFleet() {
  const [leader, follower] = (await startCluster(2)) as [Member, Member];
  const client = connect(leader.node.url);
  await until(
    'machines can register',
    async () => (await leader.ask('/readyz?ignore=space')).status === 200,
  );
  await client.nodes.register({
    node_id: 'gpu-1',
    gpu_model: 'H100',
    gpu_count: 2,
    reports: true,
    worker: {},
  });
  await leader.ask('/v1/work', { work_id: 'train', requires: { min_gpus: 1 } });
  const claim = { node_id: 'gpu-1', work_id: 'train', lease_seconds: 3600 };
  const before = Number((await leader.ask('/v1/work/claim', claim)).body['index']);
  const items = ['a', 'b', 'c'].map((work_id) => ({ work_id, queue: 'unserved' }));
  const after = Number((await leader.ask('/v1/work/batch', { items })).body['index']);
  await until(
    'the follower has all entries',
    () => follower.node.main.machine.position.index >= after,
  );
  return { leader, follower, client, before, atFollower: connect(follower.node.url).overview };
}

test('a follower shows loads, alerts with their items, and the history that the leader shows', async () => {
  const { follower, client, before, atFollower } = await startFleet();
  await client.nodes.report('gpu-1', { load: { cpu_percent: 42 } });
  // A follower leaves out the load if the leader takes a second to send it.
  await expect
    .poll(async () => (await atFollower.fleet({ gpus: 'free' })).items)
    .toMatchObject([
      {
        node_id: 'gpu-1',
        gpu_use: [1000, 0],
        items: [{ work_id: 'train' }],
        load: { cpu_percent: 42 },
      },
    ]);
  expect((await atFollower.fleet({ alert: 'machines-dead' })).items).toEqual([]);

  const { alert_id } = (await atFollower.get()).alerts.find(
    ({ kind }) => kind === 'items-blocked',
  )!;
  const first = await atFollower.items(alert_id, { limit: 2 });
  const rest = await atFollower.items(alert_id, { cursor: first.cursor! });
  expect([...first.items, ...rest.items].map(({ work_id }) => work_id)).toEqual(['a', 'b', 'c']);
  // The process that reads the past has a low priority, and starts slowly beside other tests.
  expect(await atFollower.get({ at: before, timeoutMs: 600_000 })).toMatchObject({
    alerts: [],
    gpus: [{ in_use: 1 }],
  });

  const window = { since: '1h', until: Date.now() };
  for (const { overview } of [client, connect(follower.node.url)])
    await until(
      'the log is read',
      async () => (await overview.activity()).steps.at(-1)?.waiting === 3,
    );
  const timeline = await atFollower.timeline(window);
  expect(timeline).toMatchObject({
    leaders: [{ node_id: 'n1' }],
    items: [{ attempts: [{ work_id: 'train' }] }],
  });
  expect(await client.overview.timeline(window)).toEqual(timeline);
  expect(await client.overview.activity(window)).toEqual(await atFollower.activity(window));
  expect((await follower.ask(`/v1/activity?since=${window.until}&until=1h`)).status).toBe(400);
});

test('the full disk of another node, and then its absence, are alerts', async () => {
  const [leader] = (await startCluster(2)) as [Member];
  const third = await joined(leader, 'n3', { DISK_THROTTLE: '0.0001', DISK_REJECT: '0.0002' });
  const { overview } = connect(leader.node.url);
  const has = async (id: string) =>
    (await overview.get()).alerts.some(({ alert_id }) => alert_id === id);
  await until('the disk is reported', () => has('disk-full.n3'));
  await third.node.stop();
  // A voter that takes a second to answer is missed too, for that moment.
  await expect
    .poll(async () => (await overview.get()).alerts[0]?.summary)
    .toBe('the voter n3 is missing');
});
