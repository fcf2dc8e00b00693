/**
 * The keys of the store. One LevelDB holds all groups of a node, so that one fsync commits the entries of many groups.
 * Integers are big-endian, so keys sort in index order.
 *
 * ```
 * n                               identity of the store
 * x                               clean-exit marker: number of the last batch
 * b/[2: batch number mod 65 536]  batch chain, a ring of links
 * h/[group]                       hard state
 * f/[group]                       floor: index and term of the last entry that was trimmed
 * e/[group][8: first index]       block: consecutive frames of one batch
 * o/[group][8: page number]       outcome page
 * ```
 *
 * See `group.ts` for the encoding of `[group]`, and `interleaving.ts` for the mapping to physical keys in LevelDB.
 */
import { damageError, type LogError } from '../format/log-error.ts';
import { type GroupId, groupBytes, readGroup } from '../format/group.ts';
import { readUint64, writeUint64 } from '../format/integer.ts';
import type { Range } from './store.ts';

export const IDENTITY_KEY = Buffer.from('n');
export const CLEAN_EXIT_KEY = Buffer.from('x');

/** The number of links in the ring of the batch chain. Each new link overwrites the oldest. */
export const CHAIN_LINKS = 65_536;

const PREFIX_BYTES = 2;
const LINK_PREFIX = Buffer.from('b/');

/** The prefixes of the per-group keys. */
export const KIND = { hardState: 'h/', floor: 'f/', block: 'e/', page: 'o/' } as const;
export type Kind = (typeof KIND)[keyof typeof KIND];

/** The keys and key prefixes of one group. They are computed once and cached with the group. */
export interface GroupKeys {
  readonly group: Buffer;
  readonly hardState: Buffer;
  readonly floor: Buffer;
  readonly block: Buffer;
  readonly page: Buffer;
}

export function groupKeys(id: GroupId): GroupKeys {
  const group = groupBytes(id);
  const under = (kind: Kind): Buffer => Buffer.concat([Buffer.from(kind), group]);
  return {
    group,
    hardState: under(KIND.hardState),
    floor: under(KIND.floor),
    block: under(KIND.block),
    page: under(KIND.page),
  };
}

/** Returns `prefix` followed by a number, such as the first index of a block or the number of a page. */
export function keyWithNumber(prefix: Buffer, number: number): Buffer {
  const key = Buffer.allocUnsafe(prefix.length + 8);
  key.set(prefix);
  writeUint64(key, number, prefix.length);
  return key;
}

/** Returns the number at the end of a block key or page key. */
export function numberOf(key: Buffer): number {
  return readUint64(key, key.length - 8);
}

/** Returns the range of keys with `prefix` and a number from `low` to `high`, inclusive. */
export function numberedRange(prefix: Buffer, low: number, high: number): Range {
  return { from: keyWithNumber(prefix, low), to: keyWithNumber(prefix, high) };
}

/** Returns the range of all numbered keys with `prefix`. */
export function everyNumber(prefix: Buffer): Range {
  return numberedRange(prefix, 0, Number.MAX_SAFE_INTEGER);
}

export function linkKey(batch: number): Buffer {
  const key = Buffer.allocUnsafe(PREFIX_BYTES + 2);
  key.set(LINK_PREFIX);
  key.writeUInt16BE(batch % CHAIN_LINKS, PREFIX_BYTES);
  return key;
}

export const EVERY_LINK: Range = { from: linkKey(0), to: linkKey(CHAIN_LINKS - 1) };

/**
 * Returns the range of all keys of one kind, in all groups. The upper bound replaces `/` with the next byte, `0`, and
 * is not itself a key.
 */
export function everyGroup(kind: Kind): Range {
  return { from: Buffer.from(kind), to: Buffer.from(kind.replace('/', '0')) };
}

/**
 * Returns the group of a key and the offset just past the encoded group.
 * @throws LogError `damaged` if the key contains no group.
 */
export function groupOfKey(key: Buffer): { readonly group: GroupId; readonly next: number } {
  const read = readGroup(key, PREFIX_BYTES);
  if (read === undefined) throw invalidKeyError(key);
  return read;
}

export function invalidKeyError(key: Buffer): LogError {
  return damageError(`the key ${key.toString('hex')} of the store was never written`);
}
