/** Formats numbers, durations, sizes and lists for messages. */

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

/** The name of each unit with its length in seconds, longest first. */
export const TIME_UNITS = [
  ['d', 86_400],
  ['h', 3_600],
  ['min', 60],
  ['s', 1],
] as const;

/** Formats a duration with at most two units, such as `45 s`, `3 min`, `2 h 5 min` or `12 d`. */
export function formatDuration(milliseconds: number): string {
  const whole = Math.round(milliseconds / 1000);
  const at = TIME_UNITS.findIndex(([, unit]) => whole >= unit);
  if (at === -1) return '0 s';
  const [name, unit] = TIME_UNITS[at] as (typeof TIME_UNITS)[number];
  const count = Math.floor(whole / unit);
  // Omit the smaller unit if the larger one has a count of ten or more.
  const rest = count < 10 ? restOf(whole - count * unit, at + 1) : '';
  return `${count} ${name}${rest}`;
}

function restOf(seconds: number, at: number): string {
  const [name, unit] = TIME_UNITS[at] ?? ['', Infinity];
  const count = Math.floor(seconds / unit);
  return count === 0 ? '' : ` ${count} ${name}`;
}

/** Formats names as `a, b and c`, or as `a, b, c and 4 more` if there are more than `most`. */
export function formatNames(names: readonly string[], most = 3): string {
  const rest = names.length - most;
  const parts = rest > 0 ? [...names.slice(0, most), `${formatNumber(rest)} more`] : names;
  return [parts.slice(0, -1).join(', '), ...parts.slice(-1)].filter(Boolean).join(' and ');
}

const SIZES = ['B', 'KiB', 'MiB', 'GiB', 'TiB'] as const;

export function formatSize(bytes: number): string {
  const step = Math.min(SIZES.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const amount = bytes / 1024 ** step;
  return `${amount.toFixed(step === 0 ? 0 : 1)} ${SIZES[step]}`;
}
