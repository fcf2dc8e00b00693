/** Selects a fraction of names by their hash, so that every run selects the same names. */

export type Share = (name: string) => boolean;

/** 32-bit FNV-1a (Fowler, Noll, Vo), with a final mixing step to spread similar names. */
function hash(text: string): number {
  let value = 0x811c9dc5;
  for (const byte of Buffer.from(text)) value = Math.imul(value ^ byte, 0x01000193) >>> 0;
  value = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  return (value ^ (value >>> 13)) >>> 0;
}

/** @param part between 0 and 1 */
export function shareOfNames(part: number): Share {
  return (name) => hash(name) / 2 ** 32 < part;
}
