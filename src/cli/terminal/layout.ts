/** Formats columns, numbers, sizes and times for the terminal. */
import { printedWidth } from './text.ts';

export type Alignment = 'left' | 'right';

function pad(text: string, width: number, alignment: Alignment): string {
  const space = ' '.repeat(Math.max(0, width - printedWidth(text)));
  return alignment === 'left' ? text + space : space + text;
}

/** Formats rows as lines, padding each column to its widest cell. Columns are left-aligned by default. */
export function formatColumns(
  rows: readonly (readonly string[])[],
  alignments: readonly Alignment[] = [],
): readonly string[] {
  const count = Math.max(0, ...rows.map((row) => row.length));
  const widths = Array.from({ length: count }, (_, at) =>
    Math.max(...rows.map((row) => printedWidth(row[at] ?? ''))),
  );
  return rows.map((row) =>
    row
      .map((text, at) => pad(text, widths[at] ?? 0, alignments[at] ?? 'left'))
      .join('  ')
      .trimEnd(),
  );
}

/** Formats a number with digit groups, such as `1 234 567`. */
export function formatNumber(number: number): string {
  return String(Math.round(number)).replaceAll(/\B(?=(\d{3})+$)/g, ' ');
}

export function formatCount(
  number: number,
  one: string,
  many = `${one === 'entry' ? 'entrie' : one}s`,
): string {
  return `${formatNumber(number)} ${number === 1 ? one : many}`;
}

const SIZES = ['B', 'KiB', 'MiB', 'GiB', 'TiB'] as const;

export function formatSize(bytes: number): string {
  const step = Math.min(SIZES.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const amount = bytes / 1024 ** step;
  return `${amount.toFixed(step === 0 ? 0 : 1)} ${SIZES[step]}`;
}

export function formatSeconds(milliseconds: number): string {
  return `${(milliseconds / 1000).toFixed(milliseconds < 10_000 ? 2 : 0)} s`;
}

export function formatTime(at: number | null): string {
  return at === null ? '-' : new Date(at).toISOString();
}

const UNITS = [
  ['d', 86_400],
  ['h', 3_600],
  ['min', 60],
  ['s', 1],
] as const;

/** Formats a duration with at most two units, such as `45 s`, `3 min`, `2 h 5 min` or `12 d`. */
export function formatDuration(milliseconds: number): string {
  const whole = Math.round(milliseconds / 1000);
  const at = UNITS.findIndex(([, unit]) => whole >= unit);
  if (at === -1) return '0 s';
  const [name, unit] = UNITS[at] as (typeof UNITS)[number];
  const count = Math.floor(whole / unit);
  // Omit the smaller unit if the larger one has a count of ten or more.
  const rest = count < 10 ? restOf(whole - count * unit, at + 1) : '';
  return `${count} ${name}${rest}`;
}

function restOf(seconds: number, at: number): string {
  const [name, unit] = UNITS[at] ?? ['', Infinity];
  const count = Math.floor(seconds / unit);
  return count === 0 ? '' : ` ${count} ${name}`;
}

/** Formats a relative time, such as `3 min ago`, `in 25 s` or `now`. Returns `-` for null. */
export function formatRelativeTime(at: number | null, now: number): string {
  if (at === null) return '-';
  const distance = at - now;
  if (Math.abs(distance) < 500) return 'now';
  return distance < 0 ? `${formatDuration(-distance)} ago` : `in ${formatDuration(distance)}`;
}
