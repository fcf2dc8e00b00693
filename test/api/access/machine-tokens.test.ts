/** The token of a machine acts only under its name, and sees only its items. */
import { describe, expect, test } from 'vitest';
import type { ServedNode } from '../../../src/api/state/served-node.ts';
import { sessionKey } from '../../../src/base/session-key.ts';
import { until } from '../../support/condition.ts';
import type { Asking } from '../ask.ts';
import {
  ADMIN,
  credentialsOf,
  ONE,
  ONE_TOKEN,
  responsesTo,
  startMachineNode,
  TWO,
} from './machine-node.ts';
import { bearing, TOKENS } from './token-node.ts';

const VERBS = ['start', 'extend', 'complete', 'fail', 'release'];

/** Adds an item, lets a machine claim it, and returns the fencing token. */
async function granted(ask: Asking, work_id: string, node_id: string, claim = {}): Promise<number> {
  await ask.post('/v1/work', { work_id }, ADMIN);
  const headers = node_id === 'gpu-1' ? ONE : TWO;
  const { body } = await ask.post('/v1/work/claim', { node_id, work_id, ...claim }, headers);
  expect(body.claimed).toHaveLength(1);
  return body.token;
}

async function statusOf(ask: Asking, work_id: string): Promise<unknown> {
  return (await ask.get(`/v1/work/${work_id}`, ADMIN)).body['status'];
}

describe('names', () => {
  test('another name is refused with the cause and the remedy, and writes nothing', async () => {
    const { ask, node, listen } = await startMachineNode();
    const { index } = node.group.machine.position;
    const data = { node_id: 'gpu-2' };
    const said = await Promise.all([
      ask.post('/v1/work/claim', { ...data, wait_seconds: 30 }, ONE),
      ask.post('/v1/work/claim?dry_run=true', data, ONE),
      ask.post('/v1/commands', { type: 'claim_work', data }, ONE),
      ask.post('/v1/commands', { type: 'register_node', data }, ONE),
      ask.post('/v1/nodes/gpu-2/heartbeat', {}, ONE),
      ask.get('/v1/nodes/~gpu-2', ONE),
      ask.get('/v1/work?holder=gpu-2', ONE),
    ]);
    expect(said.map(({ status }) => status)).toEqual(said.map(() => 403));
    const commands = [{ type: 'claim_work', data }];
    const batch = await ask.post('/v1/commands/batch', { commands }, ONE);
    const streamed = await responsesTo(await listen(), [
      { kind: 'propose', type: 'claim_work', data },
      { kind: 'call', method: 'POST', path: '/v1/work/claim', body: JSON.stringify(data) },
      { kind: 'get', path: '/v1/nodes/gpu-2' },
    ]);
    for (const response of [...said, batch, ...streamed])
      expect(JSON.stringify(response)).toMatch(
        /machine gpu-1, but the request names gpu-2.*--as gpu-1/,
      );
    expect(node.group.machine.position.index).toBe(index);
  });

  test('a machine registers and reports, and gets no gossip key', async () => {
    const invitation = { keys: ['a2V5'] };
    const swim = { config: { mode: 'http' }, invitation } as unknown as ServedNode['swim'];
    const { ask } = await startMachineNode(undefined, { served: { swim } });
    const data = { node_id: 'gpu-1', roles: ['worker'], reports: true };
    await ask.post('/v1/commands', { type: 'register_node', data }, ONE);
    expect((await ask.get('/v1/nodes/gpu-1', ONE)).body['roles']).toEqual(['worker', 'no-gossip']);
    const own = await ask.post('/v1/nodes/gpu-1/heartbeat', {}, ONE);
    expect(own.body).toMatchObject({ node_id: 'gpu-1', interval_ms: 5000 });
    expect(own.text).not.toContain('a2V5');
    const ofWorker = await ask.post('/v1/nodes/gpu-1/heartbeat', {}, bearing(TOKENS.worker));
    expect(ofWorker.body['gossip']).toEqual(invitation);
  });
});

