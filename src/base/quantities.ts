/**
 * Parses human-readable durations, sizes and lists. Settings, query parameters and command options share this syntax.
 *
 * ```
 *  90s   5m   1h30m   1.5 hours   500ms   60 (seconds)          64MiB   64M   1.5 GiB   500MB (decimal)   4096 (bytes)
 * ```
 */
import type { Milliseconds } from './time.ts';

type Units = Readonly<Record<string, number>>;

/** Builds a table that maps each spelling of a unit to its scale. */
function units(...spellings: readonly (readonly [words: string, scale: number])[]): Units {
  return Object.fromEntries(
    spellings.flatMap(([words, scale]) => words.split(' ').map((word) => [word, scale])),
  );
}

const MILLISECONDS = units(
  ['ms msec msecs millis millisecond milliseconds', 1],
  ['s sec secs second seconds', 1_000],
  ['m min mins minute minutes', 60_000],
  ['h hr hrs hour hours', 3_600_000],
  ['d day days', 86_400_000],
  ['w week weeks', 604_800_000],
);

/** `M` means MiB, as in Docker, systemd and Java. `MB` is decimal, as in disk sizes. */
const BYTES = units(
  ['b byte bytes', 1],
  ['k ki kib', 2 ** 10],
  ['m mi mib', 2 ** 20],
  ['g gi gib', 2 ** 30],
  ['t ti tib', 2 ** 40],
  ['kb', 10 ** 3],
  ['mb', 10 ** 6],
  ['gb', 10 ** 9],
  ['tb', 10 ** 12],
);

/** The maximum input length in characters. It exceeds any sensible quantity and bounds the cost of the patterns. */
const LENGTH_MAX = 64;
const BARE = /^(?:\d*\.)?\d+$/;
const PARTS = /(?<number>(?:^\.|\d+\.)?\d+)\s*(?<unit>[a-z]+)\s*/g;

/** Parses a duration. A number without a unit means seconds. Returns undefined if the text is invalid. */
export function parseDuration(text: string): Milliseconds | undefined {
  return isBare(text) ? Math.round(Number(text) * 1_000) : sumOf(text, MILLISECONDS);
}

/** Parses a size into bytes. A number without a unit means bytes. Returns undefined if the text is invalid. */
export function parseSize(text: string): number | undefined {
  if (!isBare(text)) return sumOf(text, BYTES);
  // A fraction of a byte means that the unit is missing.
  return Number.isInteger(Number(text)) ? Number(text) : undefined;
}

/** Reports whether `text` is a number without a unit. */
export function isBare(text: string): boolean {
  return text.length <= LENGTH_MAX && BARE.test(text.trim());
}

function sumOf(text: string, scales: Units): number | undefined {
  const written = text.trim().toLowerCase();
  if (!isComplete(written)) return undefined;
  const parts = [...written.matchAll(PARTS)].map(({ groups }) => ({
    number: Number(groups?.['number']),
    scale: scales[String(groups?.['unit'])] ?? Number.NaN,
  }));
  // Units must be in descending order and must not repeat, as in `1h30m`. Anything else is probably a typo.
  const isInOrder = parts.every(({ scale }, at) => scale < (parts[at - 1]?.scale ?? Infinity));
  if (!isInOrder) return undefined;
  return Math.round(parts.reduce((sum, { number, scale }) => sum + number * scale, 0));
}

/** Reports whether `text` consists only of numbers with units. */
function isComplete(text: string): boolean {
  return text.length <= LENGTH_MAX && text !== '' && text.replaceAll(PARTS, '') === '';
}

/** Splits a list at commas and newlines. Trims each item and drops empty items. */
export function parseList(text: string): readonly string[] {
  return text
    .split(/[,\n]/)
    .map((part) => part.trim())
    .filter((part) => part !== '');
}
