/** Reads times as spreadsheets write them. A time without a zone is local time, as in `--not-before`. */
import { InvalidArgumentError } from 'commander';
import { parseTime } from '../../terminal/time-argument.ts';

const MONTHS = 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ');
const MONTH = `(?<month>${MONTHS.join('|')})[a-z]*\\.?`;
const DAY = String.raw`(?<day>\d{1,2})(?:st|nd|rd|th|\.)?`;
const YEAR = String.raw`(?<year>\d{4}|\d{2})`;
const REST = String.raw`(?:(?:,?\s+|T)(?<rest>.*))?`;

const DATE_FORMS = [
  String.raw`(?<year>\d{4})[-/.](?<month>\d{1,2})[-/.](?<day>\d{1,2})`,
  String.raw`(?<year>20\d{2})(?<month>\d{2})(?<day>\d{2})`,
  String.raw`(?<day>\d{1,2})\.\s?(?<month>\d{1,2})\.\s?${YEAR}`,
  String.raw`(?<first>\d{1,2})[-/](?<second>\d{1,2})[-/]${YEAR}`,
  String.raw`${DAY}[-\s]${MONTH}[-\s]${YEAR}`,
  String.raw`${MONTH}\s${DAY},?\s${YEAR}`,
].map(
  (form) =>
    new RegExp(String.raw`^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,?\s)?${form}${REST}$`, 'i'),
);

type Parts = Readonly<Record<string, string | undefined>>;
export type DateOrder = 'day-first' | 'month-first';

function partsOf(text: string): Parts | undefined {
  return DATE_FORMS.map((form) => form.exec(text)?.groups).find(Boolean);
}

/** Finds the order of `1/2/2030` from the cells that have a day above 12. */
export function inferDateOrder(cells: readonly string[]): DateOrder | undefined {
  const orders = new Set(cells.flatMap((cell) => orderOf(partsOf(cell) ?? {}) ?? []));
  return orders.size === 1 ? [...orders][0] : undefined;
}

function orderOf({ first, second }: Parts): DateOrder | undefined {
  if (Number(first) > 12) return 'day-first';
  return Number(second) > 12 ? 'month-first' : undefined;
}

/** Returns ms since the epoch. A Unix time may be in seconds or in ms. */
export function readTime(text: string, order: DateOrder | undefined): number {
  if (/^(?:\d{10}|\d{13})$/.test(text)) return Number(text.padEnd(13, '0'));
  const parts = partsOf(text);
  return parseTime(parts === undefined ? text : toIso({ ...parts, ...dayAndMonth(parts, order) }));
}

function dayAndMonth(parts: Parts, usual: DateOrder | undefined): Parts {
  const { first, second } = parts;
  if (first === undefined) return {};
  const order = [orderOf(parts), usual].find(Boolean);
  if (order === undefined) rejectAmbiguous(parts);
  return order === 'day-first' ? { day: first, month: second } : { day: second, month: first };
}

function rejectAmbiguous({ first, second }: Parts): void {
  if (Number(first) !== Number(second))
    throw new InvalidArgumentError('the day or the month may come first; write year-month-day');
}

function toIso({ year, month, day, rest = '' }: Parts): string {
  const number = MONTHS.indexOf(String(month).toLowerCase()) + 1 || month;
  const [mm, dd] = [number, day].map((part) => String(part).padStart(2, '0'));
  return `${String(year).padStart(4, '20')}-${mm}-${dd} ${to24Hours(rest)}`;
}

function to24Hours(clock: string): string {
  return clock.replace(
    /^(0?[1-9]|1[0-2])(:[\d:.]+)?\s*([ap])\.?m\.?/i,
    (_, hour: string, minutes = ':00', half: string = '') =>
      `${(Number(hour) % 12) + (/p/i.test(half) ? 12 : 0)}${minutes}`,
  );
}
