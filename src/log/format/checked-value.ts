/**
 * A stored value whose checksum also covers its key. A block stored under the wrong group, incarnation or index is
 * therefore detected as damage, even if all of its bytes are intact.
 *
 * ```
 *  0        4
 *  ├────────┼─────────────┐
 *  │ crc32  │ payload     │     crc32 = CRC-32 of key ‖ payload, big-endian
 *  └────────┴─────────────┘
 * ```
 */
import { checksum } from './checksum.ts';

export const CHECKSUM_BYTES = 4;

/** Writes the checksum into `value` in place. The payload must start at CHECKSUM_BYTES. */
export function writeChecksum(key: Buffer, value: Buffer): Buffer {
  value.writeUInt32BE(checksum(value.subarray(CHECKSUM_BYTES), checksum(key)));
  return value;
}

/** Returns a new value that consists of the checksum and a copy of `payload`. */
export function withChecksum(key: Buffer, payload: Uint8Array): Buffer {
  const value = Buffer.allocUnsafe(CHECKSUM_BYTES + payload.length);
  value.set(payload, CHECKSUM_BYTES);
  return writeChecksum(key, value);
}

/** Verifies the checksum of `value` for `key` and returns the payload. Returns undefined on a mismatch. */
export function readCheckedValue(key: Buffer, value: Buffer): Buffer | undefined {
  if (value.length < CHECKSUM_BYTES) return undefined;
  const payload = value.subarray(CHECKSUM_BYTES);
  return checksum(payload, checksum(key)) === storedChecksumOf(value) ? payload : undefined;
}

/** Returns the checksum stored in `value`. The batch chain records it for hard states. */
export function storedChecksumOf(value: Buffer): number {
  return value.readUInt32BE(0);
}
