/**
 * The checksum of LevelDB's files: a masked CRC-32C (Castagnoli). A CRC over data that contains CRCs is weak, so
 * LevelDB stores each CRC rotated right by 15 bits and increased by a constant.
 */
import CRC32C from 'crc-32/crc32c.js';

const MASK_DELTA = 0xa282ead8;

/** Returns the unmasked CRC-32C of `bytes`. To continue a checksum, pass the previous result as `seed`. */
export function crc32c(bytes: Uint8Array, seed = 0): number {
  return CRC32C.buf(bytes, seed);
}

/** Converts a checksum to the masked form in which LevelDB stores it. */
export function maskChecksum(sum: number): number {
  return (((sum >>> 15) | (sum << 17)) + MASK_DELTA) >>> 0;
}
