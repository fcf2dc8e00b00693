/** Reads the rows of a table. Its cells are text, so those of `config` get the type that they look like. */
import { InvalidArgumentError } from 'commander';
import { findJsonError } from '../../../worker/output/exact-json.ts';
import { type Column, describeUnknown, findColumn, type Spelling } from './columns.ts';
import { type CsvRecord, splitTable, type Table } from './csv-records.ts';
import { inferDateOrder } from './dates.ts';
import { type Faults, quote } from './faults.ts';
import { type DecimalMark, inferStyle, readNumber } from './numbers.ts';
import { buildRow, type Cell, type Row } from './rows.ts';

/** How exports and people leave a field of an item empty. */
const NOTHING = /^(?:-|NULL|null|None|NaN|nan|N\/A|n\/a|\\N)$/;
const FORMULA_ERROR = /^#(?:N\/A|REF!|VALUE!|DIV\/0!|NAME\?|NUM!|NULL!|#{3,})$/;
/** Exports write `="007"` to keep Excel from reading text as a number. */
const FORCED_TEXT = /^="(.*)"$/s;
const WORDS: ReadonlyMap<string, unknown> = new Map([
  ['true', true],
  ['false', false],
  ['null', null],
]);

interface Placed {
  readonly name: string;
  readonly column: Column;
  readonly place: number;
}

export function* readCsvRows(
  text: string,
  mark: DecimalMark | undefined,
  faults: Faults,
): Generator<Row> {
  const table = splitTable(text, faults);
  const columns = columnsOf(table.header, faults);
  const spelling = spellingOf(table, columns, mark);
  checkTotals(table, faults);
  const isAligned = alignmentCheck(table, faults);
  for (const { line, cells } of table.records.filter(isAligned)) {
    const given = columns.map(({ name, column, place }) => ({ name, column, given: cells[place] }));
    const filled = given.filter((cell) => Boolean(cell.given));
    yield buildRow(line, filled, (cell) => readCell(cell, spelling), faults);
  }
}

function columnsOf({ line, cells }: CsvRecord, faults: Faults): readonly Placed[] {
  return cells.flatMap((name, place) => {
    const column = findColumn(name);
    if (column !== undefined) return [{ name, column, place }];
    if (name !== '') faults.add(line, `column ${quote(name)}: ${describeUnknown(name)}`);
    return [];
  });
}

/** The sums below a sheet could pass for an item with the id `Total`. */
function checkTotals({ records }: Table, faults: Faults): void {
  for (const { line, cells } of records.slice(1).slice(-1))
    if (/^(?:Total|TOTAL|Sum|SUM|Grand Total):?$/.test(String(cells[0])))
      faults.add(
        line,
        'this looks like a row of totals; remove it, or write its first cell in lower case',
      );
}

function spellingOf(
  { records, delimiter }: Table,
  columns: readonly Placed[],
  mark: DecimalMark | undefined,
): Spelling {
  const cellsOf = (has: (column: Column) => boolean): readonly string[] =>
    columns
      .filter(({ column }) => has(column))
      .flatMap(({ place }) => records.map(({ cells }) => cells[place] ?? ''));
  const mayHaveFractions = ({ path: [field = ''], isText }: Column): boolean =>
    ['config', 'requires'].includes(field) && isText !== true;
  return {
    numbers:
      mark === undefined
        ? inferStyle(cellsOf(mayHaveFractions), delimiter)
        : { mark, isNamed: true },
    dates: inferDateOrder(cellsOf(({ path }) => path[0] === 'not_before')),
  };
}

/** Returns a check that every value of a record stands below a name, and that no name lacks its cell. */
function alignmentCheck({ header, delimiter }: Table, faults: Faults) {
  const width = header.cells.findLastIndex(Boolean) + 1;
  // pandas and R number their rows in a first column without a name.
  const isStray = (cell: string, place: number): boolean =>
    cell !== '' && !header.cells[place] && !(place === 0 && /^\d+$/.test(cell));
  return ({ line, cells }: CsvRecord): boolean => {
    const stray = cells.find(isStray);
    if (stray !== undefined)
      faults.skipRow(
        line,
        `${quote(stray)} has no column; name its column, or put quotes around a cell that has ${quote(delimiter)} in it`,
      );
    else if (cells.length < width)
      faults.skipRow(
        line,
        `the row has ${cells.length} of ${width} cells; complete it, or remove it`,
      );
    return stray === undefined && cells.length >= width;
  };
}

function readCell({ column, given }: Cell, spelling: Spelling): unknown {
  const cell = given as string;
  if (FORMULA_ERROR.test(cell)) throw new InvalidArgumentError('correct the formula of this cell');
  const text = cell.replace(FORCED_TEXT, '$1');
  if (column.read !== undefined)
    return NOTHING.test(text) ? undefined : column.read(text, spelling);
  return readMember(column, cell, spelling);
}

function readMember({ isText }: Column, cell: string, spelling: Spelling): unknown {
  if (isText === true || FORCED_TEXT.test(cell)) return cell.replace(FORCED_TEXT, '$1');
  return WORDS.has(cell.toLowerCase()) ? WORDS.get(cell.toLowerCase()) : readValue(cell, spelling);
}

function readValue(cell: string, { numbers }: Spelling): unknown {
  if (/^[[{]/.test(cell) && findJsonError(cell) === undefined) return JSON.parse(cell);
  return readNumber(cell, numbers) ?? cell;
}
