/**
 * A Bloom filter over 32-bit hashes, with 24 bits and 11 probes for each key. That gives 0.002 % false positives. A
 * filter of zero bytes matches every key.
 */
const BYTES_PER_KEY = 3;
const BYTES_MIN = 32;
const PROBES = 11;
const FNV_OFFSET = 0x811c9dc5;
const FNV_PRIME = 0x01000193;
const GOLDEN_RATIO = 0x9e3779b9;

export const MATCH_ALL: Buffer = Buffer.alloc(0);

/** Hashes UTF-16 code units with FNV-1a. To hash a concatenation, pass the hash of the first part as `seed`. */
export function hashKey(text: string, seed = FNV_OFFSET): number {
  let hash = seed;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), FNV_PRIME);
  return hash;
}

export function buildFilter(hashes: ReadonlySet<number>): Buffer {
  const filter = Buffer.alloc(Math.max(BYTES_MIN, hashes.size * BYTES_PER_KEY));
  for (const hash of hashes)
    for (let probe = 0; probe < PROBES; probe++) {
      const bit = bitOf(hash, probe, filter);
      filter[bit >>> 3] = (filter[bit >>> 3] as number) | (1 << (bit & 7));
    }
  return filter;
}

export function mayContain(filter: Buffer, hash: number): boolean {
  if (filter.length === 0) return true;
  for (let probe = 0; probe < PROBES; probe++) {
    const bit = bitOf(hash, probe, filter);
    if (((filter[bit >>> 3] as number) & (1 << (bit & 7))) === 0) return false;
  }
  return true;
}

/** Derives the position of a probe with the finalizer of MurmurHash3. */
function bitOf(hash: number, probe: number, filter: Buffer): number {
  let mixed = (hash + Math.imul(probe, GOLDEN_RATIO)) | 0;
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return ((mixed ^ (mixed >>> 16)) >>> 0) % (filter.length * 8);
}
