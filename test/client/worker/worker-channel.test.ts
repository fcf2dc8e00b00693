/** A worker uses one websocket for its requests and its subscription. */
import { expect, test } from 'vitest';
import { connect, type WorkHandler } from '../../../src/client/client.ts';
import {
  type Environment,
  realEnvironment,
  type Socket,
} from '../../../src/client/connection/environment.ts';
import { Asking } from '../../api/ask.ts';
import { until } from '../../support/api/running-node.ts';
import {
  hurried,
  meddledWith,
  noFetch,
  type Served,
  serveNode,
  serveUpgradedNode,
  startWorker,
} from '../served.ts';

async function ends({ server }: Served, work_id: string, status: string): Promise<object> {
  const ask = new Asking(server);
  await until(`${work_id} is ${status}`, async () => {
    const { body } = await ask.get(`/v1/work/${work_id}`);
    return body['status'] === status;
  });
  return (await ask.get(`/v1/work/${work_id}`)).body;
}

function add({ server }: Served, work_id: string, config: object = {}): Promise<unknown> {
  return new Asking(server).post('/v1/work', { work_id, config });
}

test('a worker that claims, extends, completes and is cancelled opens one connection', async () => {
  const node = await serveNode();
  const ask = new Asking(node.server);
  let connections = 0;
  node.server.server.on('connection', () => (connections += 1));
  const types: string[] = [];
  node.group.onApplied(({ entry }) => void types.push(entry.type));
  const handler: WorkHandler = async ({ work_id }, { signal }) => {
    if (work_id === 'long') await until('it is extended', () => types.includes('extend_work'));
    else await until('it is cancelled', () => signal.aborted);
    return { work_id };
  };
  startWorker(connect(node.url, { environment: { fetch: noFetch } }), handler, {
    lease_seconds: 6,
  });
  await add(node, 'long');
  expect(await ends(node, 'long', 'completed')).toMatchObject({ result: { work_id: 'long' } });
  await add(node, 'wrong');
  await ends(node, 'wrong', 'claimed');
  await ask.post('/v1/work/wrong/cancel', { reason: 'wrong data' });
  await ends(node, 'wrong', 'cancelled');
  expect(types).toEqual(expect.arrayContaining(['claim_work', 'extend_work', 'complete_work']));
  expect(connections).toBe(1);
});

test('an item is stopped whose cancellation comes together with its claim', async () => {
  const node = await serveNode();
  let worker: Socket | undefined;
  const dial: Environment['dial'] = (...address) => (worker = realEnvironment.dial(...address));
  const steps: Readonly<Record<string, () => void>> = {
    claim_work: () => {
      worker?.pause();
      // In a turn of its own, so that the claim is answered before.
      setTimeout(() => void new Asking(node.server).post('/v1/work/w1/cancel', {}), 20);
    },
    cancel_work: () => void setTimeout(() => worker?.resume(), 20),
  };
  node.group.onApplied(({ entry }) => steps[entry.type]?.());
  const handler: WorkHandler = async (_item, { signal }) => {
    await until('it is stopped', () => signal.aborted);
  };
  startWorker(connect(node.url, { environment: { fetch: noFetch, dial } }), handler, {
    lease_seconds: 3600,
  });
  await add(node, 'w1');
  await ends(node, 'w1', 'cancelled');
});

test('what is lost with its connection is sent again, and done once', async () => {
  const node = await serveNode();
  const cutAfter = new Set(['claim', 'complete']);
  const dial = meddledWith((text, socket) => {
    const [, command = ''] = /\/(claim|complete)"/.exec(text) ?? [];
    // The node has it, and its answer finds nobody.
    if (cutAfter.delete(command)) setTimeout(() => socket.terminate(), 50);
    return text;
  });
  await add(node, 'w1');
  let runs = 0;
  const environment = { dial, fetch: noFetch, clock: hurried };
  const { events } = startWorker(connect(node.url, { environment }), async () => ({ run: ++runs }));
  expect(await ends(node, 'w1', 'completed')).toMatchObject({ result: { run: 1 }, attempts: 1 });
  await until('it is told', () => events.some(({ kind }) => kind === 'completed'));
  expect(cutAfter.size).toBe(0);
});

test('a worker goes on at the next node when its own one stops', async () => {
  const [first, second] = [await serveNode(), await serveNode()];
  const environment = { fetch: noFetch };
  startWorker(connect([first.url, second.url], { environment }), async () => ({ done: true }));
  await add(first, 'w1');
  await ends(first, 'w1', 'completed');
  first.node.isStopping = true;
  await first.server.close();
  await add(second, 'w2');
  await ends(second, 'w2', 'completed');
});

test('a node of the first release, which knows no calls, is asked over HTTP', async () => {
  const node = await serveNode();
  let calls = 0;
  const dial = meddledWith((text) => {
    calls += 1;
    return text.replace('"kind":"call"', '"kind":"unknown"');
  });
  const { events } = startWorker(
    connect(node.url, { environment: { dial } }),
    async ({ work_id }, { signal }) => {
      if (work_id === 'wrong') await until('it is cancelled', () => signal.aborted);
    },
    { lease_seconds: 3600 },
  );
  await add(node, 'w1');
  await ends(node, 'w1', 'completed');
  await add(node, 'wrong');
  await ends(node, 'wrong', 'claimed');
  await new Asking(node.server).post('/v1/work/wrong/cancel', {});
  await ends(node, 'wrong', 'cancelled');
  expect(calls).toBe(1);
  expect(events.map(({ kind }) => kind)).not.toContain('unreachable');
});

test('a worker says where it is connected, and once that no node answers', async () => {
  const node = await serveNode();
  let isDown = true;
  const dial: Environment['dial'] = (url, options) =>
    // Nothing listens on port 1.
    realEnvironment.dial(isDown ? 'ws://127.0.0.1:1' : url, options);
  const quorate = connect([node.url, node.url.replace('127.0.0.1', 'localhost')], {
    environment: { dial, clock: hurried, fetch: noFetch },
  });
  const { events } = startWorker(quorate, async () => undefined);
  await until('it says so', () => events.length > 0);
  isDown = false;
  await until('it is connected', () => events.some(({ kind }) => kind === 'connected'));
  expect(events).toEqual([
    { kind: 'unreachable', detail: expect.stringContaining('ECONNREFUSED') as unknown },
    { kind: 'connected', detail: expect.stringContaining('http://') as unknown },
  ]);
});

test.each([
  ['fits into a frame goes over the websocket', 'x'.repeat(600_000), 0],
  // Each of these characters takes four in a frame, and two in a body.
  ['does not fit goes over HTTP', '"'.repeat(400_000), 1],
])('a large result that %s', async (_what, text, expected) => {
  const node = await serveUpgradedNode();
  let requests = 0;
  const counted: typeof fetch = (...request) => {
    requests += 1;
    return fetch(...request);
  };
  const quorate = connect(node.url, { environment: { fetch: counted } });
  startWorker(quorate, async () => ({ text }));
  await add(node, 'w1');
  expect(await ends(node, 'w1', 'completed')).toMatchObject({ result: { text } });
  expect(requests).toBe(expected);
});
