/** No response presents another holder's grant as the caller's, and only the holder finishes an item. */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { CheckedAsking } from '../../openapi/described.ts';
import type { Row, Said } from '../ask.ts';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';

let node: RunningNode;
let ask: CheckedAsking;
beforeEach(async () => {
  node = await startNode();
  ask = new CheckedAsking(node.server);
  await ask.post('/v1/work', { work_id: 'w', work_type: 'selfplay' });
});
afterEach(() => node.stop());

const KEY = { 'idempotency-key': 'once' };

async function claim(node_id: string): Promise<number> {
  return (await ask.post('/v1/work/claim', { node_id, work_id: 'w' })).body.token;
}

async function item(): Promise<Said['body']> {
  return (await ask.get('/v1/work/w')).body;
}

const CLAIMS: Readonly<Record<string, () => Promise<readonly unknown[]>>> = {
  'by filter': async () => (await ask.post('/v1/work/claim', { node_id: 'a' }, KEY)).body.claimed,
  'by id': async () =>
    (await ask.post('/v1/work/claim', { node_id: 'a', work_id: 'w' }, KEY)).body.claimed,
  'at /work/claim': async () =>
    [(await ask.get('/work/claim?node_id=a', KEY)).body['work'] ?? []].flat(),
  'at /work/claim_batch': async () =>
    (await ask.get('/work/claim_batch?node_id=a', KEY)).body.items,
};

describe.each(Object.entries(CLAIMS))('a repeated claim %s', (_name, repeat) => {
  test.each(['a', 'b'])('leaves out an item that %s has claimed since', async (next) => {
    const [{ token }] = (await repeat()) as [Row];
    expect(await repeat()).toMatchObject([{ work_id: 'w', token }]);
    await ask.post('/v1/work/w/release', { token });
    expect(await repeat()).toEqual([]);
    await claim(next);
    expect(await repeat()).toEqual([]);
  });

  test('leaves out an item that is finished or purged', async () => {
    const [{ token }] = (await repeat()) as [Row];
    await ask.post('/v1/work/w/complete', { token });
    expect(await repeat()).toEqual([]);
    await ask.post('/v1/queues/default/purge', { statuses: ['completed'] });
    expect((await ask.get('/v1/work/w')).status).toBe(404);
    expect(await repeat()).toEqual([]);
  });
});

test('a repeated claim of several items keeps those that are still held', async () => {
  await ask.post('/v1/work', { work_id: 'kept' });
  const request = { node_id: 'a', filter: { max: 2 } };
  const { token, results } = (await ask.post('/v1/work/claim', request, KEY)).body;
  await ask.post('/v1/work/w/release', { token });
  await claim('b');
  const { body } = await ask.post('/v1/work/claim', request, KEY);
  expect(body).toMatchObject({ token, results, claimed: [{ work_id: 'kept', token }] });
});

describe.each(['start', 'complete', 'fail'])('POST /work/%s', (verb) => {
  const report = (node_id: string, headers = {}): Promise<Said> =>
    ask.post(`/work/${verb}`, { work_id: 'w', node_id }, headers);

  test('refuses a node that never held the item', async () => {
    await claim('a');
    expect((await report('b')).body).toMatchObject({ code: 'stale-token', holder: 'a' });
    expect(await item()).toMatchObject({ status: 'claimed' });
    expect((await report('a')).status).toBe(200);
  });

  test('sees a claim that this node applies only during the request', async () => {
    await ask.post('/v1/work/w/release', { token: await claim('b') });
    vi.spyOn(node.group, 'read').mockImplementationOnce(async () => {
      await claim('a');
      return node.group.read();
    });
    expect((await report('a')).status).toBe(200);
  });

  test('answers a retry as the first request, and only for the same node', async () => {
    const token = await claim('a');
    await report('a', KEY);
    await ask.post('/v1/work/w/release', { token });
    const before = await item();
    const again = await report('a', KEY);
    expect([again.status, again.headers['idempotency-replayed']]).toEqual([200, 'true']);
    expect((await report('b', KEY)).body.code).toBe('idempotency-mismatch');
    expect((await item()).changed_index).toBe(before.changed_index);
  });
});

test('every door refuses the token of a gate until the upgrade is finished, and that of a replaced gate after it', async () => {
  await node.group.propose({ type: 'raise_rules_version', data: { version: 2 } }, 'control');
  await ask.put('/v1/jobs/j');
  const lead = (): Promise<Said> => ask.put('/v1/jobs/j/leader', { leader_id: 'g' });
  const { token } = (await lead()).body;
  await lead();
  const attempts = (): Promise<readonly Said[]> =>
    Promise.all([
      ask.put('/v1/jobs/j', { token, status: 'failed' }),
      ask.send('DELETE', `/v1/jobs/j?token=${token}`),
      ask.post('/v1/commands', { type: 'delete_job', data: { job_id: 'j', token } }),
    ]);
  for (const { text } of await attempts()) expect(text).toContain('needs rules version 3');
  await node.group.propose({ type: 'raise_rules_version', data: { version: 3 } }, 'control');
  for (const { body } of await attempts()) expect(body.code).toBe('stale-token');
  expect((await ask.get('/v1/jobs/j')).body['status']).toBe('submitted');
});

describe('/raft/lock', () => {
  const acquire = async (owner: string, headers = {}): Promise<Said['body']> =>
    (await ask.post('/raft/lock/l', { owner }, headers)).body;
  const release = async (query: string, headers = {}): Promise<unknown> =>
    (await ask.send('DELETE', `/raft/lock/l?${query}`, undefined, headers)).body['released'];

  test.each(['a', 'b'])('tells a retry that the lock went to %s since', async (holder) => {
    const { token } = await acquire('a', KEY);
    expect(await acquire('a', KEY)).toMatchObject({ acquired: true, token });
    await release('owner=a');
    expect(await acquire('a', KEY)).toMatchObject({ acquired: false, holder: '' });
    await acquire(holder);
    expect(await acquire('a', KEY)).toMatchObject({ acquired: false, holder });
  });

  test('does not release a newer grant of the same owner for an older token', async () => {
    const [older, newer] = [await acquire('a'), await acquire('a')];
    expect(await release(`owner=a&token=${older.token}`)).toBe(false);
    expect(await release(`owner=a&token=${newer.token}`)).toBe(true);
  });

  test('answers a repeated release as the first one, and keeps a newer grant', async () => {
    await acquire('a');
    expect(await release('owner=a', KEY)).toBe(true);
    const { token } = await acquire('a');
    expect(await release('owner=a', KEY)).toBe(true);
    expect((await ask.get('/v1/locks/l')).body.token).toBe(token);
  });
});
