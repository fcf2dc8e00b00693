/** Formats numbers, times and text for display. */
import { shownTime } from './moment.ts';

const NUMBER = new Intl.NumberFormat('en');

export function formatCount(value: number): string {
  return NUMBER.format(value);
}

const SMALL = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });

/** Formats a measured value of any magnitude, such as `0.00123`, `12.3` or `12,345`. */
export function formatAmount(value: number): string {
  return Math.abs(value) < 100 ? SMALL.format(value) : formatCount(Math.round(value));
}

/** Control characters other than tab and newline, and characters that reorder text. */
const INVISIBLE = /(?![\t\n])[\p{Cc}\p{Bidi_Control}]/gu;

/** Escapes the characters that a browser would hide or interpret, for example as `\u202e`. */
export function escapeInvisible(text: string): string {
  return text.replaceAll(
    INVISIBLE,
    (letter) => `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

type Unit = readonly [name: string, seconds: number];

const UNITS: readonly Unit[] = [
  ['d', 86_400],
  ['h', 3_600],
  ['min', 60],
  ['s', 1],
];

/** Formats a duration in the largest unit that fits, rounded down, such as `3 min`. */
export function formatDuration(milliseconds: number): string {
  const seconds = Math.floor(milliseconds / 1000);
  const [unit, size] = UNITS.find(([, least]) => seconds >= least) ?? ['s', 1];
  return `${Math.floor(seconds / size)} ${unit}`;
}

/** Formats a duration in two units, such as `3 min 20 s`, or with a decimal below ten seconds. */
export function formatElapsed(milliseconds: number): string {
  if (milliseconds < 10_000) return `${(Math.max(0, milliseconds) / 1000).toFixed(1)} s`;
  const place = UNITS.findIndex(([, seconds]) => milliseconds >= seconds * 1000);
  const [[, size], [unit, smaller] = ['', Infinity]] = UNITS.slice(place) as [Unit, Unit?];
  const rest = Math.floor(((milliseconds / 1000) % size) / smaller);
  return rest === 0
    ? formatDuration(milliseconds)
    : `${formatDuration(milliseconds)} ${rest} ${unit}`;
}

/** Formats a count with its noun, such as `1 item` or `1,200 items`. */
export function formatCounted(count: number, noun: string): string {
  return `${formatCount(count)} ${noun}${count === 1 ? '' : 's'}`;
}

/** Formats a time relative to the moment that the page shows. */
export function formatAgo(at: number, now = shownTime()): string {
  return now - at < 1_000 ? 'just now' : `${formatDuration(now - at)} ago`;
}

/** Formats the full date and time, for example for the tooltip of a relative time. */
export function formatDateTime(at: number): string {
  return new Date(at).toLocaleString(undefined, { dateStyle: 'medium', timeStyle: 'medium' });
}

export function formatTimeOfDay(at: number): string {
  return new Date(at).toLocaleTimeString();
}
