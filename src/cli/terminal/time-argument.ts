/**
 * Parses time arguments. `Date.parse` alone is too lenient: it reads 31 February as 3 March, and a date without a time
 * as UTC.
 */
import { InvalidArgumentError } from 'commander';

const DATE = String.raw`(?<date>\d{4}-\d{2}-\d{2})`;
const CLOCK = String.raw`(?:[T ]\s*(?<clock>\d{1,2}:\d{2})(?<seconds>:\d{2}(?:[.,]\d+)?)?)?`;
const ZONE = String.raw`\s*(?<zone>Z|UTC|GMT|(?<=:.*)[+-]\d{2}(?::?\d{2})?)?`;
const TIME = new RegExp(`^${DATE}${CLOCK}${ZONE}$`);

/** Parses a time into ms since the epoch. A time without a zone is local time. */
export function parseTime(text: string): number {
  const parts = TIME.exec(text.trim().toUpperCase())?.groups;
  if (parts === undefined)
    throw new InvalidArgumentError(
      'write a time like 2030-01-31T08:00Z, 2030-01-31T09:00+01:00 or, in local time, "2030-01-31 08:00".',
    );
  return momentOf(parts);
}

function momentOf(parts: Record<string, string>): number {
  const at = Date.parse(`${withoutZone(parts)}${offsetOf(parts['zone'])}`);
  if (!Number.isNaN(at) && isInCalendar(String(parts['date']))) return at;
  throw new InvalidArgumentError('There is no such day or hour; write year-month-day hour:minute.');
}

function withoutZone({ date, clock = '00:00', seconds = '' }: Record<string, string>): string {
  return `${date}T${clock.padStart(5, '0')}${seconds.replace(',', '.')}`;
}

/** Converts a zone to ECMAScript's date format: `Z`, `+01:00`, or empty for local time. */
function offsetOf(zone = ''): string {
  if (/^[A-Z]/.test(zone)) return 'Z';
  return zone.replace(
    /^(...):?(..)?$/,
    (_, hours: string, minutes = '00') => `${hours}:${minutes}`,
  );
}

function isInCalendar(date: string): boolean {
  return new Date(date).toISOString().startsWith(date);
}
