import { expect, onTestFinished, test, vi } from 'vitest';
import { CheckedAsking } from '../../openapi/described.ts';
import { startCluster } from '../running-cluster.ts';
import { startNode } from '../../support/api/running-node.ts';

async function asking(): Promise<CheckedAsking> {
  const node = await startNode();
  onTestFinished(() => node.stop());
  return new CheckedAsking(node.server);
}

/** Leaves one item failed for good, one completed and one waiting. */
async function someWork(ask: CheckedAsking): Promise<void> {
  for (const work_id of ['bad', 'good', 'new']) await ask.post('/v1/work', { work_id });
  for (const [work_id, verb, said] of [
    ['bad', 'fail', { retryable: false }],
    ['good', 'complete', {}],
  ] as const) {
    const { body } = await ask.post('/v1/work/claim', { node_id: 'n', work_id });
    await ask.post(`/v1/work/${work_id}/${verb}`, { token: body.token, ...said });
  }
}

test('stale work is flushed: what failed is gone, everything else stays', async () => {
  const ask = await asking();
  await someWork(ask);
  const one = await ask.post('/work/flush_stale?work_type=training');
  expect(one.status).toBe(400);
  expect(one.body.errors).toMatchObject([{ pointer: '/query/work_type' }]);

  const { body } = await ask.post('/work/flush_stale');
  expect(body).toMatchObject({ status: 'flushed', items_flushed: 1, remaining: 0 });
  expect((await ask.get('/v1/work')).body.items.map(({ work_id }) => work_id)).toEqual([
    'good',
    'new',
  ]);
});

test('the statistics of dispatching count claims and items', async () => {
  const ask = await asking();
  await someWork(ask);
  expect((await ask.get('/dispatch/stats')).body).toEqual({
    claim_rejection_stats: { successful_claims: 2 },
    queue_stats: { pending: 1, claimed: 0, running: 0, completed: 1, failed: 1, total_items: 3 },
    is_leader: true,
    leader_id: 'n1',
  });
});

test('nodes of the fleet are as healthy as the log says', async () => {
  const ask = await asking();
  await ask.post('/v1/upgrade');
  for (const node_id of ['n1', 'gpu-1'])
    await ask.post('/v1/commands', { type: 'register_node', data: { node_id } });
  const { body } = await ask.get('/peer-health');
  expect(body['peers']).toEqual({
    'gpu-1': { health: { peer_id: 'gpu-1', is_degraded: false, is_critical: false } },
  });
  const { body: troubled } = await ask.get('/peer-health?degraded_only=true');
  expect(troubled).toMatchObject({ peers: {}, summary: { total_peers: 0 } });
});

test('a member that is gone is critical, and its connection waits to be retried', async () => {
  const [first, second] = await startCluster(2);
  const health = async (): Promise<unknown> => (await first!.ask('/peer-health')).body;
  expect(await health()).toMatchObject({
    peers: { n2: { health: { is_critical: false }, circuit_breaker: { state: 'closed' } } },
    summary: { total_peers: 1, healthy: 1, open_breakers: 0 },
  });

  await second!.node.stop();
  const gone = {
    peers: { n2: { health: { is_critical: true }, circuit_breaker: { state: 'open' } } },
    summary: { total_peers: 1, healthy: 0, critical: 1, open_breakers: 1 },
  };
  // In between it connects: then the breaker is half open.
  await vi.waitFor(async () => expect(await health()).toMatchObject(gone), 120_000);
});

test('a test of webhooks says that there are none', async () => {
  const ask = await asking();
  const { body } = await ask.post('/webhook/test?level=info');
  expect(body).toMatchObject({ success: false, message: expect.stringContaining('No webhook') });
});
