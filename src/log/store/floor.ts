/**
 * The floor of a group's log is the position of the last entry that was trimmed by retention or replaced by a snapshot.
 * Its term is stored because the consistency check for the next entry needs it.
 *
 * ```
 * key    f/[group]
 * value  [4: crc32 of key ‖ rest][8: index][8: term]
 * ```
 *
 * The floor is advanced before the entries below it are deleted, so any data that a crash leaves below the floor is
 * garbage.
 */
import { readUint64, writeUint64 } from '../format/integer.ts';
import { writeChecksum, CHECKSUM_BYTES, readCheckedValue } from '../format/checked-value.ts';

/** The index and term of an entry. */
export interface Position {
  readonly index: number;
  readonly term: number;
}

/** The position before the first entry. */
export const ORIGIN: Position = { index: 0, term: 0 };

export function encodeFloor(key: Buffer, { index, term }: Position): Buffer {
  const value = Buffer.allocUnsafe(CHECKSUM_BYTES + 16);
  writeUint64(value, index, CHECKSUM_BYTES);
  writeUint64(value, term, CHECKSUM_BYTES + 8);
  return writeChecksum(key, value);
}

/** Decodes a floor. Returns undefined if the value is damaged. */
export function decodeFloor(key: Buffer, value: Buffer): Position | undefined {
  const payload = readCheckedValue(key, value);
  if (payload?.length !== 16) return undefined;
  return { index: readUint64(payload, 0), term: readUint64(payload, 8) };
}
