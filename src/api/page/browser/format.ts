/** Formats numbers, times and text for display. */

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

const UNITS: readonly (readonly [string, number])[] = [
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

export function formatAgo(at: number, now = Date.now()): string {
  return now - at < 1_000 ? 'just now' : `${formatDuration(now - at)} ago`;
}

/** Formats the full date and time, for example for the tooltip of a relative time. */
export function formatDateTime(at: number): string {
  return new Date(at).toLocaleString();
}

export function formatTimeOfDay(at: number): string {
  return new Date(at).toLocaleTimeString();
}