describe('commands for items', () => {
  test.each(VERBS)('%s needs the machine of the grant, not only its token', async (verb) => {
    const { ask } = await startMachineNode();
    const token = await granted(ask, 'w', 'gpu-2');
    const before = await ask.get('/v1/work/w', ADMIN);
    const stolen = await ask.post(`/v1/work/w/${verb}`, { token }, ONE);
    const guessed = await ask.post(`/v1/work/w/${verb}`, { token: token - 1 }, ONE);
    expect([stolen.body.code, guessed.body.code]).toEqual(['forbidden', 'stale-token']);
    expect(stolen.text + guessed.text).not.toContain('gpu-2');
    expect((await ask.get('/v1/work/w', ADMIN)).body.changed_index).toBe(before.body.changed_index);
    expect((await ask.post(`/v1/work/w/${verb}`, { token }, TWO)).status).toBe(200);
  });

  test('a completion that follows the grant to another machine in the log is refused', async () => {
    const { ask, node } = await startMachineNode();
    await ask.post('/v1/work', { work_id: 'w' }, ADMIN);
    const token = node.group.machine.position.index + 1;
    const claim = { node_id: 'gpu-2', work_id: 'w', filter: null, lease_seconds: 60 };
    const completion = (guess: number | null) => ({
      type: 'complete_work',
      data: { work_id: 'w', token: guess, result: {} },
      actor: 'machine/gpu-1',
    });
    const answers = await Promise.all(
      [{ type: 'claim_work', data: claim }, completion(token), completion(null)].map((command) =>
        node.group.propose(command, 'control'),
      ),
    );
    const refused = { outcome: { code: 'forbidden' } };
    expect(answers).toMatchObject([{ index: token }, refused, refused]);
    expect(await statusOf(ask, 'w')).toBe('claimed');
  });

  test('an extension of several items tells the machine which it does not hold', async () => {
    const { ask } = await startMachineNode();
    const items = [
      { work_id: 'mine', token: await granted(ask, 'mine', 'gpu-1') },
      { work_id: 'theirs', token: await granted(ask, 'theirs', 'gpu-2') },
      { work_id: 'none', token: 1 },
    ];
    const { body } = await ask.post('/v1/work/extend', { items }, ONE);
    expect(body.results).toMatchObject([
      { ok: true },
      { code: 'forbidden' },
      { code: 'stale-token' },
    ]);
    expect(body.facts).toMatchObject([{ work_id: 'mine' }]);
  });

  test('only the last holder completes an item late, and recognises the repetition', async () => {
    const { ask } = await startMachineNode();
    const token = await granted(ask, 'w', 'gpu-1', { lease_seconds: 1, keep_lease: true });
    await until('the lease has ended', async () => (await statusOf(ask, 'w')) === 'pending');
    const late = (headers: typeof ONE) =>
      ask.post('/v1/work/w/complete', { token, late: true }, headers);
    expect((await late(TWO)).body.code).toBe('stale-token');
    expect((await ask.get('/v1/work/w', ONE)).body['status']).toBe('pending');
    expect((await late(ONE)).status).toBe(200);
    expect((await late(ONE)).body).toMatchObject({ current_status: 'completed', token });
    expect((await ask.get('/v1/work/w', ONE)).body).toMatchObject({ status: 'completed', token });
  });

  test('responses name no foreign item or holder', async () => {
    const { ask, listen } = await startMachineNode();
    const tokens = [await granted(ask, 'a', 'gpu-1'), await granted(ask, 'b', 'gpu-1')];
    for (const id of ['a', 'b'])
      await ask.post('/v1/work', { work_id: `secret-${id}`, depends_on: [id] }, ADMIN);
    await granted(ask, 'theirs', 'gpu-2');
    const dry = await ask.post('/v1/work/a/complete?dry_run=true', { token: tokens[0] }, ONE);
    const done = await ask.post('/v1/work/a/complete', { token: tokens[0] }, ONE);
    const data = { work_id: 'b', token: tokens[1] };
    const [streamed] = await responsesTo(await listen(), [
      { kind: 'propose', type: 'complete_work', data },
    ]);
    for (const response of [dry.body, done.body, streamed])
      expect(response).toMatchObject({ facts: [{ type: 'work_completed' }] });
    const claim = await ask.post('/v1/work/claim', { node_id: 'gpu-1', work_id: 'theirs' }, ONE);
    expect(claim.status).toBe(409);
    expect(claim.text).not.toContain('gpu-2');
    const probe = await ask.post('/v1/work/theirs/start', {}, { ...ONE, 'if-match': '"1"' });
    expect(probe.body.code).toBe('forbidden');
  });

  test('rules that do not check ownership refuse claims and completions', async () => {
    const { ask } = await startMachineNode(2);
    await ask.post('/v1/work', { work_id: 'w' }, ADMIN);
    const claim = await ask.post('/v1/work/claim', { node_id: 'gpu-1' }, ONE);
    await ask.post('/v1/work/claim', { node_id: 'gpu-2' }, ADMIN);
    const completion = await ask.post('/v1/work/w/complete', {}, ONE);
    expect([claim.body.code, completion.body.code]).toEqual([
      'upgrade-required',
      'upgrade-required',
    ]);
    expect(await statusOf(ask, 'w')).toBe('claimed');
  });
});

