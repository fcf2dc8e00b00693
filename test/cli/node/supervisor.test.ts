/** The decisions of the supervisor, on a virtual clock and with its default timing. */
import { expect, test } from 'vitest';
import { keepRunning, type ProcessEnd } from '../../../src/cli/node/supervisor.ts';
import { turns, VirtualClock } from '../../support/virtual-clock.ts';

async function supervised() {
  const clock = new VirtualClock();
  const stop = new AbortController();
  const node = {
    isHung: false,
    launches: [] as number[],
    signals: [] as string[],
    timeouts: [] as number[],
    end: (_end: ProcessEnd): void => undefined,
  };
  const signal = (name: NodeJS.Signals): void => {
    node.signals.push(name);
    if (!node.isHung || name === 'SIGKILL') node.end({ code: null, signal: name });
  };
  const ended = keepRunning({
    launch: async () => {
      node.launches.push(clock.monotonic());
      node.isHung = false;
      return { pid: 1, signal, ended: new Promise((resolve) => (node.end = resolve)) };
    },
    probe: async (timeout) => {
      if (!node.isHung) return undefined;
      node.timeouts.push(timeout);
      return new Promise((resolve) => void clock.after(timeout, () => resolve('no answer')));
    },
    clock,
    interval: 10_000,
    grace: 300_000,
    stopTimeout: 20_000,
    stop: stop.signal,
    tell: () => undefined,
  });
  await turns();
  return { clock, node, stop, ended };
}

test('a hung node is left alone for the grace period, then stopped, killed and started again', async () => {
  const { clock, node } = await supervised();
  node.isHung = true;
  await clock.advance(337_000);
  expect(node.timeouts.slice(0, 4)).toEqual([5_000, 8_000, 11_000, 5_000]);
  expect(node.signals).toEqual([]);
  await clock.advance(60_000);
  expect(node.signals).toEqual(['SIGTERM', 'SIGKILL']);
  expect(node.launches).toHaveLength(2);
});

test('a start that outlasts the grace period gets more time the next time', async () => {
  const { clock, node } = await supervised();
  node.isHung = true;
  while (node.launches.length < 2) await clock.advance(5_000);
  node.isHung = true;
  await clock.advance(550_000);
  node.isHung = false;
  await clock.advance(600_000);
  expect(node.launches).toHaveLength(2);
});

test('one answer begins the grace period anew', async () => {
  const { clock, node } = await supervised();
  for (const isHung of [true, false, true, false, true]) {
    node.isHung = isHung;
    await clock.advance(isHung ? 280_000 : 30_000);
  }
  expect(node).toMatchObject({ signals: [], launches: [0] });
});

test('a node that keeps exiting is started with growing pauses, until its configuration is wrong', async () => {
  const { clock, node, ended } = await supervised();
  for (const pause of [250, 500, 1_000]) {
    node.end({ code: 70, signal: null });
    await turns();
    await clock.advance(pause);
  }
  expect(node.launches).toEqual([0, 250, 750, 1_750]);
  node.end({ code: 78, signal: null });
  expect(await ended).toMatchObject({ code: 78 });
});

test('a stop is passed on, and leaves no timer', async () => {
  const { clock, node, stop, ended } = await supervised();
  stop.abort();
  await ended;
  expect([node.signals, node.launches, clock.waiting]).toEqual([['SIGTERM'], [0], 0]);
});
