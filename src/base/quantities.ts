/**
 * Durations, sizes and lists as people write them. Settings, queries and the options of commands read them alike.
 *
 * ```
 *  90s   5m   1h30m   1.5 hours   500ms   60 (seconds)          64MiB   64M   1.5 GiB   500MB (decimal)   4096 (bytes)
 * ```
 */
import type { Milliseconds } from './time.ts';

type Units = Readonly<Record<string, number>>;

/** Every spelling of a unit, each with what it counts. */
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

/** `M` alone is a MiB, as for Docker, systemd and Java; `MB` is decimal, as on a disk. */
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

/** Longer than any sensible amount. It bounds the work of the patterns. */
const LENGTH_MAX = 64;
const BARE = /^(?:\d*\.)?\d+$/;
const PARTS = /(?<number>(?:^\.|\d+\.)?\d+)\s*(?<unit>[a-z]+)\s*/g;

/** @returns undefined where the text is no duration. A bare number counts seconds. */
export function parseDuration(text: string): Milliseconds | undefined {
  return isBare(text) ? Math.round(Number(text) * 1_000) : sumOf(text, MILLISECONDS);
}

/** @returns bytes; undefined where the text is no size. A bare number counts bytes. */
export function parseSize(text: string): number | undefined {
  if (!isBare(text)) return sumOf(text, BYTES);
  // A fraction of a byte means that the unit is missing.
  return Number.isInteger(Number(text)) ? Number(text) : undefined;
}

/** Whether it is a number without a unit. */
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
  // `1h30m`: the larger unit comes first, and none comes twice. Anything else is a slip.
  const isInOrder = parts.every(({ scale }, at) => scale < (parts[at - 1]?.scale ?? Infinity));
  if (!isInOrder) return undefined;
  return Math.round(parts.reduce((sum, { number, scale }) => sum + number * scale, 0));
}

/** Whether the text is made of nothing but numbers with units. */
function isComplete(text: string): boolean {
  return text.length <= LENGTH_MAX && text !== '' && text.replaceAll(PARTS, '') === '';
}

/** `a, b,c,`, or a name on each line: spaces around names do not count, nor do empty places. */
export function parseList(text: string): readonly string[] {
  return text
    .split(/[,\n]/)
    .map((part) => part.trim())
    .filter((part) => part !== '');
}
