import { expect, test } from 'vitest';
import { type Change, HELD_MAX, WatchCursor } from '../../../src/client/calls/watch-cursor.ts';
import { connect } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { serveScript, take, unknownParameter } from '../scripted-stream.ts';
import { hurried } from '../served.ts';

const put = (key: string, index: number) => ({ kind: 'put', key, index, row: { key } }) as const;
const synced = (index: number) => ({ kind: 'synced', index, history: 'h' }) as const;
const reset = { kind: 'reset', reason: 'trimmed', detail: 'gone' } as const;
const frame = (...items: readonly Change<unknown>[]) => ({
  kind: 'changes',
  items: items.map((item) => (item.kind === 'put' ? { ...item, list: 0 } : item)),
});
const interrupted = expect.objectContaining({ kind: 'reset', reason: 'interrupted' });
const clientOf = (...urls: readonly string[]) => connect(urls, { environment: { clock: hurried } });

test('changes whose synced never came are dropped, and delivered once after the reconnect', async () => {
  const node = await serveScript([
    [frame(put('a', 5), synced(5)), frame(put('b', 6))],
    [frame(put('b', 6)), frame(), frame(synced(6))],
  ]);
  const watch = clientOf(node.url).work.watch({ queue: 'a b', status: ['held', 'dead'] });
  expect(await take(watch, 3)).toEqual([put('a', 5), synced(5), put('b', 6)]);
  expect(watch.position).toEqual({ index: 5, history: 'h' });
  expect(await take(watch, 1)).toEqual([synced(6)]);
  expect(watch.position).toEqual({ index: 6, history: 'h' });
  const list = '/v1/work?queue=a+b&status=held%2Cdead';
  expect(node.asked).toEqual([{ watch: list }, { watch: list, after: '5', history: 'h' }]);
});

test('a connection that breaks during the first rows causes one reset', async () => {
  const node = await serveScript([[frame(put('a', 5))], [], [frame()], [frame(synced(7))]]);
  const watch = clientOf(node.url).locks.watch();
  expect(await take(watch, 3)).toEqual([put('a', 5), interrupted, synced(7)]);
  expect(node.asked.map(({ after }) => after)).toEqual(Array(4).fill(undefined));
});

test('after a reset there is no position, and a watch from the head gets rows', async () => {
  const node = await serveScript([
    [],
    [frame(synced(3), put('lost', 4), reset)],
    [frame(put('a', 9), synced(9))],
  ]);
  const watch = clientOf(node.url).queues.watch({ after: 'head' });
  expect(await take(watch, 2)).toEqual([synced(3), reset]);
  expect(watch.position).toBeUndefined();
  expect(await take(watch, 2)).toEqual([put('a', 9), synced(9)]);
  expect(node.asked.map(({ after }) => after)).toEqual(['head', 'head', undefined]);
});

test('a batch above the limit is delivered early, and a break then starts over', () => {
  const cursor = new WatchCursor({ after: 1 });
  expect(cursor.take(Array(HELD_MAX).fill(put('a', 2)))).toHaveLength(0);
  expect(cursor.take([put('b', 2)])).toHaveLength(HELD_MAX + 1);
  expect(cursor.resume()).toEqual({ after: undefined });
  expect(cursor.take([])).toEqual([interrupted]);
});

test('an older node is passed over, and named if there is no other', async () => {
  const old = await serveScript([unknownParameter('watch')]);
  const newer = await serveScript([[frame(synced(1))]]);
  expect(await take(clientOf(old.url, newer.url).jobs.watch(), 1)).toEqual([synced(1)]);
  await expect(clientOf(old.url, 'http://127.0.0.1:1').jobs.watch().next()).rejects.toThrow(
    `${old.url} is too old`,
  );
});

test('a watch that has begun and is never read closes on return and on abort', async () => {
  const node = await serveScript([[frame(synced(1))]]);
  const stop = new AbortController();
  const { nodes } = clientOf(node.url);
  const watches = [nodes.watch(), nodes.watch({}, { signal: stop.signal })] as const;
  await Promise.all(watches.map((watch) => watch.begin()));
  expect(node.open()).toBe(2);
  await watches[0].return(undefined as never);
  stop.abort();
  await until('both sockets are closed', () => node.open() === 0);
});

test('a misspelt option is refused', async () => {
  const watch = clientOf('http://127.0.0.1:1').queues.watch({ afer: 1 } as never);
  await expect(watch.next()).rejects.toThrow('did you mean after?');
});
