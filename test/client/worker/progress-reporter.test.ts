import { expect, test } from 'vitest';
import { ProgressReporter } from '../../../src/client/worker/progress-reporter.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

const ITEM = { work_id: 'w1', token: 7 };

function start(respond: () => object = () => ({ ignored: [] })) {
  const clock = new VirtualClock();
  const sent: object[] = [];
  const post = async (_path: string, body: object): Promise<object> => {
    sent.push(body);
    return respond();
  };
  const reporter = new ProgressReporter(
    { post, clock, node_id: 'n' },
    new AbortController().signal,
  );
  return { clock, sent, reporter };
}

test('many reports give one request a second, and the newest is repeated until the item ends', async () => {
  const { clock, sent, reporter } = start();
  for (let step = 1; step <= 20; step++) {
    reporter.report(ITEM, step / 10, `step ${step}`);
    await clock.advance(100);
  }
  await clock.advance(5_000);
  expect(sent.length).toBeLessThanOrEqual(3);
  expect(sent.at(-1)).toEqual({ items: [{ ...ITEM, fraction: 1, message: 'step 20' }] });
  const count = sent.length;
  await clock.advance(10_000);
  expect(sent.slice(count)).toEqual([sent[count - 1]]);
  reporter.forget(ITEM);
  await clock.advance(1_000);
  expect(clock.waiting).toBe(0);
});

test('a report that fails is sent again, and never reaches the handler', async () => {
  const { clock, sent, reporter } = start(() => {
    throw new Error('not found');
  });
  reporter.report(ITEM, Number.NaN);
  await clock.advance(0);
  await clock.advance(1_000);
  expect(sent).toEqual([0, 1].map(() => ({ items: [{ ...ITEM, fraction: null, message: '' }] })));
});
