/** Numbers, times and text, written for people. */

const NUMBER = new Intl.NumberFormat('en');

export function count(value: number): string {
  return NUMBER.format(value);
}

const SMALL = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });

/** A measured value of any size: `0.00123`, `12.3`, `12,345`. */
export function amount(value: number): string {
  return Math.abs(value) < 100 ? SMALL.format(value) : count(Math.round(value));
}

/** Control characters other than tab and newline, and characters that reorder text. */
const INVISIBLE = /(?![\t\n])[\p{Cc}\p{Bidi_Control}]/gu;

/** Writes out what a browser would hide or obey, for example as `\u202e`. */
export function visible(text: string): string {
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

/** `3 min`: the largest unit that fits, rounded down. */
export function span(milliseconds: number): string {
  const seconds = Math.floor(milliseconds / 1000);
  const [unit, size] = UNITS.find(([, least]) => seconds >= least) ?? ['s', 1];
  return `${Math.floor(seconds / size)} ${unit}`;
}

export function ago(at: number, now = Date.now()): string {
  return now - at < 1_000 ? 'just now' : `${span(now - at)} ago`;
}

/** A moment in full, for the tooltip of a short one. */
export function moment(at: number): string {
  return new Date(at).toLocaleString();
}

export function timeOfDay(at: number): string {
  return new Date(at).toLocaleTimeString();
}
