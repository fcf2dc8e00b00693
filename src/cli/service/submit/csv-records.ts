/** Splits a table into its header and its records. It finds the delimiter, and skips titles and empty rows. */
import { CsvError, parse } from 'csv-parse/sync';
import { findColumn } from './columns.ts';
import type { Faults } from './faults.ts';

const DELIMITERS = [',', ';', '\t', '|'];
/** The header must be among this many lines that are not empty. */
const HEADER_WITHIN = 20;
/** Excel's way to name the delimiter. */
const SEP_LINE = /^"?sep=(.)"?.*/i;

export interface CsvRecord {
  readonly line: number;
  readonly cells: readonly string[];
}

export interface Table {
  readonly delimiter: string;
  readonly header: CsvRecord;
  readonly records: readonly CsvRecord[];
}

export function splitTable(text: string, faults: Faults): Table {
  const named = SEP_LINE.exec(text)?.[1];
  const lines = text.replace(SEP_LINE, '').split('\n');
  const { delimiter, at } = findHeader(lines, named === undefined ? DELIMITERS : [named], faults);
  // Titles are blanked, because they may have single quotation marks.
  const records = parseRecords(lines.fill('', 0, at).join('\n'), delimiter, faults);
  const header = records[0] ?? faults.fail(at + 1, 'the header cannot be read; check its quotes');
  // Files that were joined repeat the header.
  const isHeader = ({ cells }: CsvRecord): boolean =>
    cells.every((cell, place) => cell === header.cells[place]) &&
    cells.length >= header.cells.length;
  return { delimiter, header, records: records.filter((record) => !isHeader(record)) };
}

/** Chooses the line and the delimiter that give the most known columns. */
function findHeader(lines: readonly string[], delimiters: readonly string[], faults: Faults) {
  const filled = [...lines.keys()].filter((at) => /[^\s,;|"]/.test(String(lines[at])));
  const candidates = filled
    .slice(0, HEADER_WITHIN)
    .flatMap((at) =>
      delimiters.map((delimiter) => ({ at, delimiter, known: countKnown(lines[at], delimiter) })),
    );
  const [best] = candidates.filter(({ known }) => known > 0).sort((a, b) => b.known - a.known);
  return (
    best ??
    faults.fail(
      (filled[0] ?? 0) + 1,
      'no column of an item is named here; begin with a header such as id,queue,config.lr',
    )
  );
}

function countKnown(line = '', delimiter: string): number {
  const names = line.split(delimiter).map((cell) => cell.replaceAll('"', ''));
  return names.filter((name) => findColumn(name) !== undefined).length;
}

function parseRecords(text: string, delimiter: string, faults: Faults): readonly CsvRecord[] {
  const records: CsvRecord[] = [];
  let line = 1;
  const take = (cells: string[], { lines }: { readonly lines: number }): null => {
    if (cells.some(hasStrayQuote)) faults.skipRow(line, UNCLOSED);
    else records.push({ line, cells: cells.map((cell) => cell.trim()) });
    line = lines + 1;
    return null;
  };
  try {
    parse(text, { ...LENIENT, delimiter, on_record: take });
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    faults.skipRow(line, UNCLOSED);
  }
  // People also draw rules with dashes.
  return records.filter(({ cells }) => cells.some((cell) => /[^-]/.test(cell)));
}

/** People type quotes into cells that are not quoted, such as JSON and shell commands. */
const LENIENT = {
  record_delimiter: '\n',
  relax_column_count: true,
  relax_quotes: true,
  trim: true,
};
const UNCLOSED = 'a quote is not closed; put quotes around the whole cell, and double those inside';

/** csv-parse 7 keeps the quotes of a cell that goes on after its closing quote. Such a cell may have swallowed rows. */
function hasStrayQuote(cell: string): boolean {
  return /^"[^"]*\n[^"]*"\S/.test(cell);
}
