import { expect, test } from 'vitest';
import { Compacted } from '../../../src/log/format/log-error.ts';
import type { History } from '../../../src/protocols/group/history.ts';
import { type LogConsumer, LogFeed } from '../../../src/protocols/group/log-feed.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

/** A feed over a log of `last` entries, in chunks of 100. */
function setUp(last: number, consumers: readonly LogConsumer[], { isBusy = false } = {}) {
  const clock = new VirtualClock();
  const stored = { first: 1, last };
  async function* read(from: number, { to }: { to: number }) {
    for (let first = from; first <= to; first += 100)
      yield Array.from({ length: Math.min(100, to - first + 1) }, (_, at) => ({
        index: first + at,
      }));
  }
  const errors: unknown[] = [];
  const feed = new LogFeed({
    history: { stored, read } as unknown as History,
    consumers,
    clock,
    yieldTurn: () => Promise.resolve(),
    isBusy: () => isBusy,
    onError: (error) => errors.push(error),
  });
  return { clock, stored, feed, errors };
}

class Recorder implements LogConsumer {
  readonly seen: number[] = [];
  closed = 0;
  position = 1;
  work = (): Promise<void> => Promise.resolve();

  next(): Promise<number> {
    return Promise.resolve(this.position);
  }

  async consume(entries: readonly { index: number }[]): Promise<void> {
    await this.work();
    this.seen.push(...entries.map(({ index }) => index));
    this.position += entries.length;
  }

  held(): number {
    return this.position;
  }

  close(): Promise<void> {
    this.closed += 1;
    return Promise.resolve();
  }
}

test('each consumer gets every entry from its own position, once and in order', async () => {
  const [early, late] = [new Recorder(), Object.assign(new Recorder(), { position: 39_991 })];
  const { clock, stored, feed } = setUp(40_000, [early, late]);
  expect(feed.held()).toEqual([1, 39_991]);
  feed.start();
  await clock.advance(10);
  stored.last += 5;
  await clock.advance(1000);
  expect(early.seen.join()).toBe(Array.from({ length: 40_005 }, (_, at) => at + 1).join());
  expect(late.seen).toEqual(early.seen.slice(-15));
});

test('a failing consumer is reported and holds up no other, and trimming is no failure', async () => {
  const [trimmed, failing, sound] = [new Recorder(), new Recorder(), new Recorder()];
  trimmed.work = () => Promise.reject(new Compacted(5, undefined));
  failing.work = () => Promise.reject(new Error('disk'));
  const { clock, feed, errors } = setUp(3, [trimmed, failing, sound]);
  feed.start();
  await clock.advance(10);
  expect(sound.seen).toEqual([1, 2, 3]);
  expect(errors).toEqual([new Error('disk')]);
});

test.each([
  ['a fifth of an idle node', 100_000, false, 20],
  ['a fiftieth of a busy node', 100_000, true, 2],
  ['a fifth of a busy node when it is far behind', 900_000, true, 20],
])('the feed takes %s, and stops in the middle of a rest', async (_name, last, isBusy, chunks) => {
  const consumer = new Recorder();
  const { clock, feed } = setUp(last, [consumer], { isBusy });
  consumer.work = () => new Promise((resolve) => void clock.after(10, resolve));
  feed.start();
  await clock.advance(0);
  await clock.advance(995);
  await Promise.all([feed.stop(), feed.stop()]);
  expect(consumer.seen).toHaveLength(chunks * 100);
  expect({ closed: consumer.closed, timers: clock.waiting }).toEqual({ closed: 1, timers: 0 });
});
