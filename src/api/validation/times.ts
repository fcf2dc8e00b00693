/**
 * Checks that timestamps are in milliseconds since 1970. Other units and date strings would be misread and are
 * rejected.
 */
import type { FieldError } from '../wire/problem.ts';

export type FieldErrorDetail = Pick<FieldError, 'code' | 'detail'>;

/** The smallest plausible timestamp. It is the year 1973 in milliseconds, and 5138 in seconds. */
const MILLISECONDS_MIN = 1e11;
/** The upper bound of plausible timestamps. It is the year 5138 in milliseconds, and 1973 in microseconds. */
const MILLISECONDS_MAX = 1e14;
/** The year 2001 in seconds. */
const RECENT_SECONDS = 1e9;

/**
 * The timestamp fields, each with the smallest value that is rejected as seconds. A small `not_before` is likely a
 * delay.
 */
const TIMES: ReadonlyMap<string, number> = new Map([
  ['not_before', 1],
  ['at', RECENT_SECONDS],
]);

const NO_TIME = 'send milliseconds since 1970, such as 1900000000000';

/**
 * Returns an error for an implausible timestamp, or undefined if the value is plausible or the field is not a
 * timestamp.
 */
export function checkTimestamp(field: string, value: unknown): FieldErrorDetail | undefined {
  const secondsMin = TIMES.get(field);
  if (secondsMin === undefined) return undefined;
  if (typeof value === 'number') return checkTimeUnit(value, secondsMin);
  return isDate(value) ? { code: 'invalid-type', detail: `it is a date; ${NO_TIME}` } : undefined;
}

function checkTimeUnit(time: number, secondsMin: number): FieldErrorDetail | undefined {
  if (time >= MILLISECONDS_MAX)
    return {
      code: 'too-big',
      detail:
        'milliseconds since 1970, not microseconds or nanoseconds; divide it by 1000 or 1000000',
    };
  return time >= secondsMin && time < MILLISECONDS_MIN
    ? { code: 'too-small', detail: 'milliseconds since 1970, not seconds; multiply it by 1000' }
    : undefined;
}

function isDate(value: unknown): boolean {
  return typeof value === 'string' && /^\d{4}-\d\d-\d\d/.test(value);
}
