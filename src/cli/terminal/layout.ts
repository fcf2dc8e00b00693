/** Formats columns, numbers, sizes and times for the terminal. */
import { formatDuration } from '../../base/format.ts';
import { printedWidth } from '../../base/terminal-text.ts';

export { formatCount, formatDuration, formatNumber, formatSize } from '../../base/format.ts';

export type Alignment = 'left' | 'right';

function pad(text: string, width: number, alignment: Alignment): string {
  const space = ' '.repeat(Math.max(0, width - printedWidth(text)));
  return alignment === 'left' ? text + space : space + text;
}

/** Formats rows as lines, padding each column to its widest cell. Columns are left-aligned by default. */
export function formatColumns(
  rows: readonly (readonly string[])[],
  alignments: readonly Alignment[] = [],
  widthsMin: readonly number[] = [],
): readonly string[] {
  const count = Math.max(0, ...rows.map((row) => row.length));
  const widths = Array.from({ length: count }, (_, at) =>
    Math.max(widthsMin[at] ?? 0, ...rows.map((row) => printedWidth(row[at] ?? ''))),
  );
  return rows.map((row) =>
    row
      .map((text, at) => pad(text, widths[at] ?? 0, alignments[at] ?? 'left'))
      .join('  ')
      .trimEnd(),
  );
}

export function formatSeconds(milliseconds: number): string {
  return `${(milliseconds / 1000).toFixed(milliseconds < 10_000 ? 2 : 0)} s`;
}

export function formatTime(at: number | null): string {
  return at === null ? '-' : new Date(at).toISOString();
}

/** Formats a relative time, such as `3 min ago`, `in 25 s` or `now`. Returns `-` for null. */
export function formatRelativeTime(at: number | null, now: number): string {
  if (at === null) return '-';
  const distance = at - now;
  if (Math.abs(distance) < 500) return 'now';
  return distance < 0 ? `${formatDuration(-distance)} ago` : `in ${formatDuration(distance)}`;
}
