/** Waiting for locks, through the route and the client. */
import { expect, test } from 'vitest';
import { LINGER_MS } from '../../../src/api/state/parked-locks.ts';
import { realClock } from '../../../src/base/real-clock.ts';
import type { Clock } from '../../../src/base/time.ts';
import { type Client, connect, type HeldLock } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { entriesOf, type Served, serveNode, serveUpgradedNode } from '../served.ts';

interface Scene {
  readonly node: Served;
  readonly quorate: Client;
  readonly held: HeldLock;
}

async function heldByAnn(serve = serveUpgradedNode): Promise<Scene> {
  const node = await serve();
  const quorate = connect(node.url);
  return { node, quorate, held: await quorate.locks.acquire('door', { owner: 'ann' }) };
}

async function line({ locks }: Client): Promise<string> {
  const waiters = (await locks.get('door'))?.waiters ?? [];
  return waiters.map(({ owner }) => owner).join(' ');
}

function untilLine(quorate: Client, owners: string): Promise<unknown> {
  return until(`the line is "${owners}"`, async () => (await line(quorate)) === owners);
}

async function put({ server }: Served, payload: object, headers = {}) {
  const response = await server.inject({ method: 'PUT', url: '/v1/locks/door', payload, headers });
  return { status: response.statusCode, ...response.json<object>() };
}

/** Proposes a command as another node would. */
function propose({ group }: Served, type: string, data: object): Promise<unknown> {
  return group.propose({ type, data: { name: 'door', ...data } }, 'dispatch');
}

test('waiters are served in order, and a holder that asks again at once comes last', async () => {
  const { quorate, held } = await heldByAnn();
  const served: string[] = [];
  const takeTurn = async (owner: string): Promise<void> => {
    const lock = await quorate.locks.acquire('door', { owner, wait_seconds: Infinity });
    served.push(owner);
    await quorate.locks.release('door', lock);
  };
  const turns = [takeTurn('zoe')];
  await untilLine(quorate, 'zoe');
  turns.push(takeTurn('bob'));
  await untilLine(quorate, 'zoe bob');
  expect((await quorate.why('lock', 'door')).state).toContain('in line: zoe');
  await quorate.locks.release('door', held);
  await Promise.all([...turns, takeTurn('ann')]);
  expect(served).toEqual(['zoe', 'bob', 'ann']);
  const { items: steps } = await quorate.why('lock', 'door');
  expect(steps.map(({ text }) => text)).toEqual(
    expect.arrayContaining([
      'bob joined the line for door at position 2',
      'door was offered to zoe, the first in line',
    ]),
  );
});

test('repeated polls keep their place and write no entry', async () => {
  // One flush of a busy disk can take longer than a place is kept between two polls.
  const clock: Clock = {
    ...realClock,
    after: (delay, task) => realClock.after(delay < LINGER_MS ? delay : 120 * delay, task),
  };
  const { node } = await heldByAnn(() => serveUpgradedNode({ served: { clock } }));
  const entries = entriesOf(node);
  for (const owner of ['bob', 'cem', 'cem', 'bob', 'cem'])
    expect(await put(node, { owner, wait_seconds: 0.01 })).toMatchObject({
      status: 409,
      code: 'already-claimed',
      holder: 'ann',
      position: owner === 'bob' ? 1 : 2,
    });
  expect(entries.map(({ type }) => type)).toEqual(['join_lock_line', 'join_lock_line']);
});

test('waiters that gave up or disconnected do not keep the lock from a caller that does not wait', async () => {
  const { quorate, held } = await heldByAnn();
  const leaving = new AbortController();
  const { signal } = leaving;
  const waiting = quorate.locks.acquire('door', { owner: 'bob', wait_seconds: 60 }, { signal });
  await untilLine(quorate, 'bob');
  await expect(
    quorate.locks.acquire('door', { owner: 'cem', wait_seconds: 0.05 }),
  ).rejects.toMatchObject({ code: 'already-claimed' });
  leaving.abort(new Error('gone'));
  await expect(waiting).rejects.toThrow('gone');
  await quorate.locks.release('door', held);
  await expect(quorate.locks.acquire('door', { owner: 'dan' })).resolves.toBeDefined();
});

