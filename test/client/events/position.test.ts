/** A subscriber knows where it stands, also on nodes of older releases. */
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { serveScript, take, unknownParameter } from '../scripted-stream.ts';
import { hurried } from '../served.ts';

const clientOf = (url: string) => connect(url, { environment: { clock: hurried } });
const subscribed = (after: number, head: number) => ({
  kind: 'subscribed',
  after,
  head,
  history: 'h',
});
const entries = (prev: number, last: number, ...indices: readonly number[]) => ({
  kind: 'entries',
  prev,
  last,
  items: indices.map((index) => ({ index })),
});

test('the position never passes an entry that is not taken, and callbacks wait until it is handled', async () => {
  const node = await serveScript([
    [
      subscribed(0, 8),
      entries(0, 6, 2, 4),
      { kind: 'caught_up', at: 8 },
      entries(6, 9, 9),
      { kind: 'progress', covered: 9 },
      { kind: 'progress', covered: 20 },
    ],
    [subscribed(20, 21), entries(20, 21, 21), entries(21, 22, 22)],
  ]);
  const seen: string[] = [];
  const subscription = clientOf(node.url).subscribe({
    after: 0,
    onPosition: async ({ index }) => seen.push(await Promise.resolve(`stored ${index}`)),
    onCaughtUp: ({ index }) => seen.push(`caught up ${index}`),
  });
  for await (const { index } of subscription) {
    seen.push(`took ${index} at ${subscription.position?.index}`);
    if (index === 22) break;
  }
  expect(seen.join(', ')).toBe(
    'stored 0, took 2 at 2, stored 2, took 4 at 4, stored 4, stored 6, stored 8, caught up 8, ' +
      'took 9 at 9, stored 9, stored 20, took 21 at 21, stored 21, took 22 at 22',
  );
  expect(node.asked).toEqual([{ after: '0' }, { after: '20', history: 'h' }]);
});

test('the early caught_up of an older node does not count', async () => {
  const early = { kind: 'caught_up', at: 1 };
  const node = await serveScript([[subscribed(1, 2), early, entries(1, 3, 2, 3)]]);
  const caughtUp: number[] = [];
  const onCaughtUp = ({ index }: { index: number }) => caughtUp.push(index);
  await take(clientOf(node.url).subscribe({ after: 1, onCaughtUp }), 2);
  expect(caughtUp).toEqual([2]);
});

test('a duration in since does not slide on a reconnect', async () => {
  const node = await serveScript([[], [subscribed(0, 0)]]);
  let now = 1_800_000_000_000;
  const clock = { ...hurried, now: () => (now += 60_000) };
  const client = connect(node.url, { environment: { clock } });
  await client.subscribe({ since: '1m' }).begin();
  expect(node.asked).toEqual([{ since: '1800000000000' }, { since: '1800000000000' }]);
});

test('an entry that an older node has shortened is fetched', async () => {
  const left_out = { members: ['/data/items'], path: '/v1/log/1' };
  const short = { kind: 'entries', prev: 0, last: 1, items: [{ index: 1, data: {}, left_out }] };
  const whole = { index: 1, data: { items: [7] } };
  const node = await serveScript([[subscribed(0, 1), short]], { '/v1/log/1': whole });
  const subscription = clientOf(node.url).subscribe({ after: 0 });
  expect(await take(subscription, 1)).toEqual([{ ...whole, history: 'h' }]);
});

test('an older node that lacks a filter is named', async () => {
  const node = await serveScript([unknownParameter('fact')]);
  const next = clientOf(node.url)
    .subscribe({ facts: ['work_failed'] })
    .next();
  await expect(next).rejects.toThrow('too old: its stream does not know fact=');
});
