/** Nothing that a caller says is lost on the way to the service. */
import { expect, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { failing, serveNode } from '../served.ts';

const ring: Record<string, unknown> = {};
ring['next'] = ring;

/** As JavaScript lets it be written. */
const untyped = (options: object): never => options as never;

test.each<[string, (client: Client) => Promise<unknown>]>([
  ['/not_before: JSON has no NaN', ({ work }) => work.add({ not_before: Date.parse('soon') })],
  ['/config/seed: JSON has no BigInt', ({ work }) => work.add(untyped({ config: { seed: 1n } }))],
  ['/data/tags/0: JSON has no Set', (client) => client.propose('x', { tags: [new Set()] })],
  ['it contains itself', (client) => client.propose('x', ring)],
  ['/headers/idempotency-key', ({ work }) => work.add({}, { key: '日本' })],
  ['did you mean key?', ({ work }) => work.add({}, untyped({ idempotencyKey: 'k' }))],
  ['/options/min_index', ({ work }) => work.get('w', untyped({ min_index: 3 }))],
  ['did you mean types?', (client) => client.subscribe(untyped({ type: ['*_work'] })).next()],
  ['did you mean after?', ({ log }) => log.read(untyped({ afterIndex: 3 }))],
  ['/options/leaseSeconds', ({ work }) => work({}, async () => ({}), untyped({ leaseSeconds: 5 }))],
])('a call is refused with "%s" before anything is sent', async (words, call) => {
  const network = failing([]);
  const client = connect((await serveNode()).url, { environment: { fetch: network.fetch } });
  await expect(call(client)).rejects.toMatchObject({
    code: 'validation-failed',
    message: expect.stringContaining(words),
  });
  expect(network.sent).toBe(0);
});

test('the service gets to refuse a token under a wrong name, a missing id and an empty group', async () => {
  const client = connect((await serveNode()).url);
  const { work } = client;
  await work.add({ work_id: 'undefined' });
  await work.claim({ node_id: 'n' });
  const held = untyped({ work_id: 'undefined', fencing_token: 999 });
  await expect(work.complete(held)).rejects.toThrow('did you mean token?');
  await expect(work.cancel(undefined as never)).rejects.toThrow('/path/work_id');
  const proposed = client.propose('add_work', { work_id: 'w' }, { group: '', retry: false });
  await expect(proposed).rejects.toThrow('group');
});

test('a result under a wrong name is refused, not dropped with the other fields of the item', async () => {
  const { work } = connect((await serveNode()).url);
  await work.add({ work_id: 'w' });
  const [item] = await work.claim({ node_id: 'n' });
  await expect(work.complete(untyped({ ...item, output: { loss: 1 } }))).rejects.toThrow('/output');
  await work.complete({ ...item!, result: { loss: 1 } });
  expect(await work.get('w')).toMatchObject({ result: { loss: 1 } });
});

test('an item without an id is added once when its call is repeated with the key', async () => {
  const { work } = connect((await serveNode()).url);
  const { work_id } = await work.add({}, { key: 'once' });
  expect(await work.add({}, { key: 'once' })).toMatchObject({ work_id });
  expect((await work.list()).items).toMatchObject([{ work_id }]);
});

test('the id of an item is found where the answer only names the entry that added it', async () => {
  const { url } = await serveNode();
  const first = await connect(url).work.add({});
  const replayed = { index: first.index + 1, outcome: 'replayed', facts: [], of: first.index };
  const repeating: typeof fetch = async (address, init) =>
    init?.method === 'POST' ? Response.json(replayed) : fetch(address, init);
  const again = await connect(url, { environment: { fetch: repeating } }).work.add({});
  expect(again.work_id).toBe(first.work_id);
});

test('addresses may be a list with spaces and a last comma', () => {
  expect(connect('http://127.0.0.1:1 , http://127.0.0.1:2,').url).toBe('http://127.0.0.1:1');
});
