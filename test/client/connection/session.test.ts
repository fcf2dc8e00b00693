/** The client applies each command once, at any rate, whatever other callers do to the table of keys. */
import { describe, expect, test } from 'vitest';
import { type Client, connect, type QuorateError } from '../../../src/client/client.ts';
import { realEnvironment } from '../../../src/client/connection/environment.ts';
import { realClock } from '../../../src/base/real-clock.ts';
import { CLIENT_SESSIONS } from '../../../src/projections/state-machine/client-sessions.ts';
import { KEYS } from '../../../src/projections/state-machine/sessions.ts';
import type { Table } from '../../../src/projections/tables/table.ts';
import { until } from '../../support/api/running-node.ts';
import {
  entriesOf,
  fillKeys,
  hurried,
  meddledWith,
  type Served,
  serveNode,
  serveUpgradedNode,
  startWorker,
} from '../served.ts';

/** Enough commands for the client to open a session. */
const MANY = 20;

async function addMany(quorate: Client, count = MANY): Promise<void> {
  for (let number = 0; number < count; number++) await quorate.work.add({});
}

async function total({ url }: Served): Promise<number> {
  return (await connect(url).work.stats()).total;
}

function evictSessions({ group }: Served): void {
  const sessions = group.machine.tables.of(CLIENT_SESSIONS) as unknown as Table<{ client: number }>;
  for (const { client } of sessions.rows()) sessions.restore(String(client), undefined);
}

/** A `fetch` that loses the response to each request for which `loses` returns true. */
function losing(loses: () => boolean): typeof fetch {
  return async (...request) => {
    const response = await fetch(...request);
    if (loses()) throw new TypeError('fetch failed', { cause: new Error('other side closed') });
    return response;
  };
}

test('a short script writes only its commands, and a long one uses no more keys', async () => {
  const node = await serveUpgradedNode();
  const entries = entriesOf(node);
  const quorate = connect(node.url);
  await addMany(quorate, 16);
  expect(entries).toHaveLength(16);
  await addMany(quorate, 100);
  expect(entries.filter(({ type }) => type === 'open_client_session')).toHaveLength(1);
  expect(node.group.machine.tables.of(KEYS).size).toBe(16);
});

test('before rules version 3 the client goes on with keys that carry their time', async () => {
  const node = await serveNode();
  const entries = entriesOf(node);
  await addMany(connect(node.url));
  const key = expect.stringMatching(/^[0-9a-f]{8}-[0-9a-f]{4}-7/) as unknown;
  expect(entries).toMatchObject(Array.from({ length: MANY }, () => ({ once: { key } })));
});

test.each([
  ['with', serveUpgradedNode],
  ['without', serveNode],
])('a client whose clock is an hour behind works, %s sessions', async (_name, serve) => {
  const node = await serve();
  const clock = { ...realClock, now: () => realClock.now() - 3_600_000 };
  await addMany(connect(node.url, { environment: { clock } }), 2);
  expect(await total(node)).toBe(2);
});

test('commands whose connections break are applied once', async () => {
  const node = await serveUpgradedNode();
  let frames = 0;
  const dial = meddledWith((text, socket) => {
    if (++frames % 3 === 0) {
      socket.pause();
      setTimeout(() => socket.terminate(), 20);
    }
    return text;
  });
  const quorate = connect(node.url, { environment: { dial } });
  await Promise.all(Array.from({ length: 10 }, () => addMany(quorate, 8)));
  expect(await total(node)).toBe(80);
});

test('the key of commit-unknown gives the first outcome, also after later commands', async () => {
  const node = await serveUpgradedNode();
  let isLost = false;
  const quorate = connect(node.url, { environment: { fetch: losing(() => isLost) } });
  await addMany(quorate);
  isLost = true;
  const error = (await quorate.work
    .add({}, { retry: false })
    .catch((e: unknown) => e)) as QuorateError;
  isLost = false;
  await addMany(quorate);
  const key = String(error.problem['key']);
  expect(error.message).toContain(`the idempotency key ${key} `);
  const { work_id } = await connect(node.url).work.add({}, { key });
  expect(await quorate.work.get(work_id)).toBeDefined();
  expect(await total(node)).toBe(2 * MANY + 1);
});

describe('after its session was evicted', () => {
  test('a client opens another', async () => {
    const node = await serveUpgradedNode();
    const quorate = connect(node.url);
    await addMany(quorate);
    evictSessions(node);
    await addMany(quorate);
    expect(await total(node)).toBe(2 * MANY);
  });

  test('a command that may have been applied is not sent in the next session', async () => {
    const node = await serveUpgradedNode();
    let losses = 0;
    const loses = (): boolean => losses-- > 0 && (evictSessions(node), true);
    const quorate = connect(node.url, { environment: { fetch: losing(loses) } });
    await addMany(quorate);
    losses = 1;
    await expect(quorate.work.add({})).rejects.toMatchObject({ code: 'commit-unknown' });
    expect(await total(node)).toBe(MANY + 1);
  });
});

