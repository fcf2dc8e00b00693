/** The work that a node does for its subscribers must not grow with the product of subscribers and entries. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { Audience } from '../../../src/api/stream/entries/audience.ts';
import { createFilter } from '../../../src/api/stream/entries/filter.ts';
import { Hub, WAKES_MAX } from '../../../src/api/stream/entries/hub.ts';
import { machineFilter } from '../../../src/api/stream/entries/machine-filter.ts';
import { BEATS_MAX } from '../../../src/api/stream/stream.ts';
import { TYPE_FILTER } from '../../../src/api/validation/type-filter.ts';
import { Listening } from '../../support/api/listening.ts';
import { type NodeChanges, startNode } from '../../support/api/running-node.ts';
import { Timers } from '../timers.ts';

const CANCELLATIONS = createFilter(
  { type: TYPE_FILTER.parse('cancel_work') },
  { now: 0, isWhole: false },
);

async function setUp(changes?: NodeChanges) {
  const node = await startNode(changes);
  onTestFinished(() => node.stop());
  const propose = (type: string, data: Record<string, unknown>) =>
    node.group.propose({ type, data }, 'dispatch');
  return { ...node, propose };
}

test('an entry wakes only the subscribers of its type, and a limited number in each turn', async () => {
  const { group, propose } = await setUp();
  const turns: (() => void)[] = [];
  const hub = new Hub(group, (task) => (turns.push(task), () => undefined));
  const woken = new Set<number>();
  for (let place = 0; place <= WAKES_MAX; place++)
    hub.join(() => woken.add(place), machineFilter(CANCELLATIONS, `m${place}`, group));
  await propose('add_work', { work_id: 'w' });
  expect(turns).toEqual([]);
  await propose('cancel_work', { work_id: 'w' });
  turns.shift()!();
  expect(woken.size).toBe(WAKES_MAX);
  turns.shift()!();
  expect([woken.size, turns.length]).toEqual([WAKES_MAX + 1, 0]);
});

test('a subscriber stays live while entries of other types pass through the hub and leave it', async () => {
  const timers = new Timers();
  const { server, group, propose } = await setUp({ served: { clock: timers.clock } });
  const url = await server.listen({ port: 0, host: '127.0.0.1' });
  const listening = await Listening.connect(url, 'after=head&type=cancel_work');
  await listening.hears('caught_up');
  const config = { text: 'x'.repeat(900_000) };
  for (let place = 0; place < 20; place++)
    await propose('add_work', { work_id: `w${place}`, config });
  await propose('cancel_work', { work_id: 'w3' });
  await listening.hears('entries');
  await propose('add_work', { work_id: 'last' });
  const covered = group.machine.position.index;
  timers.pass(5_000);
  await listening.hears('progress', 2);
  expect(listening.indices).toHaveLength(1);
  expect(listening.heard.slice(3)).toMatchObject([
    { kind: 'entries', prev: 1 },
    { kind: 'progress', covered },
  ]);
});

test('subscribers that resume together read the entries of other types once, and miss no match', async () => {
  const { server, group, propose } = await setUp();
  const url = await server.listen({ port: 0, host: '127.0.0.1' });
  const resume = async (after: number, type = 'cancel_work'): Promise<readonly number[]> => {
    const listening = await Listening.connect(url, `after=${after}&type=${type}`);
    await listening.hears('caught_up');
    expect(listening.broken).toBe(0);
    return listening.indices;
  };
  for (const work_id of ['a', 'b']) await propose('add_work', { work_id });
  await propose('cancel_work', { work_id: 'a' });
  const cancelled = group.machine.position.index;
  for (const work_id of ['c', 'd']) await propose('add_work', { work_id });
  expect(await resume(0)).toEqual([cancelled]);
  const read = vi.spyOn(group.history, 'read');
  expect([await resume(cancelled), await resume(cancelled + 1)]).toEqual([[], []]);
  expect(read).not.toHaveBeenCalled();
  expect(await resume(1)).toEqual([cancelled]);
  expect(read.mock.calls.map(([from]) => from)).toEqual([cancelled]);
  expect(await resume(cancelled, 'add_work')).toEqual([cancelled + 1, cancelled + 2]);
});

test('a cursor skips to just before the next match, and not at all where matches are forgotten', () => {
  const audience = new Audience(CANCELLATIONS.matches, 10);
  for (const index of [15, 16, 30]) audience.recordMatch(index);
  const skips = (...cursors: number[]) => cursors.map((after) => audience.skip(after, 5000));
  expect(skips(9, 10, 14, 15, 16, 30)).toEqual([9, 14, 14, 15, 29, 5000]);
  for (let index = 100; index < 4000; index += 10) audience.recordMatch(index);
  expect(skips(16, 3980)).toEqual([16, 3989]);
  audience.reset(4500);
  expect(skips(3990, 4500)).toEqual([3990, 5000]);
});

test('heartbeats go out in slices, and reach each connection once in five seconds', async () => {
  const timers = new Timers();
  const { server } = await setUp({ served: { clock: timers.clock } });
  const url = await server.listen({ port: 0, host: '127.0.0.1' });
  await Promise.all(
    Array.from({ length: BEATS_MAX + 1 }, () => Listening.connect(url, 'after=none')),
  );
  let pings = 0;
  for (const socket of server.websocketServer.clients) socket.ping = () => void (pings += 1);
  const pingsAfter = (milliseconds: number): number => (timers.pass(milliseconds), pings);
  expect([5_000, 10, 4_989, 1].map(pingsAfter)).toEqual([
    BEATS_MAX,
    BEATS_MAX + 1,
    BEATS_MAX + 1,
    2 * BEATS_MAX + 1,
  ]);
});
