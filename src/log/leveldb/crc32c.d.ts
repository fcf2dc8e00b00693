/** Types for the CRC-32C module of the `crc-32` package, which ships types only for its main module. */
declare module 'crc-32/crc32c.js' {
  interface Castagnoli {
    /** Returns the CRC-32C as a signed 32-bit integer. To continue a checksum, pass the previous result as `seed`. */
    buf(bytes: Uint8Array, seed?: number): number;
  }
  const castagnoli: Castagnoli;
  export default castagnoli;
}
