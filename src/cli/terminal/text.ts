/** Text that users wrote, made safe for a terminal, and the cells that it takes there. */
import { stripVTControlCharacters } from 'node:util';

/** Control characters, and those that reorder text or are taken for the end of a line. */
const HARMFUL = /[\p{Cc}\p{Zl}\p{Zp}\u061C\u200E\u200F\u202A-\u202E\u2066-\u2069]/gu;

const SHORT: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** The text with everything that could steer a terminal written out, such as `\n` or `\u001b`. */
export function harmless(text: string): string {
  return text.replaceAll(HARMFUL, (letter) => SHORT[letter] ?? codeOf(letter));
}

function codeOf(letter: string): string {
  return `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

const LETTERS = new Intl.Segmenter(undefined, { granularity: 'grapheme' });
const ONLY_ASCII = /^[\x20-\x7E]*$/;
const NO_CELL = /^[\p{Mn}\p{Me}\p{Cf}]+$/u;
const TWO_CELLS =
  /[\p{Emoji_Presentation}\p{Script=Han}\p{Script=Hiragana}\p{Script=Katakana}\p{Script=Hangul}\u3000-\u303F\uFF01-\uFF60\uFFE0-\uFFE6]/u;

function cellsOf(letter: string): number {
  if (NO_CELL.test(letter)) return 0;
  return TWO_CELLS.test(letter) ? 2 : 1;
}

/** How many cells of a terminal a text takes; colours take none. */
export function printedWidth(text: string): number {
  const plain = stripVTControlCharacters(text);
  if (ONLY_ASCII.test(plain)) return plain.length;
  return [...LETTERS.segment(plain)].reduce((sum, { segment }) => sum + cellsOf(segment), 0);
}

/** At most `width` cells of a text without colours. Where something was cut, it ends with `…`. */
export function clipped(text: string, width: number): string {
  if (printedWidth(text) <= width) return text;
  let [kept, cells] = ['', 0];
  for (const { segment } of LETTERS.segment(text)) {
    cells += cellsOf(segment);
    // One cell is for the sign.
    if (cells >= width) break;
    kept += segment;
  }
  return `${kept}…`;
}

/** @returns undefined where the text is no JSON */
export function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
