/** Formats numbers, times and text for display. */
import { TIME_UNITS } from '../base/format.ts';
import { shownTime } from './moment.ts';

const NUMBER = new Intl.NumberFormat('en');

export function formatNumber(value: number): string {
  return NUMBER.format(value);
}

const SMALL = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });

/** Formats a measured value of any magnitude, such as `0.00123`, `12.3` or `12,345`. */
export function formatAmount(value: number): string {
  return Math.abs(value) < 100 ? SMALL.format(value) : formatNumber(Math.round(value));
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

type Unit = (typeof TIME_UNITS)[number];

/** Formats a duration in the largest unit that fits, rounded down, such as `3 min`. */
export function formatRoughDuration(milliseconds: number): string {
  const seconds = Math.floor(milliseconds / 1000);
  const [unit, size] = TIME_UNITS.find(([, least]) => seconds >= least) ?? ['s', 1];
  return `${Math.floor(seconds / size)} ${unit}`;
}

/** Formats a duration in two units, such as `3 min 20 s`, or with a decimal below ten seconds. */
export function formatElapsed(milliseconds: number): string {
  if (milliseconds < 10_000) return `${(Math.max(0, milliseconds) / 1000).toFixed(1)} s`;
  const place = TIME_UNITS.findIndex(([, seconds]) => milliseconds >= seconds * 1000);
  const [[, size], [unit, smaller] = ['', Infinity]] = TIME_UNITS.slice(place) as [Unit, Unit?];
  const rest = Math.floor(((milliseconds / 1000) % size) / smaller);
  return rest === 0
    ? formatRoughDuration(milliseconds)
    : `${formatRoughDuration(milliseconds)} ${rest} ${unit}`;
}

/** Formats a count with its noun, such as `1 item` or `1,200 items`. */
export function formatCount(count: number, noun: string): string {
  return `${formatNumber(count)} ${noun}${count === 1 ? '' : 's'}`;
}

/** Formats a time relative to the moment that the page shows. */
export function formatAgo(at: number, now = shownTime()): string {
  return now - at < 1_000 ? 'just now' : `${formatRoughDuration(now - at)} ago`;
}

/** Formats the full date and time, for example for the tooltip of a relative time. */
export function formatDateTime(at: number): string {
  return new Date(at).toLocaleString(undefined, { dateStyle: 'medium', timeStyle: 'medium' });
}

export function formatTimeOfDay(at: number): string {
  return new Date(at).toLocaleTimeString();
}
