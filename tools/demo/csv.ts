/**
 * Rows of a CSV file as people and spreadsheets save it: separated by commas, semicolons, tabs or bars, with or without quotes,
 * a byte order mark, titles above the header and empty rows. An ambiguous cell is refused with its line.
 */
import { readFile } from 'node:fs/promises';
import { CsvError, type Options, parse } from 'csv-parse/sync';
import { findUndecodableLine, textOf } from '../../src/config/text-file.ts';

/** An invalid trace. The message gives the location and the reason. */
export class TraceError extends Error {}

const SEPARATORS = [',', ';', '\t', '|'] as const;
/** The header must be within this many rows of the start. */
const TITLES_MAX = 20;

interface Line {
  readonly cells: readonly string[];
  readonly number: number;
}

/** @throws TraceFault where the file lacks one of the columns */
export async function rowsOf(file: string, columns: readonly string[]): Promise<readonly Row[]> {
  const text = decode(file, await readFile(file).catch(unreadable));
  if (text.trim() === '') throw new TraceError(`${file}:1: the file is empty; export it again`);
  const [header, ...lines] = readFromHeader(file, text, columns);
  if (lines.length === 0)
    throw new TraceError(`${file}:${header!.number}: no rows below the header; add at least one`);
  const names = header!.cells.map(nameOf);
  const twice = columns.find((column) => names.indexOf(column) !== names.lastIndexOf(column));
  if (twice !== undefined)
    throw new TraceError(
      `${file}:${header!.number}: two columns are called ${twice}; remove one of them`,
    );
  // A trailing separator is allowed if every row has it. Otherwise an extra cell suggests an unquoted `96,000`.
  const width = lines.reduce((least, { cells }) => Math.min(least, cells.length), Infinity);
  return lines.map(({ cells, number }) => {
    const place = `${file}:${number}`;
    const counts = `${cells.length} cells, but the header has ${names.length}`;
    if (cells.length <= Math.max(...columns.map((column) => names.indexOf(column))))
      throw new TraceError(`${place}: ${counts}; complete the row, or remove it`);
    const beyond = cells.slice(names.length);
    if (beyond.length > 0 && (cells.length > width || beyond.some((cell) => cell !== '')))
      throw new TraceError(`${place}: ${counts}; remove separators inside numbers and at the end`);
    return new Row(new Map(names.map((name, at) => [name, cells[at]])), place);
  });
}

/** Returns the rows. Throws with both locations if two rows have the same name in `column`. */
export function distinct(column: string, rows: readonly Row[]): readonly Row[] {
  const places = new Map<string, string>();
  for (const row of rows) {
    const name = row.name(column);
    const other = places.get(name);
    if (other !== undefined)
      throw new TraceError(
        `${row.place}: "${name}" stands at ${other} already; remove one of them`,
      );
    places.set(name, row.place);
  }
  return rows;
}

function decode(file: string, bytes: Buffer): string {
  const line = findUndecodableLine(bytes);
  if (line === undefined) return textOf(bytes);
  throw new TraceError(`${file}:${line}: the text is not UTF-8; save it as "CSV UTF-8"`);
}

function unreadable(error: Error): never {
  throw new TraceError(`the trace cannot be read: ${error.message}; check the path`);
}

/** Returns the header and the lines after it, using the first separator that yields all columns. */
function readFromHeader(file: string, text: string, columns: readonly string[]): readonly Line[] {
  let nearest: readonly string[] = columns;
  for (const delimiter of SEPARATORS) {
    // Parse leniently, because a wrong separator leaves quotes in the middle of cells.
    const first = linesOf(file, text, {
      delimiter,
      to: TITLES_MAX,
      relax_quotes: true,
      skip_records_with_error: true,
    });
    for (const { cells, number } of first) {
      const names = new Set(cells.map(nameOf));
      const missing = columns.filter((column) => !names.has(column));
      if (missing.length === 0)
        return linesOf(file, text, { delimiter }).filter((line) => line.number >= number);
      if (missing.length < nearest.length) nearest = missing;
    }
  }
  const what = nearest.length === 1 ? 'column' : 'columns';
  throw new TraceError(
    `${file}:1: no header with the ${what} ${nearest.join(', ')}; the header needs ${columns.join(',')}`,
  );
}

