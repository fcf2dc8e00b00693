import { expect, test } from 'vitest';
import { packOnHotPath, packr } from '../../../src/log/format/command.ts';

test('short values lie in small buffers again after a long one, and none overwrites another', () => {
  const long = packOnHotPath('x'.repeat(100_000));
  const texts = Array.from({ length: Math.ceil(long.buffer.byteLength / 400) }, (_, at) =>
    String(at).padEnd(1000),
  );
  const packed = texts.map((text) => packOnHotPath(text));

  expect(long.buffer.byteLength).toBeGreaterThan(1_000_000);
  expect(packed.at(-1)?.buffer.byteLength).toBeLessThanOrEqual(256 * 1024);
  expect(packed.map((bytes) => packr.unpack(bytes))).toEqual(texts);
  expect(packr.unpack(long)).toBe('x'.repeat(100_000));
});
