/**
 * Maps the logical keys of `keys.ts` to physical keys in LevelDB. The blocks and outcome pages of each *stretch* of 4
 * 096 entries are stored next to each other.
 *
 * ```
 *  logical key                   physical key
 *  e/[group][8: first index]     d/[group][8: stretch]e[8: first index]      a block
 *  o/[group][8: page]            d/[group][8: stretch]o[8: page]             an outcome page
 *  b/[2: number]                 l/[2: number]                               a link of the batch chain
 *  all others                    unchanged
 *
 *  d/main  0 e e e e o o   1 e e e o o o   2 e e        l/ …
 *         └── 4 096 ────┘ └── entries ──┘     ▲
 *                                             └ all writes of a busy node go here or to later keys
 * ```
 *
 * LevelDB compacts a new file with every older file whose key range overlaps it. If blocks, pages and links each grew
 * in a separate range, every new file would span all three ranges, and each compaction would rewrite the recent data.
 * This layout puts data that is written together at the end of the existing data, followed by the keys that are
 * overwritten often.
 *
 * With this layout LevelDB writes 3 bytes for each new byte. With a separate range for each kind of key it writes 5 to
 * 6, and compactions take a ninth of the CPU time of three busy nodes. Only `interleaved-store.ts` uses physical keys.
 * A store of format 1 is not interleaved.
 */
import { damageError } from '../format/log-error.ts';
import { readUint64, writeUint64 } from '../format/integer.ts';
import { PAGE_ENTRIES } from '../format/outcome-page.ts';

/** The number of entries in a stretch. A scan of blocks skips outcome pages once per stretch. */
const STRETCH_ENTRIES = 4096;
const STRETCH_PAGES = STRETCH_ENTRIES / PAGE_ENTRIES;

const PREFIX_BYTES = 2;
const DATA = Buffer.from('d/');
const DATA_END = Buffer.from('d0');

/** The interleaved kinds of keys, in their order within a stretch. */
const BLOCK = 0x65;
const PAGE = 0x6f;
export type InterleavedKind = typeof BLOCK | typeof PAGE;

/** Computes the stretch from the first index of a block or from the number of a page. */
const STRETCH_OF: Readonly<Record<InterleavedKind, (number: number) => number>> = {
  [BLOCK]: (first) => Math.floor(Math.max(first - 1, 0) / STRETCH_ENTRIES),
  [PAGE]: (page) => Math.floor(page / STRETCH_PAGES),
};

const STRETCH_BYTES = 8;
const NUMBER_BYTES = 8;
/** Field offsets, counted from the end of a physical key. */
const KIND_FROM_END = 1 + NUMBER_BYTES;
const STRETCH_FROM_END = STRETCH_BYTES + KIND_FROM_END;

/** The first byte of the logical and of the physical key of a link. */
const LINK = 0x62;
const PHYSICAL_LINK = 0x6c;

/** Returns the kind of a logical key or range bound, or undefined if that kind is not interleaved. */
export function kindOf(key: Buffer): InterleavedKind | undefined {
  const [letter] = key;
  return letter === BLOCK || letter === PAGE ? letter : undefined;
}

/** Converts a logical key or range bound to its physical key. */
export function toPhysicalKey(key: Buffer): Buffer {
  const kind = kindOf(key);
  if (kind === undefined) return replacePrefix(key, LINK, PHYSICAL_LINK);
  return key.length === PREFIX_BYTES ? endOfKind(key) : interleaveKey(key, kind);
}

/** Converts the lower or upper bound of a range that covers one kind of key in all groups. */
function endOfKind(bound: Buffer): Buffer {
  return bound[1] === DATA[1] ? DATA : DATA_END;
}

function interleaveKey(key: Buffer, kind: InterleavedKind): Buffer {
  const number = readUint64(key, key.length - NUMBER_BYTES);
  const group = key.subarray(PREFIX_BYTES, key.length - NUMBER_BYTES);
  return buildPhysicalKey(group, STRETCH_OF[kind](number), kind, number);
}

function buildPhysicalKey(
  group: Buffer,
  stretch: number,
  kind: InterleavedKind,
  number: number,
): Buffer {
  const place = Buffer.allocUnsafe(PREFIX_BYTES + group.length + STRETCH_FROM_END);
  place.set(DATA);
  place.set(group, PREFIX_BYTES);
  writeUint64(place, stretch, place.length - STRETCH_FROM_END);
  place[place.length - KIND_FROM_END] = kind;
  writeUint64(place, number, place.length - NUMBER_BYTES);
  return place;
}

/** Converts a physical key to its logical key. */
export function toLogicalKey(place: Buffer): Buffer {
  if (!isData(place)) return replacePrefix(place, PHYSICAL_LINK, LINK);
  const group = groupAt(place);
  const key = Buffer.allocUnsafe(PREFIX_BYTES + group.length + NUMBER_BYTES);
  key[0] = kindAt(place);
  key[1] = DATA[1] as number;
  key.set(group, PREFIX_BYTES);
  place.copy(key, key.length - NUMBER_BYTES, place.length - NUMBER_BYTES);
  return key;
}

/** Returns the kind of an interleaved physical key. */
export function kindAt(place: Buffer): InterleavedKind {
  return place[place.length - KIND_FROM_END] as InterleavedKind;
}

/** Returns the highest physical key with the same group, stretch and kind. */
export function endOfRun(place: Buffer): Buffer {
  return buildPhysicalKey(groupAt(place), stretchAt(place), kindAt(place), Number.MAX_SAFE_INTEGER);
}

/** Returns the lowest physical key at which the next run of `kind` can begin. */
export function nextRunStart(place: Buffer, kind: InterleavedKind): Buffer {
  const stretch = stretchAt(place) + Number(kindAt(place) >= kind);
  return buildPhysicalKey(groupAt(place), stretch, kind, 0);
}

/**
 * Returns the highest physical key at which the previous run of `kind` can end. Before the first stretch, this is the
 * group's prefix, because all lower keys belong to other groups.
 */
export function previousRunEnd(place: Buffer, kind: InterleavedKind): Buffer {
  const stretch = stretchAt(place) - Number(kindAt(place) <= kind);
  if (stretch < 0) return place.subarray(0, place.length - STRETCH_FROM_END);
  return buildPhysicalKey(groupAt(place), stretch, kind, Number.MAX_SAFE_INTEGER);
}

function isData(place: Buffer): boolean {
  return place[0] === DATA[0] && place[1] === DATA[1];
}

function groupAt(place: Buffer): Buffer {
  return place.subarray(PREFIX_BYTES, place.length - STRETCH_FROM_END);
}

/**
 * Returns the stretch number of a physical key.
 * @throws LogError `damaged` if the key is malformed.
 */
function stretchAt(place: Buffer): number {
  const at = place.length - STRETCH_FROM_END;
  const stretch = at < PREFIX_BYTES ? Number.NaN : readUint64(place, at);
  if (Number.isSafeInteger(stretch + 1)) return stretch;
  throw damageError(`the place ${place.toString('hex')} in the store was never written`);
}

function replacePrefix(key: Buffer, from: number, to: number): Buffer {
  if (key[0] !== from || key[1] !== DATA[1]) return key;
  const other = Buffer.from(key);
  other[0] = to;
  return other;
}
