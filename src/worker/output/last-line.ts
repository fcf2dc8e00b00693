/** Finds the last non-blank line of an output of any length. A line ends with a line feed or a carriage return. */
import { LineTail } from './line-tail.ts';

export interface Line {
  /** The line without terminal escape sequences. Only its end if `isCut`. */
  readonly text: string;
  readonly isCut: boolean;
  /** Whether the line begins with `{`, even if its beginning was cut off. */
  readonly opensObject: boolean;
  /** Whether the line follows a bare carriage return, as a progress bar does. */
  readonly isRedrawn: boolean;
}

/** Trailing white space beyond this many bytes is not kept, so that it cannot displace the line. */
const BLANK_BYTES_MAX = 16 * 1024;
// oxlint-disable-next-line no-control-regex
const ESCAPE_SEQUENCE = /\u001B\[[\d;?]{0,32}[A-Za-z]/g;

export class LastLine {
  readonly #bytesMax: number;
  readonly #tail: LineTail;
  /** The white space after the last visible character. It enters the tail only when more text follows. */
  #blank = '\n';
  #opensObject = false;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#tail = new LineTail(bytesMax + BLANK_BYTES_MAX);
  }

  add(chunk: Buffer): void {
    // Latin-1 maps bytes to characters one to one.
    const text = this.#blank + chunk.toString('latin1');
    const visible = text.trimEnd();
    this.#blank = shortenBlank(text.slice(visible.length));
    const start = startOfLastLine(visible);
    if (start > 0) this.#opensObject = visible.slice(start).trimStart().startsWith('{');
    if (visible !== '') this.#tail.add(Buffer.from(visible, 'latin1'));
  }

  get line(): Line {
    // The last bytes of a UTF-8 character can look like white space in Latin-1.
    const bytes = Buffer.concat([this.#tail.bytes, Buffer.from(this.#blank, 'latin1')]);
    const all = bytes.toString().replaceAll(ESCAPE_SEQUENCE, '').trimEnd();
    const start = startOfLastLine(all);
    const text = all.slice(start).trim();
    const isCut = (start === 0 && this.#tail.isCut) || Buffer.byteLength(text) > this.#bytesMax;
    return { text, isCut, opensObject: this.#opensObject, isRedrawn: all[start - 1] === '\r' };
  }
}

function startOfLastLine(text: string): number {
  return Math.max(text.lastIndexOf('\n'), text.lastIndexOf('\r')) + 1;
}

function shortenBlank(blank: string): string {
  if (blank.length <= BLANK_BYTES_MAX) return blank;
  return blank.slice(0, BLANK_BYTES_MAX) + blank.charAt(startOfLastLine(blank) - 1);
}