function linesOf(file: string, text: string, options: Options): readonly Line[] {
  try {
    const records = parse(text, {
      ...options,
      bom: true,
      // Concatenated files may mix line endings.
      record_delimiter: ['\r\n', '\n', '\r'],
      info: true,
      trim: true,
      relax_column_count: true,
      skip_empty_lines: true,
      skip_records_with_empty_values: true,
    }) as unknown as readonly { readonly record: string[]; readonly info: { lines: number } }[];
    return records.map(({ record, info }) => ({
      cells: record.map((cell) => cell.trim()),
      number: info.lines,
    }));
  } catch (error) {
    if (error instanceof CsvError)
      throw new TraceError(
        `${file}:${Number(error['lines'])}: ${error.message}; put quotes around whole cells only`,
      );
    throw error;
  }
}

/** Normalizes a column title, such as `CPU milli` to `cpu_milli`. */
function nameOf(cell: string): string {
  return cell
    .trim()
    .toLowerCase()
    .replaceAll(/[\s-]+/g, '_');
}

/** An integer with an optional `.0` or `.00`. `96.000` is rejected, because it means 96 000 in some countries. */
const PLAIN = /^\d+(?:\.00?)?$/;
const SCIENTIFIC = /^\d\.(\d+)E\+?(\d+)$/i;
const SUMS = /^(?:grand |sub)?(?:totals?|sum|summe|gesamt|average|mean)(?:$|[\s:])/i;
/** The syntax that the service accepts for the ids of items and nodes. */
const NAME = /^[A-Za-z0-9._:-]{1,128}$/;

/** Returns whether a number in scientific notation, such as `9.6000E+04`, spells out all its integer digits. */
function isExact(text: string): boolean {
  const [, decimals = '', exponent = 'none'] = SCIENTIFIC.exec(text) ?? [];
  return decimals.length >= Number(exponent);
}

export class Row {
  readonly #cells: ReadonlyMap<string, string | undefined>;
  /** File and line. */
  readonly place: string;

  constructor(cells: ReadonlyMap<string, string | undefined>, place: string) {
    this.#cells = cells;
    this.place = place;
  }

  text(column: string): string {
    return this.#cells.get(column) ?? '';
  }

  name(column: string): string {
    const value = this.text(column);
    if (value === '')
      throw new TraceError(`${this.place}: ${column} is empty; fill it in, or remove the row`);
    if (SUMS.test(value))
      throw new TraceError(`${this.place}: "${value}" looks like a row of sums; remove it`);
    if (!NAME.test(value))
      throw new TraceError(
        `${this.place}: ${column} is ${JSON.stringify(value)}; write up to 128 letters, digits or . _ : -`,
      );
    return value;
  }

  /** Parses an integer. Rejects ambiguous forms such as `1.234` and `1,234`, and rounded ones such as `1.29E+07`. */
  integer(column: string, most = Number.MAX_SAFE_INTEGER): number {
    const text = this.text(column);
    const value = PLAIN.test(text) || isExact(text) ? Number(text) : Number.NaN;
    if (!Number.isSafeInteger(value))
      throw new TraceError(
        `${this.place}: ${column} is "${text}"; write a whole number, like 12000`,
      );
    if (value > most)
      throw new TraceError(`${this.place}: ${column} is ${value}; write at most ${most}`);
    return value;
  }

  oneOf<Choice extends string>(column: string, choices: readonly Choice[]): Choice {
    const value = this.text(column);
    const choice = choices.find((candidate) => candidate.toLowerCase() === value.toLowerCase());
    if (choice === undefined)
      throw new TraceError(
        `${this.place}: ${column} is "${value}"; write one of ${choices.join(', ')}`,
      );
    return choice;
  }
}
