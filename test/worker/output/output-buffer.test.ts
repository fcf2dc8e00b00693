import { Writable } from 'node:stream';
import { expect, it } from 'vitest';
import type { Clock } from '../../../src/base/time.ts';
import { BUFFER_BYTES_MAX, OutputBuffer } from '../../../src/worker/output/output-buffer.ts';
import { until } from '../../support/condition.ts';

const CHUNK = Buffer.alloc(BUFFER_BYTES_MAX / 8);

/** A buffer that is full, because its reader has stalled. */
function fill() {
  const timers = new Set<() => void>();
  const clock: Clock = {
    now: () => 0,
    monotonic: () => 0,
    after: (_delay, task) => (timers.add(task), () => void timers.delete(task)),
  };
  const seen = { read: 0, dropped: [] as number[] };
  const reader = new Writable({
    write(chunk: Buffer, _encoding, done) {
      seen.read += chunk.length;
      done();
    },
  });
  reader.cork();
  const buffer = new OutputBuffer(reader, clock, (bytes) => seen.dropped.push(bytes));
  const waits = Array.from({ length: 8 }, () => buffer.write(CHUNK));
  expect(waits.findIndex((wait) => wait !== undefined)).toBe(7);
  return { buffer, reader, seen, timers, caughtUp: waits[7] };
}

it('loses nothing if the reader catches up in time', async () => {
  const { reader, seen, timers, caughtUp } = fill();
  reader.uncork();
  await caughtUp;
  expect(seen).toEqual({ read: BUFFER_BYTES_MAX, dropped: [] });
  expect(timers.size).toBe(0);
});

it("drops a command's output for a stalled reader, keeps the worker's lines, and reports the loss", async () => {
  const { buffer, reader, seen, timers, caughtUp } = fill();
  for (const timer of timers) timer();
  await caughtUp;
  for (let count = 0; count < 100; count += 1) expect(buffer.write(CHUNK)).toBeUndefined();
  buffer.print('w1 completed');
  reader.uncork();
  await until('the loss is reported', () => seen.dropped.length > 0);
  expect(seen).toEqual({ read: BUFFER_BYTES_MAX + 13, dropped: [100 * CHUNK.length] });
  expect(buffer.write(CHUNK)).toBeUndefined();
  expect(seen.read).toBe(BUFFER_BYTES_MAX + 13 + CHUNK.length);
});

it("bounds the worker's own lines too", () => {
  const { buffer, reader } = fill();
  for (let count = 0; count < 200; count += 1) buffer.print('x'.repeat(100_000));
  expect(reader.writableLength).toBeLessThan(2 * BUFFER_BYTES_MAX);
});
