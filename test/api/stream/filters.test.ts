/** A filter selects the same entries on the stream, live and from disk, and on `/v1/log`. */
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { MAIN_PROJECTIONS } from '../../../src/projections/registry.ts';
import { runs } from '../../property-runs.ts';
import { Listening } from '../../support/api/listening.ts';
import { startNode, until } from '../../support/api/running-node.ts';
import { Asking } from '../ask.ts';

interface Entry {
  readonly facts: readonly { readonly type: string; readonly result?: unknown }[];
  readonly left_out?: { readonly members: readonly string[]; readonly path: string };
}

function withDefaults(type: string, data: object): Record<string, unknown> {
  const [command] = MAIN_PROJECTIONS.flatMap(({ commands }) => commands[type] ?? []);
  return command!.schema.parse(data);
}

async function setUp() {
  const node = await startNode();
  onTestFinished(() => node.stop());
  const url = await node.server.listen({ port: 0, host: '127.0.0.1' });
  const propose = (type: string, data: Record<string, unknown>, actor = 'ann') =>
    node.group.propose({ type, data: withDefaults(type, data), actor }, 'dispatch');
  const subscribe = async (query: string, headers = {}) => {
    const listening = await Listening.connect(url, query, headers);
    await listening.hears('caught_up');
    return listening;
  };
  const disconnect = async (...all: readonly Listening[]) => {
    for (const { socket } of all) socket.terminate();
    await until('the hub is empty', () => node.server.websocketServer.clients.size === 0);
  };
  const head = () => node.group.machine.position.index;
  return { ...node, url, ask: new Asking(node.server), propose, subscribe, disconnect, head };
}

const ID = fc.constantFrom('a', 'b', 'ab');
const ACTOR = fc.constantFrom('ann', 'bob');
const COMMAND = fc.oneof(
  ID.map((work_id) => ['add_work', { work_id, config: { type: 'lock_acquired' } }] as const),
  ID.map((work_id) => ['cancel_work', { work_id }] as const),
  fc.tuple(ID, ACTOR).map(([name, owner]) => ['acquire_lock', { name, owner }] as const),
  fc.tuple(ID, ACTOR).map(([name, owner]) => ['release_lock', { name, owner }] as const),
);
const CRITERION = fc.oneof(
  fc.constantFrom('fact=lock_acquired', 'fact=lock_*', 'fact=work_added,lock_released', 'fact=*'),
  fc.constantFrom('subject=work:a', 'subject=lock:a,lock:b', 'subject=owner:ann'),
  ACTOR.map((actor) => `actor=${actor}`),
  fc.constantFrom('type=*_lock', 'type=add_work,acquire_lock', 'since=1h', 'since=0'),
);
const FILTER = fc.uniqueArray(CRITERION, {
  selector: (text) => text.split('=')[0],
  minLength: 1,
  maxLength: 3,
});

test('live, from the hub, from disk and on /v1/log, a filter selects the same entries', async () => {
  const { ask, propose, subscribe, disconnect, head } = await setUp();
  const commands = fc.array(fc.tuple(COMMAND, ACTOR), { minLength: 10, maxLength: 40 });
  let matches = 0;
  await fc.assert(
    fc.asyncProperty(commands, FILTER, async (all, filter) => {
      const query = `after=${head()}&${filter.join('&')}`;
      const live = await subscribe(query);
      await Promise.all(all.map(([[type, data], actor]) => propose(type, data, actor)));
      const logged = (await ask.get(`/v1/log?${query}`)).body.items;
      const fromHub = await subscribe(query);
      await until('the live entries have come', () => live.indices.length >= logged.length);
      await disconnect(live, fromHub);
      const fromDisk = await subscribe(query);
      await disconnect(fromDisk);
      matches += logged.length;
      for (const { indices, broken } of [live, fromHub, fromDisk])
        expect([indices, broken]).toEqual([logged.map(({ index }) => index), 0]);
    }),
    runs(120),
  );
  expect(matches).toBeGreaterThan(50);
});

test('fact selects by what happened, not by the command or by texts in it', async () => {
  const { ask, propose } = await setUp();
  await propose('add_work', { work_id: 'w', config: { type: 'lock_acquired' } });
  await propose('acquire_lock', { name: 'l', owner: 'ann' });
  await propose('acquire_lock', { name: 'l', owner: 'bob' });
  const { items } = (await ask.get('/v1/log?fact=lock_acquired')).body;
  expect(items).toMatchObject([{ index: 3, facts: [{ type: 'lock_acquired' }] }]);
});

