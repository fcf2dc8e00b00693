/** Heartbeats of nodes over HTTP. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ListedNode } from '../../../src/client/client.ts';
import { CheckedAsking } from '../../openapi/described.ts';
import { type Member, startCluster } from '../running-cluster.ts';
import { type RunningNode, startNode, until } from '../../support/api/running-node.ts';

let node: RunningNode;
let ask: CheckedAsking;
beforeAll(async () => {
  node = await startNode();
  ask = new CheckedAsking(node.server);
  await ask.send('POST', '/v1/upgrade');
  const data = { node_id: 'gpu-1', reports: true };
  await ask.send('POST', '/v1/commands', { type: 'register_node', data });
});
afterAll(() => node.stop());

test('a report is heard, and writes nothing', async () => {
  const before = node.group.machine.position.index;
  const load = { cpu_percent: 12.5, load_average_1m: 0.4 };
  const { status, body } = await ask.send('POST', '/v1/nodes/gpu-1/heartbeat', { load });
  expect([status, body]).toEqual([
    200,
    { node_id: 'gpu-1', is_drained: false, interval_ms: 5_000 },
  ]);
  expect(node.group.machine.position.index).toBe(before);
  const listed = await ask.send('GET', '/v1/nodes');
  expect(listed.body['items']).toContainEqual(
    expect.objectContaining({ node_id: 'gpu-1', load: expect.objectContaining(load) }),
  );
});

test('a machine shows its GPU memory and its load score, which ignores GPU and disk', async () => {
  const load = { cpu_percent: 45, memory_percent: 60, gpu_memory_percent: 80, disk_percent: 75 };
  const listed = async (sent: object): Promise<unknown> => {
    await ask.send('POST', '/v1/nodes/gpu-1/heartbeat', { load: sent });
    return (await ask.send('GET', '/v1/nodes')).body['items'];
  };
  expect(await listed(load)).toMatchObject([{ load, load_score: 60 }]);
  expect(await listed({ ...load, load_average_1m: 7.2 })).toMatchObject([{ load_score: 72 }]);
});

test('a report with nonsense figures is refused, field by field', async () => {
  const load = { cpu_percent: 250, memory_percent: -1, load_average_1m: 'much', colour: 7 };
  const { status, body } = await ask.send('POST', '/v1/nodes/gpu-1/heartbeat', { load });
  const faults = body['errors'] as readonly { readonly pointer: string }[];
  expect(status).toBe(400);
  expect(faults.map(({ pointer }) => pointer)).toEqual([
    '/load/cpu_percent',
    '/load/memory_percent',
    '/load/load_average_1m',
    '/load/colour',
  ]);
});

test('a node that nobody registered is told so, and so is another machine of the same name', async () => {
  const unknown = await ask.send('POST', '/v1/nodes/gpu-2/heartbeat', {});
  expect(unknown).toMatchObject({ status: 404, body: { code: 'not-found', node_id: 'gpu-2' } });
  await ask.send('POST', '/v1/nodes/gpu-1/heartbeat', { machine: 'one at 10.0.0.1' });
  const second = await ask.send('POST', '/v1/nodes/gpu-1/heartbeat', {
    machine: 'two at 10.0.0.2',
  });
  expect(second.status).toBe(409);
});

/** The load of gpu-1. */
async function loadSeenBy(member: Member): Promise<unknown> {
  const { items } = (await member.ask('/v1/nodes')).body;
  const nodes = items as readonly ListedNode[];
  return nodes.find(({ node_id }) => node_id === 'gpu-1')?.load;
}

test('any node of a cluster takes a report, and carries it to the leader', async () => {
  const nodes = await startCluster(2);
  const follower = nodes[1];
  const data = { node_id: 'gpu-1', reports: true };
  await until('the newest rules are in force', async () => {
    const { status } = await follower!.ask('/v1/commands', { type: 'register_node', data });
    return status === 200;
  });
  expect(await follower!.ask('/v1/nodes/gpu-1/heartbeat', {})).toMatchObject({
    status: 200,
    body: { node_id: 'gpu-1', is_drained: false },
  });
  expect((await follower!.ask('/v1/nodes/gpu-2/heartbeat', {})).status).toBe(404);
  // The follower fetches the load from the leader, and leaves it out if that takes a second.
  await expect
    .poll(() => Promise.all(nodes.map((each) => loadSeenBy(each))))
    .toMatchObject([{ cpu_percent: 0 }, { cpu_percent: 0 }]);
});
