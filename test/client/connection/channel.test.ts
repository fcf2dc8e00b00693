/** The calls of a client share one websocket, and use HTTP where there is none. */
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import {
  type Environment,
  realEnvironment,
  type Socket,
} from '../../../src/client/connection/environment.ts';
import { realClock } from '../../../src/base/real-clock.ts';
import { until } from '../../support/api/running-node.ts';
import {
  entriesOf,
  meddledWith,
  noFetch,
  type Served,
  serveNode,
  serveUpgradedNode,
  startWorker,
} from '../served.ts';

function times<Value>(count: number, make: (number: number) => Value): Value[] {
  return Array.from({ length: count }, (_, number) => make(number));
}

/** Records the paths of the messages in each frame that a client sends. */
function recordFrames(): { frames: string[][]; environment: Partial<Environment> } {
  const frames: string[][] = [];
  const dial = meddledWith((text) => {
    frames.push((JSON.parse(text) as { path: string }[]).map(({ path }) => path));
    return text;
  });
  return { frames, environment: { dial, fetch: noFetch } };
}

test('commands and reads of one turn share a frame', async () => {
  const { frames, environment } = recordFrames();
  const quorate = connect((await serveNode()).url, { environment });
  const [added, lock, missing] = await Promise.all([
    quorate.work.add({ work_id: 'w1' }),
    quorate.locks.acquire('door', { owner: 'ann' }),
    quorate.work.get('nothing'),
  ]);
  expect(frames).toEqual([['/v1/work', '/v1/locks/door', '/v1/work/nothing']]);
  expect([lock.token, missing]).toEqual([added.index + 1, undefined]);
});

test('a program that connects for each call opens one connection', async () => {
  const node = await serveNode();
  let connections = 0;
  node.server.server.on('connection', () => (connections += 1));
  for (const work_id of ['a', 'b', 'c']) await connect(node.url).work.add({ work_id });
  expect(connections).toBe(1);
});

test('more calls than a connection takes wait for their turn, and keep their order', async () => {
  const node = await serveUpgradedNode();
  const entries = entriesOf(node);
  const quorate = connect(node.url, { environment: recordFrames().environment });
  const ids = times(2500, (number) => `w${number}`);
  const config = { text: 'ü'.repeat(1500) };
  await Promise.all(ids.map((work_id) => quorate.work.add({ work_id, config })));
  const added = entries.filter(({ type }) => type === 'add_work');
  expect(added.map(({ data }) => data['work_id'])).toEqual(ids);
});

test('a claim that is given up stops waiting at the node', async () => {
  const node = await serveNode();
  const { frames, environment } = recordFrames();
  const quorate = connect(node.url, { environment });
  const controller = new AbortController();
  const claim = quorate.work.claim(
    { node_id: 'n7', wait_seconds: 60 },
    { signal: controller.signal },
  );
  await until('the claim is sent', () => frames.length === 1);
  controller.abort(new Error('enough'));
  await expect(claim).rejects.toThrow('enough');
  await quorate.work.add({ work_id: 'w1' });
  expect(await quorate.work.claim({ node_id: 'n8' })).toHaveLength(1);
});

test('an idle websocket is closed, and the next call opens another', async () => {
  const sockets: Socket[] = [];
  const tasks: (() => void)[] = [];
  const environment: Partial<Environment> = {
    dial: (...address) => sockets[sockets.push(realEnvironment.dial(...address)) - 1]!,
    inBackground: (_delay, task) => void tasks.push(task),
  };
  const quorate = connect((await serveNode()).url, { environment });
  await quorate.work.stats();
  tasks.shift()?.();
  await quorate.work.stats();
  expect(sockets).toHaveLength(1);
  while (tasks.length > 0) tasks.shift()?.();
  await quorate.work.stats();
  expect(sockets).toHaveLength(2);
});

test('a connection that has gone silent is replaced', async () => {
  let isSilent = false;
  let timeOut = (): void => undefined;
  const after: typeof realClock.after = (delay, task) => {
    if (delay === 7_000) timeOut = task;
    return realClock.after(delay, task);
  };
  const dial = meddledWith((text, socket) => {
    if (isSilent) return text;
    isSilent = true;
    socket.pause();
    setImmediate(() => timeOut());
    return text;
  });
  const environment = { dial, fetch: noFetch, clock: { ...realClock, after } };
  const quorate = connect((await serveNode()).url, { environment });
  await quorate.work.add({});
  expect((await quorate.work.stats()).total).toBe(1);
});

