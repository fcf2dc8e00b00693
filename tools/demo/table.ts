/**
 * Rows of a CSV file as people and spreadsheets save it: separated by commas, semicolons, tabs or bars, with or without quotes,
 * a byte order mark, titles above the header and empty rows. An ambiguous cell is refused with its line.
 */
import { isUtf8 } from 'node:buffer';
import { readFile } from 'node:fs/promises';
import { CsvError, type Options, parse } from 'csv-parse/sync';

/** The trace cannot be used as it is; the message says where and why. */
export class TraceFault extends Error {}

const SEPARATORS = [',', ';', '\t', '|'] as const;
/** A header further down is none. */
const TITLES_MAX = 20;

interface Line {
  readonly cells: readonly string[];
  readonly number: number;
}

/** @throws TraceFault where the file lacks one of the columns */
export async function rowsOf(file: string, columns: readonly string[]): Promise<readonly Row[]> {
  const text = decoded(file, await readFile(file).catch(unreadable));
  const [header, ...lines] = headed(file, text, columns);
  if (lines.length === 0) throw new TraceFault(`${file}: no rows below the header`);
  const names = header!.cells.map(nameOf);
  const twice = columns.find((column) => names.indexOf(column) !== names.lastIndexOf(column));
  if (twice !== undefined)
    throw new TraceFault(
      `${file}:${header!.number}: two columns are called ${twice}; remove one of them`,
    );
  return lines.map(({ cells, number }) => {
    const place = `${file}:${number}`;
    if (cells.length !== names.length && cells.slice(names.length).some((cell) => cell !== ''))
      throw new TraceFault(`${place}: ${cells.length} cells, but the header has ${names.length}`);
    return new Row(new Map(names.map((name, at) => [name, cells[at]])), place);
  });
}

/** Rows pasted twice name the same thing twice. @throws TraceFault with both places */
export function distinct(column: string, rows: readonly Row[]): readonly Row[] {
  const places = new Map<string, string>();
  for (const row of rows) {
    const name = row.name(column);
    const other = places.get(name);
    if (other !== undefined)
      throw new TraceFault(
        `${row.place}: "${name}" stands at ${other} already; remove one of them`,
      );
    places.set(name, row.place);
  }
  return rows;
}

/** Excel saves "Unicode text" as UTF-16. */
const WIDE: Readonly<Record<string, string>> = { fffe: 'utf-16le', feff: 'utf-16be' };

function decoded(file: string, bytes: Buffer): string {
  const wide = WIDE[bytes.toString('hex', 0, 2)];
  const text = new TextDecoder(wide).decode(bytes);
  if (wide !== undefined || isUtf8(bytes)) return text;
  const line = text.slice(0, text.indexOf('\ufffd')).split(/\r\n?|\n/).length;
  throw new TraceFault(`${file}:${line}: the text is not UTF-8; save it as "CSV UTF-8"`);
}

function unreadable(fault: Error): never {
  throw new TraceFault(`the trace cannot be read: ${fault.message}`);
}

/** The lines of a file from its header on: the separator is the one that gives all columns. */
function headed(file: string, text: string, columns: readonly string[]): readonly Line[] {
  let nearest: readonly string[] = columns;
  for (const delimiter of SEPARATORS) {
    // With the wrong separator, quotes stand in the middle of cells.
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
  throw new TraceFault(`${file}:1: no header with the ${what} ${nearest.join(', ')}`);
}

function linesOf(file: string, text: string, options: Options): readonly Line[] {
  try {
    const records = parse(text, {
      ...options,
      bom: true,
      // Files that were put together have several.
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
    if (error instanceof CsvError) throw new TraceFault(`${file}: ${error.message}`);
    throw error;
  }
}

/** `CPU milli` is `cpu_milli`. */
function nameOf(cell: string): string {
  return cell
    .trim()
    .toLowerCase()
    .replaceAll(/[\s-]+/g, '_');
}

/** Digits, with one or two zeros behind a point: `96.000` is 96 000 in some countries. */
const PLAIN = /^\d+(?:\.00?)?$/;
const SCIENTIFIC = /^\d\.(\d+)E\+?(\d+)$/i;
const SUMS = /^(?:grand )?(?:total|sum)$/i;

/** Whether a number such as `9.6000E+04` has all digits that it stands for. */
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
    const value = this.#cells.get(column);
    if (value === undefined) throw new TraceFault(`${this.place}: ${column} is missing`);
    return value;
  }

  name(column: string): string {
    const value = this.text(column);
    if (value === '') throw new TraceFault(`${this.place}: ${column} is empty`);
    if (SUMS.test(value))
      throw new TraceFault(`${this.place}: "${value}" looks like a row of sums; remove it`);
    return value;
  }

  /** `1.234` and `1,234` mean different numbers to different people, and `1.29E+07` was rounded by a spreadsheet. */
  integer(column: string): number {
    const text = this.text(column);
    const value = PLAIN.test(text) || isExact(text) ? Number(text) : Number.NaN;
    if (!Number.isSafeInteger(value))
      throw new TraceFault(
        `${this.place}: ${column} is "${text}"; write a whole number, like 12000`,
      );
    return value;
  }

  oneOf<Choice extends string>(column: string, choices: readonly Choice[]): Choice {
    const value = this.text(column);
    const choice = choices.find((candidate) => candidate.toLowerCase() === value.toLowerCase());
    if (choice === undefined)
      throw new TraceFault(`${this.place}: ${column} is "${value}", not ${choices.join(', ')}`);
    return choice;
  }
}
