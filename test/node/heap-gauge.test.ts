import { expect, test } from 'vitest';
import { HeapGauge, heapBytesOf } from '../../src/node/heap-gauge.ts';

const MIB = 1024 * 1024;

test.each([
  ['Node.js 20 with a given heap', 304, '--max-old-space-size=256', 11, 304],
  [
    'the command with a given heap',
    280,
    '--max-old-space-size=256 --max-semi-space-size=8',
    13,
    280,
  ],
  ['Node.js 24 with a given heap', 448, '--max_old_space_size=256', 13, 304],
  [
    'a flag that overrides another',
    448,
    '--max-old-space-size=4096 --max-old-space-size=256',
    13,
    304,
  ],
  ['a large young generation', 4288, '--max-semi-space-size=60', 11, 4144],
  ['Node.js 24 without flags', 4288, '', 13, 4144],
  ['Node.js 22 without flags', 4144, '', 12, 4144],
])('the young generation counts for at most 48 MiB: %s', (_case, limit, flags, v8, expected) => {
  expect(heapBytesOf({ limit: limit * MIB, flags, v8 }) / MIB).toBe(expected);
});

test('the gauge collects only when the heap looks full, and rests after it', () => {
  const heap = { live: 0, garbage: 0, collections: 0, now: 0 };
  const collect = () =>
    Object.assign(heap, { garbage: 0, collections: heap.collections + 1, now: heap.now + 100 });
  const used = () => (heap.live + heap.garbage) * MIB;
  const gauge = new HeapGauge({ limit: 256 * MIB, used, collect }, { monotonic: () => heap.now });
  const after = (ms: number, live: number, garbage: number) => {
    Object.assign(heap, { live, garbage, now: heap.now + ms });
    return [gauge.level(), heap.collections];
  };
  expect(after(10, 100, 70)).toEqual(['normal', 0]);
  expect(after(10, 100, 100)).toEqual(['normal', 1]);
  expect(after(10, 180, 0)).toEqual(['high', 1]);
  expect(after(10, 200, 0)).toEqual(['critical', 1]);
  expect(after(900, 100, 100)).toEqual(['normal', 2]);
});