describe('while the keys of others fill the table', () => {
  test('a new client adds work and takes a lock, and a worker does the work', async () => {
    const node = await serveUpgradedNode();
    fillKeys(node);
    const quorate = connect(node.url);
    await quorate.work.add({ work_id: 'w1' });
    await quorate.locks.acquire('door', { owner: 'ann' });
    const { events } = startWorker(quorate, async () => ({}));
    await until('it is done', () => events.length === 3);
    expect(events.map(({ kind }) => kind)).toEqual(['connected', 'claimed', 'completed']);
  });

  test('holders with their own keys extend, complete, fail and release', async () => {
    const node = await serveNode();
    const { work, locks } = connect(node.url);
    await work.addAll([{}, {}, {}]);
    const [one, two, three] = await work.claim({ node_id: 'n7', filter: { max: 3 } });
    const lock = await locks.acquire('door', { owner: 'ann' });
    fillKeys(node);
    await work.extend(one!, { key: 'a' });
    await work.complete(one!, { key: 'b' });
    await work.fail({ ...two!, error: 'boom', retryable: false }, { key: 'c' });
    await work.release(three!, { key: 'd' });
    await locks.renew('door', lock, { key: 'e' });
    await locks.release('door', lock, { key: 'f' });
    await expect(work.complete(one!, { key: 'b' })).rejects.toMatchObject({ status: 409 });
    expect((await work.stats()).by_status).toMatchObject({ completed: 1, failed: 1, pending: 1 });
    const refused = (await work
      .add({}, { key: 'g', retry: false })
      .catch((e: unknown) => e)) as QuorateError;
    expect(refused.problem).toMatchObject({ code: 'backpressure', reason: 'keys-full' });
    // Released clients and workers wait only after a refusal without an index.
    expect(refused.problem).not.toHaveProperty('index');
  });
});

describe('a worker under backpressure', () => {
  /** Refuses the first requests to a path as a rule would: with an index. */
  function refusing(path: string, count: number) {
    let left = count;
    const problem = { code: 'backpressure', detail: 'too much', status: 429, index: 9 };
    const refuse: typeof fetch = (url, request) =>
      (url as string).endsWith(path) && left-- > 0
        ? Promise.resolve(Response.json(problem, { status: 429 }))
        : fetch(url, request);
    // Nothing listens on port 1, so the worker uses HTTP.
    const { dial } = realEnvironment;
    return {
      fetch: refuse,
      clock: hurried,
      dial: (_url: string, options: Parameters<typeof dial>[1]) =>
        dial('ws://127.0.0.1:1', options),
    };
  }

  test.each(['/claim', '/complete'])(
    'waits when %s is refused, and loses nothing',
    async (path) => {
      const node = await serveUpgradedNode();
      await connect(node.url).work.add({ work_id: 'w1' });
      const quorate = connect(node.url, { environment: refusing(path, 3) });
      const { events } = startWorker(quorate, async () => ({ score: 1 }));
      await until('it ends', () => events.some(({ kind }) => ['completed', 'lost'].includes(kind)));
      expect(await connect(node.url).work.get('w1')).toMatchObject({ result: { score: 1 } });
    },
  );
});

test('a batch of commands refuses the key of a session', async () => {
  const quorate = connect((await serveUpgradedNode()).url);
  const headers = { 'idempotency-key': 'quorate-session.4.1.0.1' };
  const body = { commands: [{ type: 'add_work', data: { work_id: 'w1' } }] };
  await expect(
    quorate.request({ method: 'POST', path: '/v1/commands/batch', headers, body }),
  ).rejects.toMatchObject({ faults: [{ pointer: '/headers/idempotency-key' }] });
});

describe('the refusal of a retry', () => {
  async function detailOf(call: Promise<unknown>): Promise<string> {
    return ((await call.catch((error: unknown) => error)) as QuorateError).detail;
  }

  test.each([
    ['that comes late', {}, 'the window of the key is over'],
    ['with another request', { priority: 1 }, 'the key was used for another request'],
  ])('%s names the item that the first request added', async (_name, item, cause) => {
    const node = await serveUpgradedNode();
    const { work } = connect(node.url);
    const { work_id } = await work.add({}, { key: 'k' });
    const keys = node.group.machine.tables.of(KEYS) as unknown as Table<{ id: string; at: number }>;
    for (const row of keys.rows()) keys.restore(row.id, { ...row, at: row.at - 3_600_000 });
    expect(await detailOf(work.add(item, { key: 'k' }))).toContain(
      `${cause} (work_id "${work_id}"`,
    );
  });

  test('names no item if the first request is not known', async () => {
    const { work } = connect((await serveUpgradedNode()).url);
    const detail = await detailOf(work.add({}, { key: '01000000-0000-7000-8000-000000000000' }));
    expect(detail).toContain('older than the window');
    expect(detail).not.toContain('work_id');
  });
});
