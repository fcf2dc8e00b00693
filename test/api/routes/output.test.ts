/** The routes for output and progress, with the tokens of two machines that play their workers by hand. */
import { expect, test } from 'vitest';
import { ADMIN, ONE, startMachineNode, TWO } from '../access/machine-node.ts';
import { bearing, TOKENS } from '../access/token-node.ts';

const READER = bearing(TOKENS.reader);

/** `gpu-1` holds `w1`. */
async function start(version = '0.3.0') {
  const { ask } = await startMachineNode();
  const data = { node_id: 'gpu-1', version, worker: { queues: ['default'] } };
  await ask.post('/v1/commands', { type: 'register_node', data }, ONE);
  await ask.post('/v1/work', { work_id: 'w1' }, ADMIN);
  const claim = await ask.post('/v1/work/claim', { node_id: 'gpu-1' }, ONE);
  const token = claim.body.token;
  const poll = async (process = 'p'): Promise<{ readonly id: string }> => {
    const polled = await ask.post(
      '/v1/nodes/gpu-1/output/poll',
      { process, wait_seconds: 30 },
      ONE,
    );
    return (polled.body['requests'] as [{ readonly id: string }])[0];
  };
  const answer = (body: object, machine = 'gpu-1', headers = ONE) =>
    ask.post(`/v1/nodes/${machine}/output/answer`, { kind: 'output', ...body }, headers);
  return { ask, token, poll, answer };
}

test('only the token of the machine that ran the attempt can answer for it', async () => {
  const { ask, token, poll, answer } = await start();
  const reading = ask.get('/v1/work/w1/output', READER);
  const request = await poll();
  expect(request).toMatchObject({ work_id: 'w1', token, offset: 0 });
  const forged = { id: request.id, text: 'forged\n', size: 7 };
  expect((await answer(forged, 'gpu-1', TWO)).status).toBe(403);
  expect((await answer(forged, 'gpu-1', READER)).status).toBe(403);
  await answer(forged, 'gpu-2', TWO);
  expect((await ask.post('/v1/nodes/gpu-1/output/poll', { process: 'q' }, TWO)).status).toBe(403);
  await answer({ id: request.id, text: 'é\n', offset: 10, size: 13 });
  expect((await reading).body).toMatchObject({
    text: 'é\n',
    skipped: 10,
    node_id: 'gpu-1',
    next: { attempt: 1, offset: 13 },
  });
  expect((await ask.get('/v1/work/w1/output', TWO)).status).toBe(403);
});

test('of two workers with one name, the one that has the attempt counts', async () => {
  const { ask, poll, answer } = await start();
  for (const process of ['p', 'q']) await ask.post('/v1/nodes/gpu-1/output/poll', { process }, ONE);
  const reading = ask.get('/v1/work/w1/output', READER);
  await answer({ id: (await poll('p')).id, kind: 'unknown' });
  await answer({ id: (await poll('q')).id, text: 'mine\n', size: 5 });
  expect((await reading).body).toMatchObject({ text: 'mine\n' });
});

test.each([
  ['unknown', 'expired', '--output-age'],
  ['off', 'not-kept', '--output-total 0'],
  ['unreadable', 'unreadable', '--state-dir'],
])('a worker that answers %s gives the reason %s', async (kind, reason, remedy) => {
  const { ask, token, poll, answer } = await start();
  await ask.post('/v1/work/w1/fail', { token }, ONE);
  const reading = ask.get('/v1/work/w1/output', READER);
  await answer({ id: (await poll()).id, kind });
  expect((await reading).body).toMatchObject({
    code: 'output-unavailable',
    reason,
    detail: expect.stringContaining(remedy),
    is_running: false,
    next: { attempt: 2, offset: 0 },
  });
});

test('a released worker is named as too old', async () => {
  const { ask } = await start('0.2.0');
  const { body } = await ask.get('/v1/work/w1/output', READER);
  expect(body).toMatchObject({ reason: 'too-old', detail: expect.stringContaining('upgrade') });
});

test('progress counts only from the holder, writes no entry, and ends with the attempt', async () => {
  const { ask, token } = await start();
  const report = (machine: string, headers: typeof ONE, more: object = {}) => {
    const items = [{ work_id: 'w1', token, fraction: 0.5, message: machine, ...more }];
    return ask.post(`/v1/nodes/${machine}/progress`, { items }, headers);
  };
  const item = async (query = '') => (await ask.get(`/v1/work/w1${query}`, READER)).body;
  const index = async () => (await ask.get('/v1/work', READER)).headers['quorate-index'];
  const before = await index();
  expect((await report('gpu-1', ONE)).body).toEqual({ ignored: [] });
  expect((await report('gpu-2', TWO)).body).toEqual({ ignored: ['w1'] });
  expect((await report('gpu-1', TWO)).status).toBe(403);
  expect((await report('gpu-1', ONE, { token: token + 1 })).body).toEqual({ ignored: ['w1'] });
  expect((await report('gpu-1', ONE, { fraction: 40 })).status).toBe(400);
  const progress = { fraction: 0.5, message: 'gpu-1' };
  expect(await item()).toMatchObject({ progress });
  expect((await ask.get('/v1/work', READER)).body.items).toMatchObject([{ progress }]);
  expect(await item(`?at=${String(before)}`)).not.toHaveProperty('progress');
  expect(await index()).toBe(before);
  await ask.post('/v1/work/w1/release', { token }, ONE);
  await ask.post('/v1/work/claim', { node_id: 'gpu-1' }, ONE);
  expect(await item()).not.toHaveProperty('progress');
});
