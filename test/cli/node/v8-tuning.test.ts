import { expect, test } from 'vitest';
import { growthPercent } from '../../../src/cli/node/v8-tuning.ts';

const MIB = 1024 * 1024;

test('a small heap may grow by 48 MiB, however little lives, up to five times what lives', () => {
  expect(growthPercent(48 * MIB)).toBe(100);
  expect(growthPercent(24 * MIB)).toBe(200);
  expect(growthPercent(4 * MIB)).toBe(400);
});

test('a heap of up to 160 MiB may grow by two fifths', () => {
  expect(growthPercent(120 * MIB)).toBe(40);
  expect(growthPercent(160 * MIB)).toBe(40);
});

test('a larger heap may grow by more, up to twice what lives', () => {
  expect(growthPercent(190 * MIB)).toBe(70);
  expect(growthPercent(220 * MIB)).toBe(100);
  expect(growthPercent(4096 * MIB)).toBe(100);
});
