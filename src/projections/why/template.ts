/**
 * Fills the templates of `wordings.ts`. `{name}` stands for a field. A part in square brackets is left out unless all its
 * fields have a value.
 */
import { formatDuration, formatNames } from '../../base/format.ts';

export type Fields = Readonly<Record<string, unknown>>;

/** The maximum number of characters that are quoted from a user's text. The entry has all of it. */
const QUOTED_MAX = 200;
/** The latest time that a `Date` can hold. */
const TIME_MAX = 8.64e15;

export function shorten(text: string): string {
  return text.length <= QUOTED_MAX
    ? text
    : `${text.slice(0, QUOTED_MAX).replace(/[\ud800-\udbff]$/, '')}…`;
}

function formatTime(value: unknown): string {
  return new Date(Math.min(Number(value), TIME_MAX)).toISOString();
}

/** The formats of fields, by their names. */
const FORMATS: readonly (readonly [names: RegExp, format: (value: unknown) => string])[] = [
  [/_ms$/, (value) => formatDuration(Number(value))],
  [/_at$|until$|^not_before$/, formatTime],
  [/^(error|reason)$/, (value) => `"${shorten(String(value))}"`],
];

export function formatField(name: string, value: unknown): string {
  if (Array.isArray(value)) return formatNames(value.map(String), 5);
  const format = FORMATS.find(([names]) => names.test(name));
  return format === undefined ? shorten(String(value)) : format[1](value);
}

export function hasValue(value: unknown): boolean {
  return Array.isArray(value) ? value.length > 0 : (value ?? '') !== '';
}

const FIELD = /\{(\w+)\}/g;
const OPTIONAL = /\[([^\]]*)\]/g;

export function fill(template: string, fields: Fields): string {
  const isComplete = (part: string): boolean =>
    [...part.matchAll(FIELD)].every(([, name]) => hasValue(fields[String(name)]));
  return template
    .replaceAll(OPTIONAL, (_all, part: string) => (isComplete(part) ? part : ''))
    .replaceAll(FIELD, (_all, name: string) => formatField(name, fields[name]));
}
