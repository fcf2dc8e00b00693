/**
 * Reads the rows of JSON: one object on each line, a list of objects, the body `{"items": […]}` of the API, or several of
 * these after each other, as jq prints them.
 */
import { describeSyntaxError } from '../../../base/json-errors.ts';
import { tryParseJson } from '../../../base/terminal-text.ts';
import { findJsonError } from '../../../worker/output/exact-json.ts';
import { describeUnknown, findColumn, type Spelling } from './columns.ts';
import { type Faults, quote } from './faults.ts';
import { buildRow, type Cell, isObject, type Row } from './rows.ts';

const SPELLING: Spelling = { numbers: { mark: 'point', isNamed: false }, dates: undefined };

/** A part of the file, and the line on which it begins. */
interface Piece {
  readonly line: number;
  readonly text: string;
}

/** A string cannot span lines, so such a line is never part of a value. */
const COMMENT_LINES = /^[ \t]*(?:\/\/|#|```).*/gm;

/** A title such as `[Sweep 7]` is no JSON. */
export function isJson(text: string): boolean {
  return /^\s*(?:\{|\[\s*(?:[[\]{"]|$))/.test(text.replaceAll(COMMENT_LINES, ''));
}

export function* readJsonRows(text: string, faults: Faults): Generator<Row> {
  for (const document of splitDocuments(text.replaceAll(COMMENT_LINES, '')))
    for (const piece of splitItems(document)) yield* readObject(piece, faults);
}

/** Lines are read one by one, so that a broken line does not hide the faults of the next. */
function splitDocuments(text: string): readonly Piece[] {
  if (!/^\s*\{.*[^[\s][^\S\n]*\n\s*\{/.test(text)) return splitValues({ line: 1, text });
  const lines = text.split('\n').map((each, at) => ({ line: at + 1, text: each }));
  return lines.flatMap(splitValues);
}

/** A string that is not closed ends with its line. */
const TOKENS = /"[^"\\\n]*(?:\\.[^"\\\n]*)*"?|[[\]{}\n]|[^\s"[\]{},]+/g;
const DEPTH_CHANGE: Readonly<Record<string, number>> = { '[': 1, '{': 1, ']': -1, '}': -1 };

/** Splits a sequence of values, which commas may separate. It checks no syntax. */
function splitValues({ line: first, text }: Piece): readonly Piece[] {
  const starts: { readonly line: number; readonly index: number }[] = [];
  let [line, depth] = [first, 0];
  for (const { 0: token, index } of text.matchAll(TOKENS)) {
    if (token === '\n') line += 1;
    else if (depth === 0) starts.push({ line, index });
    depth += depthChangeOf(token);
  }
  return starts.map((start, at) => ({
    line: start.line,
    text: withoutComma(text.slice(start.index, starts[at + 1]?.index).trimEnd()),
  }));
}

function depthChangeOf(token: string): number {
  return token.length === 1 ? (DEPTH_CHANGE[token] ?? 0) : 0;
}

function withoutComma(text: string): string {
  return text.endsWith(',') ? text.slice(0, -1) : text;
}

const LISTS = [/^(\[)(.*)\]$/s, /^(\{\s*"items"\s*:\s*\[)(.*)\]\s*\}$/s];

/** Returns the elements of a list, or else the document itself. */
function splitItems(document: Piece): readonly Piece[] {
  const found = LISTS.map((form) => form.exec(document.text)).find(Boolean);
  if (!found) return [document];
  const line = document.line + String(found[1]).split('\n').length - 1;
  return splitValues({ line, text: String(found[2]) });
}

function readObject(piece: Piece, faults: Faults): readonly Row[] {
  const { line, text } = piece;
  const error = findJsonError(text);
  const value: unknown = error === undefined ? JSON.parse(text) : undefined;
  if (isObject(value)) return [buildRow(line, cellsOf(line, value, faults), readField, faults)];
  if (error === undefined)
    faults.add(line, `${quote(value)} is no item; write an object like {"id": "w1"}`);
  else addJsonFault(piece, error, faults);
  return [];
}

function addJsonFault({ line, text }: Piece, error: string, faults: Faults): void {
  if (tryParseJson(text) !== undefined) return faults.skipRow(line, error);
  const [, within, cause] = /^line (\d+): (.*)$/s.exec(describeSyntaxError(text)) as string[];
  faults.skipRow(line + Number(within) - 1, String(cause));
}

function cellsOf(line: number, object: object, faults: Faults): readonly Cell[] {
  return Object.entries(object).flatMap(([name, given]: [string, unknown]) => {
    const column = findColumn(name);
    if (column !== undefined) return [{ name, column, given }];
    faults.add(line, `field ${quote(name)}: ${describeUnknown(name)}`);
    return [];
  });
}

/** Text is read as an option would read it. Other values are those of the API. */
function readField({ column: { read, readsNumbers }, given }: Cell): unknown {
  if (read === undefined) return given;
  const text = textOf(given, readsNumbers === true);
  if (text === undefined) return given;
  return text === '' ? undefined : read(text, SPELLING);
}

function textOf(given: unknown, readsNumbers: boolean): string | undefined {
  if (typeof given === 'number') return readsNumbers ? String(given) : undefined;
  return typeof given === 'string' ? given.trim() : blankOf(given);
}

function blankOf(given: unknown): string | undefined {
  return given === null ? '' : undefined;
}
