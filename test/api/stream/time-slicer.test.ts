/** What one connection asks for holds up neither the node nor, once its client is gone, anybody. */
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { LOCAL_CALLER } from '../../../src/api/access/roles.ts';
import { ok } from '../../../src/api/endpoint/endpoint.ts';
import { FrameSender, type Socket } from '../../../src/api/stream/wire/frame-sender.ts';
import { Proposals } from '../../../src/api/stream/proposals.ts';
import { Reads } from '../../../src/api/stream/reads.ts';
import { Replies } from '../../../src/api/stream/replies.ts';
import { TimeSlicer } from '../../../src/api/stream/time-slicer.ts';
import { NodeMemory } from '../../../src/protocols/group/node-memory.ts';
import { until } from '../../support/condition.ts';
import { hosted, memoryDisk } from '../../support/protocols/hosted-group.ts';
import { Timers } from '../timers.ts';

const { answers: untaken } = new NodeMemory();

interface Said {
  readonly kind: string;
  readonly ref: number;
  readonly problem?: { readonly code: string };
}

/** A client that takes everything at once, as long as it is there. */
class Client implements Socket {
  readyState: number = WebSocket.OPEN;
  bufferedAmount = 0;
  readonly heard: Said[] = [];
  /** Calls off what waits, as a socket does that ends. */
  readonly #sent: ((error?: Error) => void)[] = [];

  send(data: string | Buffer, _how: unknown, sent: (error?: Error) => void): void {
    this.heard.push(JSON.parse(data.toString()) as Said);
    this.bufferedAmount += data.length;
    this.#sent.push(sent);
  }

  /** Its connection breaks. */
  fail(): void {
    this.bufferedAmount = 0;
    for (const sent of this.#sent) sent(new Error('EPIPE'));
  }
}

/** Reads that take a millisecond each, of a body of so many characters. */
function slowReads(length = 10) {
  const client = new Client();
  const timers = new Timers();
  const looked: number[] = [];
  let turns = 0;
  const outlet = new FrameSender(client, {
    clock: timers.clock,
    untaken,
    onRoom: () => reads.pump(),
  });
  const replies = new Replies(outlet);
  const reads = new Reads({
    outlet,
    replies,
    untaken,
    slices: new TimeSlicer(timers.clock),
    closed: new AbortController().signal,
    askPath: () =>
      Promise.resolve(() => {
        timers.pass(1);
        looked.push(turns);
        return ok({ text: 'x'.repeat(length) }, { 'quorate-index': '1' });
      }),
    onFault: (error) => expect(error).toBeUndefined(),
  });
  const ask = async (count: number): Promise<void> => {
    for (let ref = 0; ref < count; ref++)
      if (replies.begin(ref)) reads.take({ kind: 'get', ref, path: '/v1/work' });
    for (; turns < count; turns++) await turn();
  };
  return { client, looked, ask };
}

test('many reads are looked up a few in a turn, so that a node that leads is heard', async () => {
  const { client, looked, ask } = slowReads();
  await ask(100);
  expect(client.heard.map(({ ref }) => ref).sort((one, other) => one - other)).toEqual(
    Array.from({ length: 100 }, (_, ref) => ref),
  );
  const perTurn = looked.map((one) => looked.filter((other) => other === one).length);
  expect(Math.max(...perTurn)).toBeLessThanOrEqual(5);
});

test('what a client asked for is not looked up once it is gone', async () => {
  const closed = slowReads();
  closed.client.readyState = WebSocket.CLOSED;
  await closed.ask(100);
  expect(closed.looked).toEqual([]);

  const broken = slowReads(600_000);
  await broken.ask(20);
  const before = broken.looked.length;
  broken.client.fail();
  await turn();
  expect(before).toBeLessThan(5);
  expect(broken.looked).toHaveLength(before);
});

test('I7: a command that nobody can answer is called unknown within two heartbeats, once', async () => {
  const { group, gate } = await hosted(await memoryDisk());
  const client = new Client();
  const timers = new Timers();
  const replies = new Replies(
    new FrameSender(client, { clock: timers.clock, untaken, onRoom: () => undefined }),
  );
  const proposals = new Proposals({
    caller: LOCAL_CALLER,
    group,
    replies,
    clock: timers.clock,
    answers: 'brief',
    onCommitted: () => undefined,
    onFault: (error) => expect(error).toBeUndefined(),
  });
  const say = (ref: number, type: string, data: object): void => {
    if (replies.begin(ref)) proposals.take({ kind: 'propose', ref, type, data });
  };
  say(1, 'add_each', { names: ['a', 'b'] });
  await until('it is answered', () => client.heard.length === 1);
  expect(client.heard[0]).toMatchObject({ kind: 'proposed', ref: 1, results: [0, 0] });
  expect(client.heard[0]).not.toHaveProperty('facts');

  gate.hold();
  say(2, 'add', { name: 'a' });
  proposals.beat();
  await turn();
  expect(client.heard).toHaveLength(1);
  proposals.beat();
  await turn();
  expect(client.heard[1]).toMatchObject({ ref: 2, problem: { code: 'commit-unknown' } });
  gate.release();
  say(3, 'add', { name: 'a' });
  await until('the next is answered', () => client.heard.length === 3);
  expect(client.heard[2]).toMatchObject({ kind: 'proposed', ref: 3 });
});
