/** Parsers for the fields that checkpoints, proofs and keys share. */
import { HASH_BYTES } from './merkle.ts';

/** A checkpoint, proof or key is malformed. The message completes a sentence that begins with the file's name. */
export class FormatError extends Error {
  override readonly name = 'FormatError';
}

/** Decodes canonical base64 (RFC 4648 §4). Returns undefined for any other text, which `Buffer` would accept. */
export function decodeBase64(text: string): Buffer | undefined {
  const bytes = Buffer.from(text, 'base64');
  return bytes.toString('base64') === text ? bytes : undefined;
}

/** @param what names the field in the error */
export function parseHash(text: string, what: string): Buffer {
  const hash = decodeBase64(text);
  if (hash?.length === HASH_BYTES) return hash;
  throw new FormatError(`has ${what} that is not 32 bytes in base64`);
}

/** Parses a decimal number without leading zeroes. */
export function parseCount(text: string, what: string): number {
  if (/^(?:0|[1-9]\d{0,14})$/.test(text)) return Number(text);
  throw new FormatError(`has ${what} that is not a whole number`);
}

/**
 * Undoes what editors, mail and shells do to a text: other line ends, spaces around lines, and empty lines at both
 * ends. Quorate never signs such whitespace, so the result is the signed text.
 */
export function normalizeLines(text: string): string {
  const lines = text.trim().split(/\r*\n|\r/);
  return `${lines.map((line) => line.trim()).join('\n')}\n`;
}
