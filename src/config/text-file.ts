/** Text files as editors save them: UTF-8, or UTF-16 as PowerShell and Excel write it, with or without a byte order mark. */
import { isUtf8 } from 'node:buffer';
import { lineAt } from '../base/json-errors.ts';

/** By the first two bytes: a byte order mark, or an ASCII character with its zero byte. */
const WIDE = [
  ['utf-16le', /^(?:fffe|(?!00)..00)/],
  ['utf-16be', /^(?:feff|00(?!00)..)/],
] as const;

function encodingOf(bytes: Buffer): string {
  const start = bytes.toString('hex', 0, 2);
  return WIDE.find(([, form]) => form.test(start))?.[0] ?? 'utf-8';
}

/** The text without its byte order mark. Bytes of another encoding become U+FFFD. */
export function textOf(bytes: Buffer): string {
  return new TextDecoder(encodingOf(bytes)).decode(bytes);
}

/** @returns the first line that `textOf` would misread, if there is one */
export function misreadLine(bytes: Buffer): number | undefined {
  if (isUtf8(bytes) && !bytes.includes(0)) return undefined;
  const text = textOf(bytes);
  // UTF-32 and binary files decode without an error, but with zeros.
  const places = ['\uFFFD', '\0'].map((sign) => text.indexOf(sign)).filter((at) => at >= 0);
  return places.length === 0 ? undefined : lineAt(text, Math.min(...places));
}
