/** Turns what a job has printed into plain text, which cannot control a terminal. */
import { escapeControls } from '../../base/terminal-text.ts';

/* oxlint-disable no-control-regex */
/** The sequences of ECMA-48, in their 7-bit and 8-bit forms, and the bell and the backspace. */
const SEQUENCES = new RegExp(
  [
    // Colours and cursor movements
    /(?:\u001B\[|\u009B)[0-?]{0,64}[ -/]{0,4}[@-~]/,
    // Window titles, hyperlinks and other strings
    /(?:\u001B[\]PX^_]|[\u0090\u0098\u009D-\u009F])[^\n\u0007\u001B\u0080-\u009F]{0,4096}(?:\u0007|\u001B\\|\u009C)/,
    /\u001B[ -/]{0,4}[0-~]/,
    /[\u0007\u0008]/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'g',
);
/* oxlint-enable no-control-regex */

/** A run without line feeds and tabs that begins with a character outside printable ASCII. */
const SUSPECT = /[^\n\t -~][^\n\t]*/g;

/**
 * Removes escape sequences, keeps only the last state of a line that was redrawn with carriage returns, and escapes the
 * remaining control characters. Line feeds and tabs stay.
 */
export function plainText(text: string): string {
  const bare = text.replaceAll(SEQUENCES, '');
  const drawn = bare.includes('\r') ? bare.split('\n').map(lastDrawn).join('\n') : bare;
  return drawn.replaceAll(SUSPECT, escapeControls);
}

/** A bar often erases itself with spaces, which are not worth keeping. */
function lastDrawn(line: string): string {
  return line.split('\r').findLast((state) => state.trim() !== '') ?? '';
}

/** Puts a prefix before each line of a text that ends with a line feed. */
export function prefixLines(prefix: string, text: string): string {
  return `${prefix}${text.slice(0, -1).split('\n').join(`\n${prefix}`)}\n`;
}
