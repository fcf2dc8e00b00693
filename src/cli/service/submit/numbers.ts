/**
 * Reads numbers as spreadsheets write them. `1,234` and `1.234` mean different numbers in different countries, so a
 * cell that the rest of the file does not settle is a fault.
 */
import { InvalidArgumentError } from 'commander';

export type DecimalMark = 'point' | 'comma';

export interface NumberStyle {
  /** Undefined if nothing in a file with semicolons shows its mark. */
  readonly mark: DecimalMark | undefined;
  /** Whether the user named the mark. Only then do digit groups count, because `128,256` may be a list. */
  readonly isNamed: boolean;
}

/** An exponent needs a sign or a single leading digit, because `1234e56` is more likely a hash. */
const PLAIN = /^[+-]?(?:(?:(?:0|[1-9]\d*)(?:\.\d+)?|\.\d+)(?:e[+-]\d+)?|\d(?:\.\d+)?e\d+)$/i;
const GROUPED = /^[+-]?[1-9]\d{0,2}(?:[,\s'’]\d{3})+(?:\.\d+)?$/;
const GROUP_MARKS = /[,\s'’]/g;
/** A mark before exactly three digits may be either kind. */
const EITHER = /^[+-]?[1-9]\d{0,2}[.,]\d{3}$/;
/** These cannot be a list of two numbers, as `0,1` can. */
const SURELY_COMMA = /^[+-]?(?:\d+,0\d+|0,\d{2,}|\d,\d+e[+-]\d+)$/i;
const IP_ADDRESS = /^\d+(?:\.\d+){3}$/;

/** East Asian keyboards type digits and marks at full width. Other forms, such as the exponent of `10²`, stay. */
function toHalfWidth(text: string): string {
  return text.replaceAll(/[\uFF01-\uFF5E]/g, (letter) => letter.normalize('NFKC'));
}

function swapMarks(text: string): string {
  return text.replaceAll(/[.,]/g, (mark) => (mark === '.' ? ',' : '.'));
}

function isPointDecimal(text: string): boolean {
  return text.includes('.') && PLAIN.test(text) && !EITHER.test(text);
}

/** Finds the decimal mark of a table from its cells. Semicolons separate cells where the comma is the decimal mark. */
export function inferStyle(cells: readonly string[], delimiter: string): NumberStyle {
  const isComma = (cell: string): boolean =>
    delimiter === ';'
      ? cell.includes(',') && isPointDecimal(swapMarks(cell))
      : SURELY_COMMA.test(cell);
  if (cells.some(isPointDecimal)) return { mark: 'point', isNamed: false };
  const usual = delimiter === ';' ? undefined : 'point';
  return { mark: cells.some(isComma) ? 'comma' : usual, isNamed: false };
}

/**
 * Returns the number in a cell, or undefined if the cell is text.
 * @throws InvalidArgumentError if it may be either, or either of two numbers.
 */
export function readNumber(cell: string, { mark, isNamed }: NumberStyle): number | undefined {
  const signed = toHalfWidth(cell).replace(/^[−–]/, '-');
  const text = mark === 'comma' ? swapMarks(signed) : signed;
  if (isNamed) return exactNumber(withoutGroups(text));
  if (isAmbiguous(text, mark)) throw ambiguous();
  return exactNumber(text);
}

function withoutGroups(text: string): string {
  return GROUPED.test(text) ? text.replaceAll(GROUP_MARKS, '') : text;
}

function isAmbiguous(text: string, mark: DecimalMark | undefined): boolean {
  if (PLAIN.test(text)) return mark === undefined && EITHER.test(text);
  const spellings = [text, swapMarks(text)].filter(() => !IP_ADDRESS.test(text));
  return spellings.some((spelling) => PLAIN.test(withoutGroups(spelling)));
}

function ambiguous(): InvalidArgumentError {
  return new InvalidArgumentError(
    'its marks can be read in two ways; pass --decimal point or --decimal comma, or end the name of a column of text with :text',
  );
}

/** A number that would lose digits stays text. */
function exactNumber(text: string): number | undefined {
  const number = PLAIN.test(text) ? Number(text) : Number.NaN;
  const isExact = /^[+-]?\d+$/.test(text) ? Number.isSafeInteger(number) : isInRange(number, text);
  return isExact ? number : undefined;
}

function isInRange(number: number, text: string): boolean {
  return number === 0 ? !/^[^e]*[1-9]/i.test(text) : Number.isFinite(number);
}

/** Rewrites a cell that must be a quantity, such as `0,5`, `80.0` or `1,5 GiB`, as an option would take it. */
export function toPlainQuantity(cell: string, style: NumberStyle): string {
  return toHalfWidth(cell).replace(/^\d(?:[\d.,'’]|\s(?=\d))*(?:e[+-]\d+)?/i, (digits) =>
    // Here a comma cannot separate a list, so it needs no evidence from other cells.
    /^\d+[.,](?:\d{1,2}|\d{4,})$|^0[.,]\d+$/.test(digits)
      ? String(Number(digits.replace(',', '.')))
      : String(readNumber(digits, style) ?? digits),
  );
}
