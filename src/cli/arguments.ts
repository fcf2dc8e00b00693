/** Reads the values of options and arguments as people write them. What is wrong is told with an example. */
import { InvalidArgumentError } from 'commander';
import { z } from 'zod';
import { inexactNumbers, misreadIn } from '../api/misread.ts';
import { readJson } from '../api/wire/json.ts';
import { parseDuration, parseList, parseSize } from '../api/wire/quantities.ts';

/** @param wanted reads on after "write" */
function argument<Value>(
  wanted: string,
  read: (text: string) => Value | undefined,
): (text: string) => Value {
  return (text) => {
    const value = read(text);
    if (value !== undefined) return value;
    throw new InvalidArgumentError(`write ${wanted}.`);
  };
}

export const wholeNumber = argument('a whole number', (text) => {
  const number = Number(text);
  return /^\d+$/.test(text.trim()) && Number.isSafeInteger(number) ? number : undefined;
});

export const seconds = argument('a duration of whole seconds, like 90s, 5m or 1h30m', (text) => {
  const duration = parseDuration(text);
  return duration !== undefined && duration % 1000 === 0 ? duration / 1000 : undefined;
});

/** In MiB. */
export const memory = argument('a size like 512MiB or 64GiB', (text) => {
  const size = parseSize(text);
  return size === undefined ? undefined : Math.ceil(size / 2 ** 20);
});

/** In thousandths of a CPU. */
export const cpus = argument('a number of CPUs like 4 or 0.5', (text) =>
  /^\d+(?:\.\d+)?$/.test(text) ? Math.round(Number(text) * 1000) : undefined,
);

export const names = argument('names, with commas between them', (text) => {
  const list = parseList(text);
  return list.length === 0 ? undefined : list;
});

/** A time in ms since the epoch: `2030-01-31T08:00Z`, `2030-01-31 08:00`. */
export const time = argument('a time like 2030-01-31T08:00Z', (text) => {
  const at = /^\d{4}-\d{2}-\d{2}/.test(text.trim()) ? Date.parse(text) : Number.NaN;
  return Number.isNaN(at) ? undefined : at;
});

export type JsonObject = Readonly<Record<string, unknown>>;

export const jsonObject = argument(`a JSON object like '{"steps": 100}'`, (text) => {
  const value = exactJson(text.trim());
  return typeof value === 'object' && value !== null && !Array.isArray(value)
    ? (value as JsonObject)
    : undefined;
});

/** The node cannot refuse a number that has lost its digits here already. */
function exactJson(text: string): unknown {
  const read = readJson(text);
  if (read.kind === 'malformed') return undefined;
  const [fault] = misreadIn(z.unknown(), read.value, { inexact: inexactNumbers(() => text) });
  if (fault !== undefined) throw new InvalidArgumentError(`${fault.pointer}: ${fault.detail}.`);
  return read.value;
}

interface Gpus {
  readonly model: string;
  readonly count: number;
}

/** `H100`, `8xH100`, `8 x H100`. */
export const gpus = argument('a GPU model with their number, like 8xH100', readGpus);

const COUNT = /^\s*(\d{1,4})\s*[x×]\s*/i;

function readGpus(text: string): Gpus | undefined {
  const [, count = '1'] = COUNT.exec(text) ?? [];
  const model = text.replace(COUNT, '').trim();
  return model === '' ? undefined : { model, count: Number(count) };
}