describe('reads', () => {
  test('a foreign item looks like one that does not exist', async () => {
    const { ask, listen } = await startMachineNode();
    const absent = await ask.get('/v1/work/theirs', ONE);
    await granted(ask, 'mine', 'gpu-1');
    const token = await granted(ask, 'theirs', 'gpu-2');
    await ask.post('/v1/work', { work_id: 'waiting' }, ADMIN);
    const foreign = await ask.get('/v1/work/theirs', { ...ONE, 'if-none-match': `"${token}"` });
    expect([foreign.status, foreign.text, foreign.headers.etag]).toEqual([
      404,
      absent.text,
      undefined,
    ]);
    const paths = ['', '?status=pending', '?work_id=theirs', '?work_id=mine', '/theirs', '/mine'];
    const mine = { work_id: 'mine' };
    const bodies = [{ items: [mine] }, { items: [] }, { items: [] }, { items: [mine] }];
    const overHttp = await Promise.all(paths.map((path) => ask.get(`/v1/work${path}`, ONE)));
    expect(overHttp.map(({ body }) => body)).toMatchObject([...bodies, { status: 404 }, mine]);
    const gets = paths.map((path) => ({ kind: 'get', path: `/v1/work${path}` }));
    expect(await responsesTo(await listen(), gets)).toMatchObject([
      ...bodies.map((body) => ({ body })),
      { problem: { status: 404 } },
      { body: mine },
    ]);
  });

  test('the cursor of another list reveals nothing', async () => {
    const { ask } = await startMachineNode();
    for (const id of ['a', 'b']) await granted(ask, id, 'gpu-2');
    const { cursor } = (await ask.get('/v1/work?limit=1', TWO)).body;
    expect((await ask.get(`/v1/work?cursor=${cursor}`, TWO)).body.items).toHaveLength(1);
    expect((await ask.get(`/v1/work?cursor=${cursor}`, ONE)).body.items).toEqual([]);
  });

  test('a subscription has only the cancellations of its machine, live and replayed', async () => {
    const { ask, listen } = await startMachineNode();
    const [one, two, all] = [
      await listen('after=0'),
      await listen('after=0', TWO),
      await listen('after=0', ADMIN),
    ];
    await granted(ask, 'mine', 'gpu-1');
    await granted(ask, 'theirs', 'gpu-2');
    await ask.post('/v1/work', { work_id: 'waiting' }, ADMIN);
    const cancel = async (id: string) =>
      (await ask.post(`/v1/work/${id}/cancel`, {}, ADMIN)).body.index;
    await cancel('waiting');
    const [theirs, mine] = [await cancel('theirs'), await cancel('mine')];
    await Promise.all([one.reaches(mine), two.reaches(theirs), all.reaches(mine)]);
    const replayed = await listen('after=0&type=*');
    await replayed.reaches(mine);
    expect([one.indices, two.indices, replayed.indices]).toEqual([[mine], [theirs], [mine]]);
    expect(all.indices).toHaveLength(mine);
  });
});

describe('other ways in', () => {
  test('other groups are closed', async () => {
    const { ask } = await startMachineNode();
    const command = { type: 'open_client_session', data: { nonce: 1 } };
    const said = await Promise.all([
      ask.post('/v1/commands', { ...command, group: 'job/7' }, ONE),
      ask.post('/v1/commands/batch', { commands: [command], group: 'job/7' }, ONE),
      ask.get('/v1/stream?group=job/7', ONE),
    ]);
    expect(said.map(({ status }) => status)).toEqual([403, 403, 403]);
  });

  test('the keys and sessions of another actor replay nothing', async () => {
    const { ask } = await startMachineNode();
    const token = await granted(ask, 'w', 'gpu-2');
    const opening = { type: 'open_client_session', data: { nonce: 5 } };
    const { facts } = (await ask.post('/v1/commands', opening, TWO)).body;
    const client = Number(facts[0]?.['client']);
    const codes = [];
    for (const key of ['plain', sessionKey({ client, nonce: 5, slot: 0, seq: 1 })]) {
      const extend = (headers: typeof ONE) =>
        ask.post('/v1/work/w/extend', { token }, { ...headers, 'idempotency-key': key });
      expect((await extend(TWO)).status).toBe(200);
      expect((await extend(TWO)).headers['idempotency-replayed']).toBe('true');
      codes.push((await extend(ONE)).body.code);
    }
    expect(codes).toEqual(['forbidden', 'idempotency-expired']);
  });

  test('the dashboard is closed, also to a cookie from before the token was confined', async () => {
    const { ask, access } = await startMachineNode();
    expect((await ask.post('/v1/session', { token: ONE_TOKEN })).status).toBe(403);
    expect((await ask.get('/v1/session', ONE)).body).toMatchObject({ role: null, node: 'gpu-1' });
    access.replace(credentialsOf({ actor: 'a', role: 'worker', token: ONE_TOKEN }));
    const signedIn = await ask.post('/v1/session', { token: ONE_TOKEN });
    const cookie = String(signedIn.headers['set-cookie']).replace(/;.*/, '');
    expect((await ask.get('/v1/log', { cookie })).status).toBe(200);
    access.replace(credentialsOf({ node: 'gpu-1', token: ONE_TOKEN }));
    expect((await ask.get('/v1/log', { cookie })).status).toBe(403);
  });

  test('a caller is no longer current once its token names another machine', async () => {
    const { access } = await startMachineNode();
    const found = access.identify({ headers: ONE, address: '127.0.0.1' });
    if (found.kind === 'refused') throw new Error(found.problem.detail);
    expect(access.isCurrent(found.caller)).toBe(true);
    access.replace(credentialsOf({ node: 'gpu-2', token: ONE_TOKEN }));
    expect(access.isCurrent(found.caller)).toBe(false);
  });
});
