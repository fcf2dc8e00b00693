import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Fields } from '../../../src/api/compat/legacy-route.ts';
import { CheckedAsking } from '../../openapi/described.ts';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';

let node: RunningNode;
let ask: CheckedAsking;
beforeAll(async () => {
  node = await startNode();
  ask = new CheckedAsking(node.server);
});
afterAll(() => node.stop());

async function claimedBy(node_id: string): Promise<Fields> {
  const { body } = await ask.get(`/work/claim?node_id=${node_id}`);
  return body['work'] as Fields;
}

test('an item that was claimed twice takes the word of its node, not that of the one before', async () => {
  const { body: added } = await ask.post('/work/add', { work_type: 'selfplay' });
  const { work_id } = added;
  await claimedBy('slow');
  const { body: held } = await ask.get(`/v1/work/${String(work_id)}`);
  await ask.post(`/v1/work/${String(work_id)}/release`, { token: held.token });
  const work = await claimedBy('quick');
  expect(work).toMatchObject({ work_id, claimed_by: 'quick', status: 'claimed' });

  for (const late of [{}, { node_id: 'slow' }]) {
    const { status, body } = await ask.post('/work/complete', { work_id, ...late });
    expect(status).toBe(409);
    expect(body).toMatchObject({ code: 'stale-token', holder: 'quick', error: body['detail'] });
    expect(body['timestamp']).toBeGreaterThan(1e9);
  }
  const done = await ask.post('/work/complete', {
    work_id,
    node_id: 'quick',
    result: { games: 1 },
  });
  expect(done.body).toEqual({ status: 'completed', work_id });
});

test('unknown fields are ignored, and a missing one is named', async () => {
  const added = await ask.post('/work/add?verbose=1', {
    force: true,
    priority: 7,
    timeout_seconds: 0.5,
  });
  expect(added.body).toMatchObject({ status: 'added', work_type: 'selfplay', priority: 7 });
  const refused = await ask.post('/work/cancel', { id: added.body['work_id'] });
  expect(refused.status).toBe(400);
  expect(refused.body.errors).toMatchObject([{ pointer: '/work_id' }]);
  await ask.post('/work/cancel', { work_id: added.body['work_id'] });
});

test('claims are only for those who mean them: no HEAD, no page of another site', async () => {
  await ask.post('/work/add', {});
  const head = await node.server.inject({ method: 'HEAD', url: '/work/claim?node_id=n' });
  expect(head.statusCode).toBe(405);
  const image = await ask.get('/work/claim?node_id=n', { 'sec-fetch-site': 'cross-site' });
  expect(image.body.code).toBe('forbidden');
  const { body } = await ask.get('/work/status');
  expect(body.by_status).toMatchObject({ pending: 1, claimed: 0 });
  expect(await claimedBy('n')).toMatchObject({ status: 'claimed' });
  expect((await ask.get('/work/claim?node_id=n')).body).toEqual({ status: 'no_work_available' });
});

test('the history begins with what was over last', async () => {
  const ids: unknown[] = [];
  for (let count = 0; count < 3; count++) {
    const { body } = await ask.post('/work/add', {});
    await ask.post('/work/cancel', { work_id: body['work_id'] });
    ids.unshift(body['work_id']);
  }
  const { body } = await ask.get('/work/history?limit=2&status=cancelled');
  expect((body['history'] as readonly Fields[]).map(({ work_id }) => work_id)).toEqual(
    ids.slice(0, 2),
  );
});

test('a lock belongs to the node that is asked, or to the owner that is named', async () => {
  expect((await ask.post('/raft/lock/gate')).body).toMatchObject({ acquired: true, holder: 'n1' });
  expect((await ask.post('/raft/lock/gate', {})).body).toMatchObject({ acquired: true });
  const other = await ask.post('/raft/lock/gate', { owner: 'ann' });
  expect(other.body).toMatchObject({ acquired: false, holder: 'n1', lock_name: 'gate' });
  expect((await ask.send('DELETE', '/raft/lock/gate?owner=ann')).body['released']).toBe(false);
  expect((await ask.send('DELETE', '/raft/lock/gate')).body['released']).toBe(true);
  expect((await ask.post('/raft/lock/gate', { owner: 'ann' })).body['acquired']).toBe(true);
});

test('a batch that is repeated with its key returns the ids of the first request', async () => {
  const send = () =>
    ask.post('/work/add_batch', { items: [{}, {}] }, { 'idempotency-key': 'batch' });
  const first = await send();
  expect(first.body).toMatchObject({ count: 2 });
  expect((await send()).body).toEqual(first.body);
});
