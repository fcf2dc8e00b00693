/** Reads the values of options and arguments as people write them. What is wrong is told with an example. */
import { InvalidArgumentError } from 'commander';
import { z } from 'zod';
import { isParent, readJson } from '../../base/json.ts';
import { isBare, parseDuration, parseList, parseSize } from '../../base/quantities.ts';
import { unquoted } from '../../config/env-value.ts';
import { inexactNumbers, misreadIn } from '../../api/validation/lossy-input.ts';

/** @param wanted reads on after "write" */
function argument<Value>(
  wanted: string,
  read: (text: string) => Value | undefined,
): (text: string) => Value {
  return (text) => {
    const value = read(unquoted(text));
    if (value !== undefined) return value;
    throw new InvalidArgumentError(`write ${wanted}.`);
  };
}

/** Reads an option as a node reads a setting. */
export function like<Value>(schema: z.ZodType<Value>): (text: string) => Value {
  return (text) => {
    const read = schema.safeParse(text);
    if (read.success) return read.data;
    throw new InvalidArgumentError(
      `It ${read.error.issues.map(({ message }) => message).join(', ')}.`,
    );
  };
}

export function numberFrom(low: number, high = Number.MAX_SAFE_INTEGER): (text: string) => number {
  return argument(`a whole number from ${low} to ${high}`, (text) =>
    /^\d+$/.test(text) ? within(Number(text), low, high) : undefined,
  );
}

function within(number: number, low: number, high: number): number | undefined {
  return number >= low && number <= high ? number : undefined;
}

export const wholeNumber = numberFrom(0);

export const seconds = argument('a duration of whole seconds, like 90s, 5m or 1h30m', (text) => {
  const count = Number(parseDuration(text)) / 1000;
  return Number.isSafeInteger(count) ? count : undefined;
});

/** In seconds. A timer fires at once if it is set to more than 24.8 days. */
export const pause = argument('a duration like 500ms, 15s or 1h30m, up to 24d', (text) =>
  within(Number(parseDuration(text)) / 1000, 0, 24 * 86_400),
);

const MIB = 2 ** 20;

/** In MiB. */
export const memory = argument('a size like 512MiB or 64GiB', (text) => {
  // Slurm counts a bare number in MiB, and people mean GiB.
  if (isBare(text) && within(Number(text), Number.MIN_VALUE, MIB - 1) !== undefined)
    throw new InvalidArgumentError(`It counts bytes; write ${text}MiB or ${text}GiB.`);
  return within(Math.ceil(Number(parseSize(text)) / MIB), 0, Number.MAX_SAFE_INTEGER);
});

/** In thousandths of a CPU, which Kubernetes writes as `500m`. */
export const cpus = argument('a number of CPUs like 4, 0.5 or 500m', (text) => {
  const thousandths = /^\d+m$/.test(text) ? Number.parseInt(text, 10) : thousandthsIn(text);
  return Number.isSafeInteger(thousandths) ? thousandths : undefined;
});

function thousandthsIn(text: string): number {
  return /^(?:\d+|\d*\.\d{1,3})$/.test(text) ? Math.round(Number(text) * 1000) : Number.NaN;
}

export const names = argument('names, with commas between them', (text) => {
  const list = parseList(text).map(unquoted);
  return list.length === 0 ? undefined : list;
});

export type JsonObject = Readonly<Record<string, unknown>>;

export const jsonObject = argument(`a JSON object like '{"steps": 100}'`, (text) => {
  const fault = faultOfJson(text);
  if (fault !== undefined)
    throw new InvalidArgumentError(`${fault}. Write a JSON object like '{"steps": 100}'.`);
  const value: unknown = JSON.parse(text);
  return isParent(value) && !Array.isArray(value) ? (value as JsonObject) : undefined;
});

interface Gpus {
  readonly model: string;
  readonly count: number;
}

export const gpus = argument('one GPU model with their number, like 8xH100', readGpus);

/** The first form that matches counts. Models have digits and X in their names, too: `RTX 4090`, `7900XTX`, `MI300X`. */
const GPU_FORMS = [
  // 8xH100, 8 x H100, 8*H100
  /^(?<count>\d{1,3})\s*[x×*]\s*(?<model>.*)$/i,
  /^(?<count>\d+)\s*[x×*]\s*(?!tx?$)(?<model>.*)$/,
  // 8 H100, and 8 without a model
  /^(?<count>\d{1,2})(?:\s+|$)(?<model>.*)$/,
  // H100:8 as for Slurm, H100x8
  /^(?<model>.*?)\s*(?:[:×*]|(?<=[\d\sX])x)\s*(?<count>\d{1,3})$/,
  /^(?<model>.*)$/,
];

function readGpus(text: string): Gpus | undefined {
  const found = GPU_FORMS.map((form) => form.exec(text)?.groups).find(Boolean);
  const { model, count } = { model: '', count: '1', ...found };
  return /^[^,|]+$/.test(model) ? { model, count: Number(count) } : undefined;
}

/* JSON that the command passes on. The node cannot refuse a number that has lost its digits here already. */

/** @returns why the text is no JSON, or what parsing it would change; undefined where it is read exactly */
export function faultOfJson(text: string): string | undefined {
  const read = readJson(text);
  if (read.kind === 'malformed') return read.detail;
  const [fault] = misreadIn(z.unknown(), read.value, { inexact: inexactNumbers(() => text) });
  return fault && `${fault.pointer}: ${fault.detail}`;
}
