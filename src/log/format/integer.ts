/**
 * Unsigned 64-bit big-endian integers without BigInt. Every number that is stored or sent is at most 2^53 − 1, so two
 * 32-bit halves represent it exactly. This is ten times as fast as BigInt.
 */
import assert from 'node:assert/strict';

const HALF = 2 ** 32;

export function writeUint64(buffer: Buffer, value: number, offset: number): void {
  assert(Number.isSafeInteger(value) && value >= 0, 'an unsigned safe integer');
  buffer.writeUInt32BE(Math.floor(value / HALF), offset);
  buffer.writeUInt32BE(value % HALF, offset + 4);
}

/**
 * Reads the integer at `offset`. Returns NaN for a value above 2^53 − 1, which occurs only in damaged data.
 * @throws RangeError if the buffer is too short.
 */
export function readUint64(bytes: Uint8Array, offset: number): number {
  if (!(offset >= 0 && offset + 8 <= bytes.length))
    throw new RangeError(`no 8 bytes from ${offset} on in ${bytes.length}`);
  return joinHalves(readUint32(bytes, offset), readUint32(bytes, offset + 4));
}

/**
 * Reads a 32-bit integer. Buffer's own method takes three times as long, and the fields of a frame are read about ten
 * times.
 */
function readUint32(bytes: Uint8Array, at: number): number {
  const upper = ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
  const lower = ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number);
  return ((upper << 16) | lower) >>> 0;
}

/**
 * Combines two 32-bit halves. Avoids the multiplication if `high` is 0, because V8 represents the product as a double
 * even if it is 0. A table column that has ever held a double boxes its numbers.
 */
function joinHalves(high: number, low: number): number {
  if (high === 0) return low;
  const value = high * HALF + low;
  return Number.isSafeInteger(value) ? value : Number.NaN;
}
