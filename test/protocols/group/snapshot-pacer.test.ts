import { expect, test } from 'vitest';
import type { Clock } from '../../../src/base/time.ts';
import { SnapshotPacer } from '../../../src/protocols/group/snapshot-pacer.ts';

const [SLICES, SLICE_MS] = [300, 2];

/** Writes a snapshot while requests take `turnMs` of each turn. Returns its share of the time and its longest burst. */
async function pace(turnMs: number) {
  let now = 0;
  const after = (ms: number, wake: () => void) => {
    now += ms;
    wake();
  };
  const pacer = new SnapshotPacer({ monotonic: () => now, after } as unknown as Clock);
  const slices = (function* () {
    for (let left = SLICES; left > 0; left--) {
      now += SLICE_MS;
      yield Buffer.of(1);
    }
    return 'done';
  })();
  const sizes: number[] = [];
  for (let isDone = false; !isDone; now += turnMs, await pacer.rest()) {
    const { bytes, result } = pacer.burst(slices);
    sizes.push(bytes.length);
    isDone = result !== undefined;
  }
  expect(sizes.reduce((sum, size) => sum + size)).toBe(SLICES);
  return { share: (SLICES * SLICE_MS) / now, longestMs: SLICE_MS * Math.max(...sizes) };
}

test.each([0, 1, 20])('a snapshot gets a third of the time if turns take %i ms', async (turnMs) => {
  expect((await pace(turnMs)).share).toBeCloseTo(1 / 3, 1);
});

test('a burst stays short after a long turn', async () => {
  expect((await pace(1000)).longestMs).toBeLessThanOrEqual(16);
});