test('a node does not give up a place that another node has confirmed', async () => {
  const { node, quorate } = await heldByAnn();
  for (const owner of ['bob', 'cem']) await put(node, { owner, wait_seconds: 0.01 });
  await propose(node, 'join_lock_line', { owner: 'bob' });
  await untilLine(quorate, 'bob');
});

test('a forgotten request does not replace the token that its owner got elsewhere', async () => {
  const { node, quorate, held } = await heldByAnn();
  const forgotten = put(node, { owner: 'bob', wait_seconds: 60 });
  await untilLine(quorate, 'bob');
  void propose(node, 'release_lock', { owner: 'ann', token: held.token });
  await propose(node, 'acquire_lock', { owner: 'bob', ttl_seconds: 60, lock_delay_seconds: 0 });
  expect(await forgotten).toMatchObject({ status: 409, code: 'conflict' });
});

test('a waiting request answers a roll call', async () => {
  const { node, quorate, held } = await heldByAnn();
  await propose(node, 'join_lock_line', { owner: 'gone' });
  const bob = quorate.locks.acquire('door', { owner: 'bob', wait_seconds: Infinity });
  await untilLine(quorate, 'gone bob');
  void put(node, { owner: 'cem', wait_seconds: 60 });
  await untilLine(quorate, 'gone bob cem');
  const entries = entriesOf(node);
  await quorate.locks.release('door', held);
  await bob;
  await until('cem confirms', () => entries.some(({ data }) => data['owner'] === 'cem'));
  expect(await line(quorate)).toBe('cem');
});

test('a retry gets the first grant, and does not join the line', async () => {
  const { node, quorate, held } = await heldByAnn();
  const wish = { owner: 'bob', wait_seconds: 60 };
  const first = put(node, wish, { 'idempotency-key': 'k' });
  await untilLine(quorate, 'bob');
  await quorate.locks.release('door', held);
  const granted = await first;
  await quorate.locks.release('door', { owner: 'bob', token: Reflect.get(granted, 'token') });
  await quorate.locks.acquire('door', { owner: 'ann' });
  expect(await put(node, wish, { 'idempotency-key': 'k' })).toEqual(granted);
  expect(await line(quorate)).toBe('');
});

test('before rules version 3, the route rejects the field and the client polls with reads', async () => {
  const { node, quorate, held } = await heldByAnn(serveNode);
  expect(await put(node, { owner: 'bob', wait_seconds: 1 })).toMatchObject({
    status: 400,
    errors: [{ pointer: '/wait_seconds' }],
  });
  const entries = entriesOf(node);
  const waiting = quorate.locks.acquire('door', { owner: 'bob', wait_seconds: Infinity });
  await expect(
    quorate.locks.acquire('door', { owner: 'cem', wait_seconds: 0.6 }),
  ).rejects.toMatchObject({ code: 'already-claimed' });
  await quorate.locks.release('door', held);
  await waiting;
  expect(entries.map(({ data }) => data['owner'])).toEqual(['cem', 'ann', 'bob']);
});

test('before rules version 3, a wait that ends during its first request still gets a free lock', async () => {
  const { url } = await serveNode();
  let skipped = 0;
  const clock: Clock = { ...realClock, monotonic: () => realClock.monotonic() + skipped };
  const slow: typeof fetch = (...request) => fetch(...request).finally(() => (skipped = 1_000));
  const { locks } = connect(url, { environment: { clock, fetch: slow } });
  expect(await locks.acquire('door', { owner: 'bob', wait_seconds: 1 })).toHaveProperty('token');
});

test.each([
  { wait_seconds: -1 },
  { wait_seconds: Number.NaN },
  { wait_seconds: 9, ttl_seconds: 0 },
])('a wait with %j fails at once', async (fields) => {
  const { quorate } = await heldByAnn();
  await expect(quorate.locks.acquire('door', { owner: 'bob', ...fields })).rejects.toMatchObject({
    code: 'validation-failed',
  });
});
