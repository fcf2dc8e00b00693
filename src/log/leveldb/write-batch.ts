/**
 * Parses a write batch, which is one record of LevelDB's `.log` file (see LevelDB's `db/write_batch.cc`). Only the
 * first operation is read, because the clean-exit marker is written in a batch of its own.
 *
 * ```
 *  [8: sequence number][4: count][operation]…         little-endian
 *  operation   [1: 0 delete, 1 put][varint][key]  and, for a put, [varint][value]
 * ```
 */
import { Cursor } from './cursor.ts';

const HEADER_BYTES = 12;
const PUT = 1;

/** Returns the key of the first operation if it is a put. Otherwise returns an empty buffer, which matches no key. */
export function firstKeyPut(batch: Buffer): Buffer {
  const cursor = new Cursor(batch, HEADER_BYTES);
  return cursor.take(cursor.byte() === PUT ? cursor.number() : 0);
}