describe.each(['refuses', 'never answers'])('behind a proxy that %s an upgrade', (kind) => {
  async function behindProxy(): Promise<Served> {
    const node = await serveUpgradedNode();
    const sockets: Duplex[] = [];
    onTestFinished(() => sockets.forEach((socket) => socket.destroy()));
    node.server.server.removeAllListeners('upgrade').on('upgrade', (_request, socket) => {
      sockets.push(socket.on('error', () => undefined));
      if (kind === 'refuses') socket.end('HTTP/1.1 400 Bad Request\r\ncontent-length: 0\r\n\r\n');
    });
    return node;
  }

  test('calls and workers use HTTP', async () => {
    const quorate = connect((await behindProxy()).url);
    const { events } = startWorker(quorate, async () => ({}), { slots: 8 });
    await Promise.all(times(40, () => quorate.work.add({})));
    await until('all are done', () => events.filter(isCompletion).length === 40);
    expect((await quorate.work.stats()).totals).toMatchObject({ added: 40, completed: 40 });
  });
});

function isCompletion({ kind }: { readonly kind: string }): boolean {
  return kind === 'completed';
}

test('a node of the first release, which knows no calls, gets them over HTTP', async () => {
  let frames = 0;
  const dial = meddledWith((text) => {
    frames += 1;
    return text.replace('"kind":"call"', '"kind":"unknown"');
  });
  const quorate = connect((await serveNode()).url, { environment: { dial } });
  for (let number = 0; number < 20; number++) await quorate.work.add({});
  expect([(await quorate.work.stats()).total, frames]).toEqual([20, 1]);
});

test('a worker claims for all its free slots, in the frame of its results and after them', async () => {
  const node = await serveUpgradedNode();
  await connect(node.url).work.addAll(times(12, (number) => ({ work_id: `w${number}` })));
  const entries = entriesOf(node);
  const { frames, environment } = recordFrames();
  const { events } = startWorker(connect(node.url, { environment }), async () => ({}), {
    slots: 4,
  });
  await until('all are done', () => events.filter(isCompletion).length === 12);
  const verbs = frames.map((paths) => paths.map((path) => path.split('/').at(-1)).join(' '));
  const round = 'complete complete complete complete claim';
  expect(verbs).toEqual(['claim', round, round, round]);
  expect(entries.map(({ type }) => type.replace('_work', '')).join(' ')).toBe(
    `claim ${round} ${round} complete complete complete complete`,
  );
});

test('a worker with 64 slots claims them at once, and never runs or holds more', async () => {
  const node = await serveUpgradedNode();
  await connect(node.url).work.addAll(times(500, () => ({})));
  let [held, mostHeld, running, mostRunning] = [0, 0, 0, 0];
  const granted: number[] = [];
  node.group.onApplied(({ entry: { type }, outcome }) => {
    const { results = [] } = outcome as { results?: unknown[] };
    if (type === 'claim_work') granted.push(results.length);
    held += type === 'complete_work' ? -1 : results.length;
    mostHeld = Math.max(mostHeld, held);
  });
  const handler = async ({ position }: { position: number }): Promise<void> => {
    mostRunning = Math.max(mostRunning, ++running);
    await sleep(position % 7);
    running -= 1;
  };
  const { events, stop } = startWorker(connect(node.url), handler, { slots: 64 });
  await until('all are done', () => events.filter(isCompletion).length === 500);
  await stop();
  expect([granted[0], mostHeld, mostRunning <= 64]).toEqual([64, 64, true]);
});

describe('work.add in a session', () => {
  async function inSession(): Promise<{ work: Client['work']; sent: string[] }> {
    const sent: string[] = [];
    const dial = meddledWith((text) => sent[sent.push(text) - 1]!);
    const environment = { dial, fetch: noFetch };
    const { work } = connect((await serveUpgradedNode()).url, { environment });
    await Promise.all(times(20, () => work.add({})));
    sent.length = 0;
    return { work, sent };
  }

  function nested(levels: number): Record<string, unknown> {
    return levels === 0 ? {} : { a: nested(levels - 1) };
  }

  test('goes as a proposal, and returns what a call returns', async () => {
    const { work, sent } = await inSession();
    const [proposed, called] = [await work.add({}), await work.add({}, { key: 'own' })];
    expect(sent.map((text) => JSON.parse(text)[0].kind)).toEqual(['propose', 'call']);
    expect(Object.keys(proposed)).toEqual(Object.keys(called));
    expect(await work.get(proposed.work_id)).toMatchObject({ added_index: proposed.index });
  });

  test.each([
    ['names work_id', { work_id: 'inner' }],
    ['is nested as deep as a call allows', nested(62)],
  ])('takes a config that %s', async (_name, config) => {
    const { work } = await inSession();
    const { work_id } = await work.add({ config });
    expect((await work.get(work_id))?.config).toEqual(config);
  });

  test.each([
    ['/priority', { priority: 1000 }],
    ['/config/__proto__', { config: JSON.parse('{"__proto__":1}') }],
  ])('points at the fault in %s, and keeps its connection', async (pointer, item) => {
    const { work } = await inSession();
    await expect(work.add(item)).rejects.toMatchObject({ faults: [{ pointer }] });
    await work.add({});
  });
});
