/** Turns the result file or the last line of a command that has succeeded into the item's result. */
import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { WorkFailure } from '../../client/client.ts';
import { findJsonError } from '../output/exact-json.ts';
import type { Line } from '../output/last-line.ts';
import type { Redactor } from '../output/secrets.ts';

export type Result = Readonly<Record<string, unknown>>;

export interface ResultParts {
  readonly redactor: Redactor;
  readonly warn: (problem: string) => void;
}

/** Maximum size of a result. A request to the service is limited to 1 MiB, and JSON escaping can expand the text. */
export const RESULT_BYTES_MAX = 256 * 1024;
/** Maximum size of text after escaping. A control character takes six bytes. */
const ESCAPED_BYTES_MAX = 3 * RESULT_BYTES_MAX;
/** How much is kept of a text that is too long. */
const EXCERPT_BYTES = 1024;
/** The number of opening braces that are tried as the start of a result behind a progress bar. */
const BRACES_MAX = 16;

/** Returns the text of the result file, or '' if the command wrote none. @throws WorkFailure if it is unusable. */
export async function readResultFile(path: string): Promise<string> {
  let file: FileHandle | undefined;
  try {
    // Without O_NONBLOCK, opening a FIFO would wait for a writer.
    file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
    return await readLimited(file);
  } catch (error) {
    return handleReadError(error as NodeJS.ErrnoException);
  } finally {
    await file?.close();
  }
}

async function readLimited(file: FileHandle): Promise<string> {
  const stats = await file.stat();
  if (!stats.isFile()) throw new Error('it is not a regular file');
  if (stats.size > RESULT_BYTES_MAX) throw tooLong('QUORATE_RESULT_FILE');
  return (await file.readFile('utf8')).trim();
}

function handleReadError(error: NodeJS.ErrnoException): string {
  if (error.code === 'ENOENT') return '';
  if (error instanceof WorkFailure) throw error;
  throw new WorkFailure(
    `QUORATE_RESULT_FILE cannot be read: ${error.message}; write a plain file that the worker's user may read`,
  );
}

function tooLong(source: string): WorkFailure {
  return new WorkFailure(
    `${source} is longer than ${RESULT_BYTES_MAX} bytes; store a large result elsewhere, and give its path as the result`,
    { retryable: false },
  );
}

/** @throws WorkFailure if the line is a JSON result that is too long. Other long lines are only log output. */
export function resultOfLine(line: Line, parts: ResultParts): Result {
  const source = 'the last line of stdout';
  if (!line.isCut) return resultOfText(findObject(line) ?? line.text, source, parts);
  return resultOfCutLine(line, source, parts);
}

function resultOfCutLine(line: Line, source: string, parts: ResultParts): Result {
  if (line.opensObject) throw tooLong(source);
  const object = findObject(line);
  return object === undefined
    ? excerptOf(line.text, source, parts)
    : resultOfText(object, source, parts);
}

/**
 * A JSON object is used as the result, and any other text is wrapped as `{ output }`. That includes JSON that is
 * malformed or would lose digits, because failing the item would discard its work.
 */
export function resultOfText(text: string, source: string, parts: ResultParts): Result {
  if (text === '') return {};
  if (!text.startsWith('{')) return wrapText(text, source, parts);
  if (isObject(text)) return parts.redactor.redactJson(JSON.parse(text)) as Result;
  parts.warn(
    `${source} looks like JSON, but is not valid (${explain(parts.redactor.redact(text))}); it is stored as text in "output"`,
  );
  return wrapText(text, source, parts);
}

function explain(text: string): string | undefined {
  return /[:,[]\s*-?(?:NaN|Infinity)\b/.test(text)
    ? 'JSON has no NaN or Infinity: write null or a string'
    : findJsonError(text);
}

function wrapText(text: string, source: string, parts: ResultParts): Result {
  return Buffer.byteLength(JSON.stringify(text)) > ESCAPED_BYTES_MAX
    ? excerptOf(text, source, parts)
    : { output: parts.redactor.redact(text) };
}

function excerptOf(text: string, source: string, { redactor, warn }: ResultParts): Result {
  warn(`${source} is too long for a result; only its end is stored, with "truncated": true`);
  return { output: redactor.redactTail(text, EXCERPT_BYTES), truncated: true };
}

/** Returns the JSON object in a line. It may follow a progress bar or other long output that lacks a line end. */
export function findObject({ text, isCut, isRedrawn }: Line): string | undefined {
  if (!isCut && !isRedrawn) return [text].find(isObject);
  const starts = [...text.matchAll(/\{\s*"/g)].slice(-BRACES_MAX).map(({ index }) => index);
  return [0, text.indexOf('{"'), ...starts].map((start) => text.slice(start)).find(isObject);
}

function isObject(text: string): boolean {
  return text.startsWith('{') && findJsonError(text) === undefined;
}
