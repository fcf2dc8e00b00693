/** Decodes text files in UTF-8, or in UTF-16 as written by PowerShell and Excel, with or without a byte order mark. */
import { isUtf8 } from 'node:buffer';
import { lineAt } from '../base/json-errors.ts';

export interface TextFile {
  /** The file's path, used in error messages. */
  readonly path: string;
  readonly text: string;
}

/** Detects UTF-16 from the first two bytes: a byte order mark, or an ASCII character paired with a zero byte. */
const WIDE = [
  ['utf-16le', /^(?:fffe|(?!00)..00)/],
  ['utf-16be', /^(?:feff|00(?!00)..)/],
] as const;

function encodingOf(bytes: Buffer): string {
  const start = bytes.toString('hex', 0, 2);
  return WIDE.find(([, form]) => form.test(start))?.[0] ?? 'utf-8';
}

/** Decodes the bytes and drops the byte order mark. Invalid sequences become U+FFFD. */
export function textOf(bytes: Buffer): string {
  return new TextDecoder(encodingOf(bytes)).decode(bytes);
}

/** Returns the number of the first line that `textOf` cannot decode correctly, or undefined if there is none. */
export function findUndecodableLine(bytes: Buffer): number | undefined {
  if (isUtf8(bytes) && !bytes.includes(0)) return undefined;
  const text = textOf(bytes);
  // UTF-32 and binary files can decode without an error, but the result contains NUL characters.
  const places = ['\uFFFD', '\0'].map((sign) => text.indexOf(sign)).filter((at) => at >= 0);
  return places.length === 0 ? undefined : lineAt(text, Math.min(...places));
}
