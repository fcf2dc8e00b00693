/** The counts that check scripts read include the machines that are no members of the cluster. */
import { expect, onTestFinished, test } from 'vitest';
import { CheckedAsking } from '../../openapi/described.ts';
import { startNode, until } from '../../support/api/running-node.ts';

test('27 machines are 27 alive peers, and one that leaves no longer counts', async () => {
  const node = await startNode();
  onTestFinished(() => node.stop());
  const ask = new CheckedAsking(node.server);
  const alive = async (): Promise<unknown> =>
    (await ask.send('GET', '/status')).body['alive_peers'];
  await ask.send('POST', '/v1/upgrade');
  const ids = ['n1', ...Array.from({ length: 27 }, (_, at) => `gpu-${at}`)];
  await Promise.all(
    ids.map((node_id) =>
      ask.send('POST', '/v1/commands', { type: 'register_node', data: { node_id, reports: true } }),
    ),
  );
  expect(await alive()).toBe(27);
  expect((await ask.send('GET', '/cluster/health')).body['cluster_health']).toMatchObject({
    total_nodes: 28,
    healthy_nodes: 28,
  });
  await ask.send('POST', '/v1/nodes/gpu-0/heartbeat', {});
  await ask.send('POST', '/v1/nodes/gpu-0/heartbeat', { leaves: true });
  await until('the machine has left', async () => (await alive()) === 26);
});
