/**
 * Text helpers for the terminal: escaping user-supplied text, measuring and truncating by display width, and parsing
 * JSON.
 */
import { stripVTControlCharacters } from 'node:util';

/** Control characters, bidirectional formatting characters, and line and paragraph separators. */
const HARMFUL = /[\p{Cc}\p{Zl}\p{Zp}\u061C\u200E\u200F\u202A-\u202E\u2066-\u2069]/gu;

const SHORT: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** Escapes every character that could control a terminal, for example as `\n` or `\u001b`. */
export function escapeControls(text: string): string {
  return text.replaceAll(HARMFUL, (letter) => SHORT[letter] ?? codeOf(letter));
}

/** Like `JSON.stringify`, but also escapes DEL, C1 codes and bidirectional controls. The value stays the same. */
export function formatJson(value: unknown, indent?: number): string {
  return JSON.stringify(value ?? null, null, indent).replaceAll(HARMFUL, (letter) =>
    letter === '\n' ? letter : codeOf(letter),
  );
}

function codeOf(letter: string): string {
  return `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** Created on first use, because loading its rules takes as long as the rest of a command's start. */
let segmenter: Intl.Segmenter | undefined;

function lettersOf(text: string): Intl.Segments {
  segmenter ??= new Intl.Segmenter(undefined, { granularity: 'grapheme' });
  return segmenter.segment(text);
}

const ONLY_ASCII = /^[\x20-\x7E]*$/;
const NO_CELL = /^[\p{Mn}\p{Me}\p{Cf}]+$/u;
const TWO_CELLS =
  /[\p{Emoji_Presentation}\p{Script=Han}\p{Script=Hiragana}\p{Script=Katakana}\p{Script=Hangul}\u3000-\u303F\uFF01-\uFF60\uFFE0-\uFFE6]/u;

function cellsOf(letter: string): number {
  if (NO_CELL.test(letter)) return 0;
  return TWO_CELLS.test(letter) ? 2 : 1;
}

/** Returns the width of the text in terminal cells, ignoring colour codes. */
export function printedWidth(text: string): number {
  const plain = stripVTControlCharacters(text);
  if (ONLY_ASCII.test(plain)) return plain.length;
  return [...lettersOf(plain)].reduce((sum, { segment }) => sum + cellsOf(segment), 0);
}

/** Truncates uncoloured text to at most `width` cells. Truncated text ends with `…`. */
export function truncateToWidth(text: string, width: number): string {
  if (printedWidth(text) <= width) return text;
  let [kept, cells] = ['', 0];
  for (const { segment } of lettersOf(text)) {
    cells += cellsOf(segment);
    // Reserve one cell for the ellipsis.
    if (cells >= width) break;
    kept += segment;
  }
  return `${kept}…`;
}

/** Parses JSON. Returns undefined if the text is not valid JSON. */
export function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
