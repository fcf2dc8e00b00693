import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { array, assert, asyncProperty, integer } from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { WebSocketServer } from 'ws';
import { connect, type LogEntry } from '../../../src/client/client.ts';
import { realEnvironment, type Socket } from '../../../src/client/connection/environment.ts';
import { hurried, serveNode } from '../served.ts';

/** Sockets that the test can cut, as a network would. */
class Cables {
  readonly #sockets: Socket[] = [];

  readonly dial: typeof realEnvironment.dial = (url, options) => {
    const socket = realEnvironment.dial(url, options);
    this.#sockets.push(socket);
    return socket;
  };

  cut(): void {
    this.#sockets.at(-1)?.terminate();
  }
}

describe('subscribe', () => {
  it('gives every entry once and in order, however often the connection breaks', async () => {
    const { url, group } = await serveNode();
    const quorate = connect(url);
    const addMore = (count: number) =>
      quorate.work.addAll(Array.from({ length: count }, () => ({})));
    const follows = async (cuts: readonly number[]): Promise<void> => {
      const cables = new Cables();
      const environment = { dial: cables.dial, clock: hurried };
      const before = group.machine.position.index;
      const entries = connect(url, { environment }).subscribe({ after: before });
      const indices: number[] = [];
      for (const seen of cuts) {
        for (let place = 0; place < 5; place++) await addMore(1);
        for (let place = 0; place < seen; place++) indices.push((await entries.next()).value.index);
        cables.cut();
      }
      const rest = group.machine.position.index - before - indices.length;
      for (let place = 0; place < rest; place++) indices.push((await entries.next()).value.index);
      await entries.return(undefined as never);
      expect(indices).toEqual(indices.map((_, place) => before + 1 + place));
    };
    const cuts = array(integer({ min: 0, max: 5 }), { minLength: 1, maxLength: 6 });
    await assert(asyncProperty(cuts, follows), { seed: 11, numRuns: 15 });
  });

  it('gives only the types that were asked for, with what they led to', async () => {
    const quorate = connect((await serveNode()).url);
    await quorate.work.add({ work_id: 'w1' });
    await quorate.locks.acquire('gate', { owner: 'ann' });
    await quorate.work.cancel('w1');
    const found: LogEntry[] = [];
    for await (const entry of quorate.subscribe({ after: 0, types: ['*_work'] })) {
      found.push(entry);
      if (found.length === 2) break;
    }
    expect(found.map(({ type, subject }) => [type, subject])).toEqual([
      ['add_work', 'w1'],
      ['cancel_work', 'w1'],
    ]);
    expect(found[1]?.facts).toMatchObject([{ type: 'work_cancelled', work_id: 'w1' }]);
  });

  it('says so when the log is not the one that was followed', async () => {
    const quorate = connect((await serveNode()).url);
    const next = quorate.subscribe({ after: 1_000_000, timeoutMs: 0 }).next();
    await expect(next).rejects.toMatchObject({ code: expect.stringMatching('behind|diverged') });
  });

  it('names what is wrong with a question, and does not repeat it', async () => {
    const quorate = connect((await serveNode()).url);
    const next = quorate.subscribe({ types: [''] }).next();
    await expect(next).rejects.toMatchObject({ code: 'validation-failed' });
  });

  it('ends when its token is taken away, and does not try again', async () => {
    const server = new WebSocketServer({ port: 0, host: '127.0.0.1' });
    onTestFinished(() => server.close());
    await once(server, 'listening');
    let connections = 0;
    server.on('connection', (socket) => {
      connections += 1;
      socket.send('{"kind":"subscribed","after":7}', () => socket.close(4401));
    });
    const { port } = server.address() as AddressInfo;
    const entries = connect(`http://127.0.0.1:${port}`, { token: 'old' }).subscribe();
    await expect(entries.next()).rejects.toMatchObject({ code: 'unauthenticated', status: 401 });
    expect(connections).toBe(1);
  });

  it('reports a retry, and does not count the time of a slow caller as an outage', async () => {
    const { url } = await serveNode();
    const cables = new Cables();
    let busyMs = 0;
    const clock = { ...hurried, monotonic: () => hurried.monotonic() + busyMs };
    const retries: string[] = [];
    await connect(url).work.add({ work_id: 'first' });
    const entries = connect(url, { environment: { dial: cables.dial, clock } }).subscribe({
      after: 0,
      types: ['add_work'],
      onRetry: ({ code }, at) => void retries.push(`${code} ${at}`),
    });
    await entries.next();
    // Unlike a replayed entry, a live one is the last message of its connection.
    await connect(url).work.add({ work_id: 'live' });
    await entries.next();
    cables.cut();
    busyMs = 3_600_000;
    await connect(url).work.add({ work_id: 'second' });
    expect((await entries.next()).value.subject).toBe('second');
    expect(retries).toEqual([`unreachable ${url}`]);
    await entries.return(undefined as never);
  });

  it('ends with the reason of its signal', async () => {
    const quorate = connect((await serveNode()).url);
    const controller = new AbortController();
    const next = quorate.subscribe({ signal: controller.signal }).next();
    controller.abort(new Error('that is enough'));
    await expect(next).rejects.toThrow('that is enough');
  });
});
