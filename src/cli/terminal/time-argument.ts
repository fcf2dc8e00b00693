/**
 * Parses time arguments. `Date.parse` alone is too lenient: it reads 31 February as 3 March, and a date without a time
 * as UTC.
 */
import { InvalidArgumentError } from 'commander';
import { isBare, parseDuration } from '../../base/quantities.ts';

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

const TIME_OF_DAY = new RegExp(
  String.raw`^(?<day>TODAY|YESTERDAY)?\s*(?:(?<clock>\d{1,2}:\d{2})(?<seconds>:\d{2}(?:[.,]\d+)?)?${ZONE})?$`,
);
const DAY_MS = 86_400_000;

type PastTimeParser = (text: string, now: number) => number | undefined;

const PAST_TIME_PARSERS: readonly PastTimeParser[] = [
  (text, now) => (text === 'NOW' ? now : undefined),
  (text) => (/^\d{13}$/.test(text) ? Number(text) : undefined),
  (text) => (/^@?\d{10}$/.test(text) ? Number(text.replace('@', '')) * 1000 : undefined),
  (text) => (TIME.test(text) ? parseTime(text) : undefined),
  parseAgo,
  parseTimeOfDay,
];

/**
 * Parses a time in the past into ms since the epoch: `2h` or `2h ago`, `03:00` (the most recent one), `yesterday 23:00`,
 * `now`, a Unix time in seconds or ms, or what `parseTime` accepts.
 */
export function parsePastTime(text: string): number {
  const now = Date.now();
  for (const parse of PAST_TIME_PARSERS) {
    const time = parse(text.trim().toUpperCase(), now);
    if (time !== undefined) return time;
  }
  throw new InvalidArgumentError(
    'write a time like 2h (ago), 03:00, "yesterday 23:00", "2030-01-31 08:00" or 2030-01-31T08:00Z.',
  );
}

function parseAgo(text: string, now: number): number | undefined {
  const length = text.replace(/^-|\s*AGO$/, '');
  // A number without a unit could be an index or an hour.
  const ago = isBare(length) ? undefined : parseDuration(length);
  return ago === undefined ? undefined : Math.max(0, now - ago);
}

function parseTimeOfDay(text: string, now: number): number | undefined {
  const parts = TIME_OF_DAY.exec(text)?.groups;
  if (parts === undefined || text === '') return undefined;
  return mostRecent(parts, now);
}

function mostRecent(parts: Record<string, string>, now: number): number {
  const daysAgo = (days: number): number => momentOf({ ...parts, date: localDate(now, days) });
  if (parts['day'] !== undefined) return daysAgo(Number(parts['day'] === 'YESTERDAY'));
  const today = daysAgo(0);
  // In another zone, the date may differ from the local date.
  if (parts['zone'] !== undefined) return today + Math.floor((now - today) / DAY_MS) * DAY_MS;
  return today <= now ? today : daysAgo(1);
}

function localDate(now: number, daysAgo: number): string {
  const local = new Date(now);
  const day = Date.UTC(local.getFullYear(), local.getMonth(), local.getDate() - daysAgo);
  return new Date(day).toISOString().slice(0, 10);
}
