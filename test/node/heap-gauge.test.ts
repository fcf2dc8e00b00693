import { expect, test } from 'vitest';
import { HeapGauge } from '../../src/node/heap-gauge.ts';

const MIB = 1024 * 1024;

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
