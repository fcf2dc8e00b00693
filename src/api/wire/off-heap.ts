/** Shorter texts are cheaper to send as they are. */
export const LONG_LENGTH = 16 * 1024;

/** A socket keeps what its client has not taken. A text would wait in the heap; a buffer waits outside it. */
export function offHeap(body: string | Buffer): string | Buffer {
  return typeof body === 'string' && body.length >= LONG_LENGTH ? Buffer.from(body) : body;
}
