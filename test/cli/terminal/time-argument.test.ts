import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { parsePastTime } from '../../../src/cli/terminal/time-argument.ts';

beforeEach(() => {
  vi.stubEnv('TZ', 'Europe/Berlin');
  // 09:00 in Berlin, on the morning after the clocks went forward.
  vi.useFakeTimers({ now: Date.parse('2030-03-31T07:00Z') });
});
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllEnvs();
});

test.each([
  ['now', '2030-03-31T07:00Z'],
  ['2h', '2030-03-31T05:00Z'],
  ['1h 30m ago', '2030-03-31T05:30Z'],
  ['-90s', '2030-03-31T06:58:30Z'],
  ['3:00', '2030-03-31T01:00Z'],
  ['23:15:07', '2030-03-30T22:15:07Z'],
  ['08:00Z', '2030-03-30T08:00Z'],
  ['23:00-09:00', '2030-03-30T08:00Z'],
  ['yesterday', '2030-03-29T23:00Z'],
  ['Yesterday 08:00', '2030-03-30T07:00Z'],
  ['2030-01-31 08:00', '2030-01-31T07:00Z'],
  ['2030-01-31T08:00:00.123Z', '2030-01-31T08:00:00.123Z'],
  ['1900000000', '2030-03-17T17:46:40Z'],
  ['1900000000001', '2030-03-17T17:46:40.001Z'],
])('the past time %s is %s', (text, time) => {
  expect(parsePastTime(text)).toBe(Date.parse(time));
});

test.each(['3', '', '25:00', '2030-02-31', 'last night', '2 fortnights'])(
  '"%s" is no time',
  (text) => {
    expect(() => parsePastTime(text)).toThrow(/write/);
  },
);
