/**
 * CRC-32 (IEEE 802.3, reflected, polynomial 0xEDB88320), as an unsigned 32-bit integer.
 *
 * Two implementations are used. The `crc-32` package is faster on short input, and zlib's native code is faster on long
 * input. The crossover was measured at roughly 350 bytes on Node 20.
 */
import CRC32 from 'crc-32';
import { crc32 as nativeCrc32 } from 'node:zlib';

const NATIVE_FROM_BYTES = 384;

/** Returns the checksum of `bytes`. To continue a checksum, pass the previous result as `seed`. */
export function checksum(bytes: Uint8Array, seed = 0): number {
  if (bytes.length >= NATIVE_FROM_BYTES) return nativeCrc32(bytes, seed);
  return CRC32.buf(bytes, seed) >>> 0;
}
