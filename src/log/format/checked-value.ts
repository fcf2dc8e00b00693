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

export const SEAL_BYTES = 4;

/** Writes the checksum into `value` in place. The payload must start at CHECKSUM_BYTES. */
export function seal(key: Buffer, value: Buffer): Buffer {
  value.writeUInt32BE(checksum(value.subarray(SEAL_BYTES), checksum(key)));
  return value;
}

/** Returns a new value that consists of the checksum and a copy of `payload`. */
export function sealed(key: Buffer, payload: Uint8Array): Buffer {
  const value = Buffer.allocUnsafe(SEAL_BYTES + payload.length);
  value.set(payload, SEAL_BYTES);
  return seal(key, value);
}

/** Verifies the checksum of `value` for `key` and returns the payload. Returns undefined on a mismatch. */
export function unseal(key: Buffer, value: Buffer): Buffer | undefined {
  if (value.length < SEAL_BYTES) return undefined;
  const payload = value.subarray(SEAL_BYTES);
  return checksum(payload, checksum(key)) === sealOf(value) ? payload : undefined;
}

/** Returns the checksum stored in `value`. The batch chain records it for hard states. */
export function sealOf(value: Buffer): number {
  return value.readUInt32BE(0);
}