test.each([
  ['work_faild', 'no fact matches work_faild; did you mean work_failed?'],
  ['work_failed,locks_*', 'no fact matches locks_*; did you mean lock_*?'],
  ['*_faild', 'did you mean *_failed?'],
  ['zzz', 'there are: '],
  ['(a)', 'send a comma-separated list'],
])('fact=%s is refused', async (fact, detail) => {
  const { ask } = await setUp();
  for (const path of ['/v1/log', '/v1/stream'])
    expect((await ask.get(`${path}?fact=${fact}`)).body.errors).toMatchObject([
      { pointer: '/query/fact', detail: expect.stringContaining(detail) },
    ]);
});

test('since starts a stream at that time, and reports entries that were trimmed', async () => {
  const { ask, url, log, group, propose, subscribe, disconnect } = await setUp();
  const add = async (): Promise<number> => {
    const { at } = group.machine.position;
    await until('time has passed', () => group.now() > at + 1);
    await propose('add_work', { work_id: `w${at}` });
    return group.machine.position.at;
  };
  const times = [await add(), await add(), await add(), await add(), await add()];
  const whole = await subscribe(`since=${times[1]}`);
  expect(whole.indices).toEqual([3, 4, 5, 6]);
  expect((await ask.get(`/v1/log?since=${times[0]}`)).body['trimmed']).toBeUndefined();
  await disconnect(whole);
  await log.trim(group.id, 4);
  const partial = await Listening.connect(url, `since=${times[1]}`);
  expect([(await partial.ends()).code, partial.indices]).toEqual([4410, []]);
  expect((await ask.get(`/v1/log?since=${times[1]}`)).body['trimmed']).toBe(true);
  expect((await subscribe(`since=${times[4]}`)).indices).toEqual([6]);
  expect((await ask.get(`/v1/log?since=${times[4]}`)).body['trimmed']).toBeUndefined();
});

test('a catch-up reads only what the search filters leave', async () => {
  const { group, propose, subscribe } = await setUp();
  for (const work_id of ['a', 'b', 'c', 'd']) await propose('add_work', { work_id });
  group.history.filters = { candidates: () => Promise.resolve([{ first: 4, last: 4 }]) };
  const read = vi.spyOn(group.history, 'read');
  const listening = await subscribe('after=0&subject=work:c');
  expect([listening.indices, listening.of('caught_up')]).toMatchObject([[4], [{ at: 5 }]]);
  expect(read.mock.calls).toMatchObject([[4, { to: 4 }]]);
});

test('caught_up follows the backlog once, also if that is empty or in the hub', async () => {
  const { propose, subscribe, head } = await setUp();
  const first = await subscribe('after=head');
  for (const work_id of ['a', 'b']) await propose('add_work', { work_id });
  const second = await subscribe('after=1');
  await propose('add_work', { work_id: 'c' });
  await Promise.all([first.reaches(head()), second.reaches(head())]);
  expect(first.of('caught_up')).toMatchObject([{ at: 1 }]);
  expect(second.heard.slice(2)).toMatchObject([
    { kind: 'entries', last: 3 },
    { kind: 'caught_up', at: 3 },
    { kind: 'entries', last: 4 },
  ]);
});

test('a long entry is whole on request, and otherwise names what it leaves out', async () => {
  const { ask, server, subscribe, head } = await setUp();
  await ask.post('/v1/work', { work_id: 'w' });
  const { token } = (await ask.post('/v1/work/claim', { node_id: 'n' })).body.claimed[0]!;
  const received = async (query: string, headers = {}): Promise<() => Entry | undefined> => {
    let entry: Entry | undefined;
    const { socket } = await subscribe(`after=head&${query}`, headers);
    socket.on('message', (data: Buffer) => (entry ??= JSON.parse(String(data)).items?.[0]));
    return () => entry;
  };
  const header = { 'quorate-entries': 'whole' };
  const streams = [await received(''), await received('entries=whole'), await received('', header)];
  const result = { text: 'x'.repeat(600_000) };
  await ask.post('/v1/work/w/complete', { token, result });
  await until('the entries have come', () => streams.every((entry) => entry() !== undefined));
  const [short, ...whole] = streams.map((entry) => entry() as Entry);
  const path = `/v1/log/${head()}`;
  const complete: Entry = (await server.inject(path)).json();
  const listed = async (query: string, headers = {}): Promise<Entry> =>
    (await server.inject({ url: `/v1/log?after=${head() - 1}${query}`, headers })).json().items[0];
  expect(complete.facts[0]?.result).toEqual(result);
  for (const entry of [...whole, await listed('&entries=whole'), await listed('', header)])
    expect(entry).toEqual(complete);
  for (const entry of [short, await listed('')])
    expect(entry?.left_out).toEqual({ members: ['/facts/0/result'], path });
});
