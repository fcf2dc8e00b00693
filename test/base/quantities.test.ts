/** Durations, sizes and lists as people write them. */
import { assert, constantFrom, nat, property } from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parseDuration, parseList, parseSize } from '../../src/base/quantities.ts';

describe('durations', () => {
  test.each([
    ['60', 60_000],
    ['0.5', 500],
    ['500ms', 500],
    ['1h30m', 5_400_000],
    ['1H 30M', 5_400_000],
    ['1.5 hours', 5_400_000],
    ['2 min', 120_000],
    ['1d', 86_400_000],
    ['2w', 1_209_600_000],
    ['.5s', 500],
  ])('"%s" is %i ms', (text, expected) => expect(parseDuration(text)).toBe(expected));

  test.each(['', 'soon', '5x', '-1s', '1e3', '30m1h', '1m1m', '1h30', 's', '1,5h', '1s;'])(
    '"%s" is none',
    (text) => expect(parseDuration(text)).toBeUndefined(),
  );

  test('any sum of units is read as it was written', () => {
    const part = nat(999);
    assert(
      property(part, part, part, part, constantFrom('', ' '), (h, m, s, ms, space) => {
        const text = [`${h}h`, `${m}m`, `${s}s`, `${ms}ms`].join(space);
        expect(parseDuration(text)).toBe(((h * 60 + m) * 60 + s) * 1000 + ms);
      }),
      { seed: 1 },
    );
  });

  test('a long text is refused at once', () => {
    expect(parseDuration('9'.repeat(1_000_000))).toBeUndefined();
    expect(parseSize(`${'1 '.repeat(500_000)}x`)).toBeUndefined();
  });
});

describe('sizes', () => {
  test.each([
    ['4096', 4096],
    ['64MiB', 64 * 2 ** 20],
    ['64m', 64 * 2 ** 20],
    ['1.5 GiB', 1.5 * 2 ** 30],
    ['500MB', 500_000_000],
    ['1 TB', 1e12],
    ['2Gi', 2 ** 31],
  ])('"%s" is %i bytes', (text, expected) => expect(parseSize(text)).toBe(expected));

  test.each(['', 'big', '5h', '1 PiB', '0x10', '1.5'])('"%s" is none', (text) =>
    expect(parseSize(text)).toBeUndefined(),
  );
});

test('lists have neither spaces nor empty places', () => {
  expect(parseList(' a, b,c,, ')).toEqual(['a', 'b', 'c']);
  expect(parseList('a\r\nb\n')).toEqual(['a', 'b']);
  expect(parseList('')).toEqual([]);
});
