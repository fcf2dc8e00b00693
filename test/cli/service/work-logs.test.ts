/** `quorate work logs`, and progress in lists, with a node and a worker loop in this process. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { realClock } from '../../../src/base/real-clock.ts';
import { OutputStore } from '../../../src/worker/output/output-store.ts';
import { type Client, connect, WorkFailure, type WorkHandler } from '../../../src/client/client.ts';
import { type RunningNode, startNode, until } from '../../support/api/running-node.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { type Ended, quorate } from '../command.ts';

let node: RunningNode;
let client: Client;

beforeAll(async () => {
  node = await startNode();
  client = connect(await node.server.listen({ host: '127.0.0.1', port: 0 }));
  await ask('upgrade finish');
});
afterAll(() => node.stop());

function ask(line: string): Promise<Ended> {
  return quorate(line.split(' '), { QUORATE_URL: client.url });
}

/** Runs a worker that keeps what `print` returns for each attempt. */
async function startWorker(queue: string, print: (attempt: number) => string, end: WorkHandler) {
  const limits = { attemptBytes: 65_536, totalBytes: 2 ** 20, ageMs: 60_000, slots: 1 };
  const folder = await temporaryFolder();
  const store = new OutputStore({ ...limits, folder, clock: realClock, warn: () => undefined });
  const data = { node_id: queue, worker: { queues: [queue] } };
  await client.propose('register_node', data);
  const handler: WorkHandler = (item, context) => {
    const writer = store.open(item)!;
    void writer.append(Buffer.from(print(item.attempt)));
    return end(item, context).finally(() => writer.close());
  };
  const stop = new AbortController();
  const running = client.work({ queues: [queue] }, handler, {
    node_id: queue,
    signal: stop.signal,
    readOutput: (read, signal) => store.read(read, signal),
  });
  onTestFinished(async () => {
    stop.abort();
    await running;
    await store.close();
  });
}

test('following waits for the item and goes through its attempts, which outlive it', async () => {
  await client.work.add({ work_id: 'w1', queue: 'twice' });
  expect(await ask('work logs w1')).toMatchObject({ exit: 1, err: expect.stringContaining('-f') });
  const parts = client.work.logs('w1', { follow: true });
  expect((await parts.next()).value).toMatchObject({ node_id: null, status: 'pending' });
  const following = ask('work logs w1 -f --attempt 1');
  await startWorker(
    'twice',
    (attempt) => `start\nattempt \u001B[31m${attempt}\n`,
    async ({ attempt }) => {
      if (attempt === 1) throw new WorkFailure('again', { delay_seconds: 0 });
    },
  );
  const { out, err, exit } = await following;
  expect([exit, out]).toEqual([0, 'start\nattempt 1\nstart\nattempt 2\n']);
  expect(err).toMatch(/attempt 1 of w1 on twice\n[^]*attempt 2 of w1 on twice\n.*is completed\n$/);
  expect((await ask('work logs w1 --tail 1')).out).toBe('attempt 2\n');
  await client.queues.purge('twice', { statuses: ['completed'] });
  expect(await client.work.get('w1')).toBeUndefined();
  expect((await ask('work logs w1 --attempt 1')).out).toBe('start\nattempt 1\n');
  expect(await ask('work logs w1 --attempt 3')).toMatchObject({ exit: 1, out: '' });
});

test('a cut is marked in the output', async () => {
  await client.work.add({ work_id: 'long', queue: 'long' });
  await startWorker(
    'long',
    () => `first\n${'more\n'.repeat(50_000)}last\n`,
    async () => ({}),
  );
  const { out } = await ask('work logs long -f');
  expect(out.replaceAll('more\n', '')).toMatch(
    /^first\n\[\d.* KiB of output were cut.*\]\nlast\n$/,
  );
});

test('following passes over an attempt without output, and says why', async () => {
  await client.work.add({ work_id: 'mixed', queue: 'mixed' });
  const [held] = await client.work.claim({ node_id: 'script', work_id: 'mixed' });
  const cause = expect.stringContaining('script claimed it through the client library');
  expect(await ask('work logs mixed -f')).toMatchObject({ exit: 1, err: cause });
  await client.work.release(held!);
  await startWorker(
    'mixed',
    () => 'second\n',
    async () => ({}),
  );
  expect(await ask('work logs mixed -f --attempt 1')).toEqual({
    exit: 0,
    out: 'second\n',
    err: cause,
  });
});

test('the progress and the error of a handler are shown as plain text', async () => {
  await client.work.add({ work_id: 'p1', queue: 'told', max_attempts: 1 });
  let finish = (): void => undefined;
  await startWorker(
    'told',
    () => '\n',
    async (_item, { progress }) => {
      progress(0.29, `epoch\u009B 4${'.'.repeat(500)}`);
      await new Promise<void>((resolve) => (finish = resolve));
      throw new Error('Traceback:\n\n  File "a.py"\r\n\u001B[31mValueError\u001B[0m');
    },
  );
  await until('it is reported', async () =>
    (await ask('work list --queue told')).out.includes('%'),
  );
  expect((await ask('work list --queue told')).out).toMatch(/29% epoch\\u009b 4\.+…$/m);
  expect((await ask('work show p1')).out).toMatch(/^progress +29% epoch\\u009b 4/m);
  expect((await ask('work show p1 -o json')).out).toContain('epoch\\u009b 4');
  finish();
  await ask('work logs p1 -f');
  expect((await ask('work show p1')).out).toMatch(
    /^error +Traceback:\n\n +File "a.py"\n +ValueError$/m,
  );
});
