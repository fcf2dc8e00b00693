/** The length from which a string is converted to a buffer. Shorter strings are cheaper to send directly. */
export const LONG_LENGTH = 16 * 1024;

/** Converts a long string to a buffer, so that data queued for a slow client stays outside the JavaScript heap. */
export function offHeap(body: string | Buffer): string | Buffer {
  return typeof body === 'string' && body.length >= LONG_LENGTH ? Buffer.from(body) : body;
}
