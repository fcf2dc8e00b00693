/** Long answers wait for their clients outside the heap, and within a limit. `npm run limits` tries real sockets. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { FrameSender } from '../../../src/api/stream/wire/frame-sender.ts';
import { ByteBudget } from '../../../src/base/byte-budget.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';
import { Asking } from '../ask.ts';
import { type RunningNode, startNode, until } from '../../support/api/running-node.ts';

const config = { text: 'x'.repeat(300_000) };

let node: RunningNode;
let ask: Asking;
beforeEach(async () => {
  node = await startNode();
  ask = new Asking(node.server);
  await ask.post('/v1/work', { work_id: 'long', config });
});
afterEach(() => node.stop());

test('a long answer counts until its client has taken it', async () => {
  const { answers } = node.group.memory;
  const take = vi.spyOn(answers, 'take');
  const url = await node.server.listen({ port: 0, host: '127.0.0.1' });
  const { length } = await (await fetch(`${url}/v1/work/long`)).text();
  expect(take.mock.calls).toEqual([[length]]);
  await until('it counts no more', () => answers.used === 0);
});

test('at the limit long reads are refused, while short reads and writes are answered', async () => {
  node.group.memory.answers.take(Number.POSITIVE_INFINITY);
  expect(await ask.get('/v1/work/long')).toMatchObject({ body: { code: 'backpressure' } });
  expect(await ask.get('/v1/work/stats')).toMatchObject({ status: 200 });
  const claim = await ask.post('/v1/work/claim', { node_id: 'n' });
  expect(claim).toMatchObject({ body: { claimed: [{ config }] } });
});

test('a websocket gets a long frame as a buffer', () => {
  const sent: (string | Buffer)[] = [];
  const socket = {
    readyState: 1,
    bufferedAmount: 0,
    send: (data: string | Buffer) => sent.push(data),
  };
  const untaken = node.group.memory.answers;
  new FrameSender(socket, { clock: new VirtualClock(), untaken, onRoom: vi.fn() }).sendFrame(
    config.text,
  );
  expect(sent).toEqual([Buffer.from(config.text)]);
});

test('at the limit a websocket has no room after one frame, and counts no more once it is closed', () => {
  const socket = { readyState: 1, bufferedAmount: 10, send: vi.fn() };
  const untaken = new ByteBudget(100, () => false);
  const outlet = new FrameSender(socket, { clock: new VirtualClock(), untaken, onRoom: vi.fn() });
  outlet.sendFrame('short');
  expect(outlet.hasRoom).toBe(true);
  untaken.take(100);
  outlet.sendFrame('short');
  expect(outlet.hasRoom).toBe(false);
  outlet.markClosed();
  expect(untaken.used).toBe(100);
});
