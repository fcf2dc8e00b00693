/** The counts that check scripts read include the machines that are no members of the cluster. */
import { expect, onTestFinished, test } from 'vitest';
import { VERSION } from '../../../src/base/version.ts';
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

test('the health of the cluster names machines with another version or little memory', async () => {
  const node = await startNode();
  onTestFinished(() => node.stop());
  const ask = new CheckedAsking(node.server);
  await ask.send('POST', '/v1/upgrade');
  for (const [node_id, version, memory_percent] of [
    ['old', '0.1.0', 20],
    ['full', VERSION, 97],
  ] as const) {
    const data = { node_id, version, reports: true };
    await ask.send('POST', '/v1/commands', { type: 'register_node', data });
    await ask.send('POST', `/v1/nodes/${node_id}/heartbeat`, { load: { memory_percent } });
  }
  expect((await ask.send('GET', '/cluster/health')).body['issues']).toMatchObject({
    code_version_mismatches: [{ node_id: 'old', version: '0.1.0', expected: VERSION }],
    memory_warnings: [{ node_id: 'full', memory_percent: 97 }],
  });
});
