import { expect, test } from 'vitest';
import type { PastLog } from '../../../src/api/past/past-log.ts';
import { IDLE_MS, PastReader, WAITING_MAX } from '../../../src/api/past/past-reader.ts';
import { type Errand, ErrandAbandoned } from '../../../src/api/past/view-driver.ts';
import type { ViewPort } from '../../../src/api/past/view-port.ts';
import { heapFor } from '../../../src/node/services/past.ts';
import { turns, VirtualClock } from '../../support/virtual-clock.ts';

interface Run {
  readonly key: string;
  readonly errand: Errand;
  readonly finish: () => void;
  readonly fail: (error: Error) => void;
}

/** A reader whose reads end when the test says so. */
function setUp() {
  const clock = new VirtualClock();
  const views: { isOpen: boolean }[] = [];
  const runs: Run[] = [];
  const startView = (): Promise<ViewPort> => {
    const view = { isOpen: true, close: async () => void (view.isOpen = false) };
    views.push(view);
    return Promise.resolve(view as unknown as ViewPort);
  };
  const reader = new PastReader({ clock, startView });
  const read = (key: string, gone = new AbortController().signal) => {
    const run = (_driver: unknown, errand: Errand): Promise<string> =>
      new Promise((resolve, fail) => runs.push({ key, errand, finish: () => resolve(key), fail }));
    return reader.read({ log: {} as PastLog, key, run }, { timeout: 1000, gone });
  };
  return { clock, views, runs, reader, read };
}

test('a read that takes too long reports progress, and its retry gets the answer', async () => {
  const { clock, runs, read } = setUp();
  const [first, second] = [read('far'), read('other')];
  await turns();
  runs[0]!.errand.report({ phase: 'folding', done: 5, total: 9 });
  await clock.advance(1000);
  expect(await first).toMatchObject({
    problem: { status: 503, code: 'past-not-ready', progress: { done: 5, total: 9 } },
  });
  expect(await second).toMatchObject({ problem: { progress: { phase: 'waiting', total: 1 } } });
  runs[0]!.finish();
  await turns();
  expect(await read('far')).toEqual({ kind: 'answer', answer: 'far' });
  expect(runs.map(({ key }) => key)).toEqual(['far', 'other']);
});

test('beyond 16 waiting reads, a read gets 429', async () => {
  const { read } = setUp();
  for (let number = 0; number <= WAITING_MAX; number++) void read(String(number));
  expect(await read('one more')).toMatchObject({ problem: { status: 429 } });
});

test('reads whose callers have left make way for the next one', async () => {
  const { runs, read } = setUp();
  const slider = new AbortController();
  const left = [read('running', slider.signal), read('queued', slider.signal)];
  await turns();
  slider.abort();
  await Promise.all(left);
  expect(runs[0]!.errand.shouldYield()).toBe(false);
  void read('wanted');
  expect(runs[0]!.errand.shouldYield()).toBe(true);
  runs[0]!.fail(new ErrandAbandoned());
  await turns();
  expect(runs.map(({ key }) => key)).toEqual(['running', 'wanted']);
});

test('the view ends after five idle minutes, and the next read starts another', async () => {
  const { clock, views, runs, read } = setUp();
  const answer = read('a');
  await turns();
  runs[0]!.finish();
  await answer;
  await clock.advance(IDLE_MS - 1);
  expect(views).toMatchObject([{ isOpen: true }]);
  await clock.advance(1);
  void read('b');
  await turns();
  expect(views).toMatchObject([{ isOpen: false }, { isOpen: true }]);
});

test('stopping fails the reads that wait, and leaves no timer', async () => {
  const { clock, views, runs, reader, read } = setUp();
  const waiting = [read('a'), read('b')];
  await turns();
  const stopped = reader.stop();
  runs[0]!.fail(new Error('the view has ended'));
  await stopped;
  for (const result of [...(await Promise.all(waiting)), await read('c')])
    expect(result).toMatchObject({ problem: { code: 'shutting-down' } });
  expect([views[0]!.isOpen, clock.waiting]).toEqual([false, 0]);
});

test('the heap of the view needs free memory', () => {
  const GIB = 2 ** 30;
  expect(heapFor(undefined, { free: 16 * GIB, own: 4 * GIB })).toBe(4 * GIB);
  expect(heapFor(undefined, { free: GIB, own: 4 * GIB })).toBe(GIB / 2);
  expect(heapFor(6 * GIB, { free: 8 * GIB, own: 4 * GIB })).toBe(6 * GIB);
  expect(() => heapFor(2 * GIB, { free: GIB, own: 4 * GIB })).toThrow('lower PAST_MEMORY');
  expect(() => heapFor(undefined, { free: GIB / 16, own: GIB })).toThrow('128 MiB of free memory');
});
