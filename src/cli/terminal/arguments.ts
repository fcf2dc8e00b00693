/**
 * Parsers for the values of options and arguments, including JSON values. Error messages include an example of valid
 * input.
 */
import { readFileSync } from 'node:fs';
import { InvalidArgumentError } from 'commander';
import type { z } from 'zod';
import { isContainer } from '../../base/json.ts';
import { describeSyntaxError } from '../../base/json-errors.ts';
import { isBare, parseDuration, parseList, parseSize } from '../../base/quantities.ts';
import { unquote } from '../../config/env-value.ts';
import { parsePath } from '../../config/locations.ts';
import { findUndecodableLine, textOf } from '../../config/text-file.ts';
import { tryParseJson } from '../../base/terminal-text.ts';
import type { Gpus } from '../../worker/gpus/gpu-offer.ts';
import { findJsonError } from '../../worker/output/exact-json.ts';

/**
 * Creates a parser that throws if `read` returns undefined.
 * @param wanted describes valid input, and follows the word "write" in the error message
 */
function createParser<Value>(
  wanted: string,
  read: (text: string) => Value | undefined,
): (text: string) => Value {
  return (text) => {
    const value = read(unquote(text));
    if (value !== undefined) return value;
    throw new InvalidArgumentError(`write ${wanted}.`);
  };
}

/** Creates a parser from a setting's schema, so that the option accepts the same values as the setting. */
export function schemaParser<Value>(schema: z.ZodType<Value>): (text: string) => Value {
  return (text) => {
    const read = schema.safeParse(text);
    if (read.success) return read.data;
    throw new InvalidArgumentError(
      `It ${read.error.issues.map(({ message }) => message).join(', ')}.`,
    );
  };
}

export function parseFileName(text: string): string {
  const path = parsePath(text);
  if (typeof path === 'string') return path;
  throw new InvalidArgumentError(`It ${path.problem}.`);
}

export function integerParser(
  low: number,
  high = Number.MAX_SAFE_INTEGER,
): (text: string) => number {
  return createParser(`a whole number from ${low} to ${high}`, (text) =>
    /^\d+$/.test(text) ? within(Number(text), low, high) : undefined,
  );
}

function within(number: number, low: number, high: number): number | undefined {
  return number >= low && number <= high ? number : undefined;
}

export const parseWholeNumber = integerParser(0);

export const parseSeconds = createParser(
  'a duration of whole seconds, like 90s, 5m or 1h30m',
  (text) => {
    const count = Number(parseDuration(text)) / 1000;
    return Number.isSafeInteger(count) ? count : undefined;
  },
);

/**
 * Parses a duration into seconds. The limit is 24 days, because a timer set to more than 24.8 days fires immediately.
 */
export const parseDelay = createParser('a duration like 500ms, 15s or 1h30m, up to 24d', (text) =>
  within(Number(parseDuration(text)) / 1000, 0, 24 * 86_400),
);

const MIB = 2 ** 20;

/** Parses a memory size into MiB. */
export const parseMemory = createParser('a size like 512MiB or 64GiB', (text) => {
  // A small number without a unit is ambiguous. Slurm reads it as MiB, and users often mean GiB.
  if (isBare(text) && within(Number(text), Number.MIN_VALUE, MIB - 1) !== undefined)
    throw new InvalidArgumentError(`It counts bytes; write ${text}MiB or ${text}GiB.`);
  return within(Math.ceil(Number(parseSize(text)) / MIB), 0, Number.MAX_SAFE_INTEGER);
});

/** Parses a CPU count into thousandths of a CPU. Also accepts the Kubernetes notation, such as `500m`. */
export const parseCpus = createParser('a number of CPUs like 4, 0.5 or 500m', (text) => {
  const thousandths = /^\d+m$/.test(text) ? Number.parseInt(text, 10) : thousandthsIn(text);
  return Number.isSafeInteger(thousandths) ? thousandths : undefined;
});

function thousandthsIn(text: string): number {
  return /^(?:\d+|\d*\.\d{1,3})$/.test(text) ? Math.round(Number(text) * 1000) : Number.NaN;
}

export const parseNames = createParser('names, with commas between them', (text) => {
  const list = parseList(text).map(unquote);
  return list.length === 0 ? undefined : list;
});

export type JsonObject = Readonly<Record<string, unknown>>;

/** Parses a JSON object, or reads one from a file if the text is `@FILE`. */
export function parseJsonObject(text: string): JsonObject {
  const given = text.trim();
  return readJsonObject(given.startsWith('@') ? readJsonFile(parseFileName(given.slice(1))) : text);
}

function readJsonFile(path: string): string {
  const bytes = readFile(path);
  const line = findUndecodableLine(bytes);
  if (line !== undefined)
    throw new InvalidArgumentError(`Line ${line} is not UTF-8; save the file in that encoding.`);
  const text = textOf(bytes);
  if (tryParseJson(text) !== undefined) return text;
  throw new InvalidArgumentError(`In ${describeSyntaxError(text)}.`);
}

/** The path `-` stands for stdin. */
function readFile(path: string): Buffer {
  try {
    return readFileSync(path === '-' ? 0 : path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new InvalidArgumentError(`The file cannot be read: ${code}; check the path.`);
  }
}

export const readJsonObject = createParser(`a JSON object like '{"steps": 100}'`, (text) => {
  const fault = findJsonError(text);
  if (fault !== undefined)
    throw new InvalidArgumentError(`${fault}. Write a JSON object like '{"steps": 100}'.`);
  const value: unknown = JSON.parse(text);
  return isContainer(value) && !Array.isArray(value) ? (value as JsonObject) : undefined;
});

export const parseGpus = createParser('one GPU model with their number, like 8xH100', readGpus);

/** Parses the GPUs of this machine. `auto` leaves them to be detected. */
export const parseGpusOrAuto = createParser<Gpus | 'auto'>(
  'one GPU model with their number, like 8xH100, or auto',
  (text) => (/^auto$/i.test(text) ? 'auto' : readGpus(text)),
);

/**
 * The accepted GPU notations. The first match wins. Model names can also contain digits and X, as in `RTX 4090`,
 * `7900XTX` and `MI300X`.
 */
const GPU_FORMS = [
  // 8xH100, 8 x H100, 8*H100
  /^(?<count>\d{1,3})\s*[x×*]\s*(?<model>.*)$/i,
  /^(?<count>\d+)\s*[x×*]\s*(?!tx?$)(?<model>.*)$/,
  // 8 H100, and 8 without a model
  /^(?<count>\d{1,2})(?:\s+|$)(?<model>.*)$/,
  // H100:8 (Slurm notation), H100x8
  /^(?<model>.*?)\s*(?:[:×*]|(?<=[\d\sX])x)\s*(?<count>\d{1,3})$/,
  /^(?<model>.*)$/,
];

function readGpus(text: string): Gpus | undefined {
  const found = GPU_FORMS.map((form) => form.exec(text)?.groups).find(Boolean);
  const { model, count } = { model: '', count: '1', ...found };
  return /^[^,|]+$/.test(model) ? { model, count: Number(count) } : undefined;
}
