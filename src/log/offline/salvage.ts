/**
 * Salvages the longest verifiable prefix of one group's log, and reports why the prefix ends. In a damaged block, the
 * intact frames before the damage are kept.
 */
import {
  blockOf,
  type BlockCheck,
  checkBlock,
  type Chunk,
  encodeChunk,
  firstStampOf,
  lastStampOf,
  slice,
} from '../store/block.ts';
import type { LastTouch } from '../recovery/chain-check.ts';
import { findingOf } from '../format/log-error.ts';
import { decodeFloor, encodeFloor, ORIGIN, type Position } from '../store/floor.ts';
import type { GroupLog } from '../read/group-log.ts';
import type { GroupId } from '../format/group.ts';
import { decodeHardState } from '../store/hard-state.ts';
import { numberedRange, numberOf } from '../store/keys.ts';
import { decodeOutcomePage, PAGE_ENTRIES } from '../format/outcome-page.ts';
import { toChunks } from '../read/reader.ts';
import type { Rewriter } from './rewriter.ts';
import { storedChecksumOf } from '../format/checked-value.ts';
import { type Pair, pairs, type Store } from '../store/store.ts';
import { blockKey } from '../read/stored-blocks.ts';
import type { TruncatedBlocks } from './truncated-blocks.ts';

/** The result of salvaging one group. */
export interface Salvage {
  readonly group: GroupId;
  readonly first: number;
  /** The last salvaged index, or `first - 1` if no entry was salvaged. */
  readonly last: number;
  readonly left_out: LeftOut | undefined;
  /**
   * `unproved` means that the hard state is intact but a later one may be lost, so the node must not rely on it to
   * vote.
   */
  readonly hard_state: 'proved' | 'unproved' | 'none';
}

export interface LeftOut {
  /** The first index that is missing from the new store. */
  readonly from: number;
  readonly reason: string;
}

export interface SalvageSource {
  readonly store: Store;
  readonly log: GroupLog;
  /** The group's last state in the verified part of the batch chain, if the chain mentions the group. */
  readonly standing: LastTouch | undefined;
  readonly takenBack: TruncatedBlocks;
  /** True if no written data is known to be missing. */
  readonly complete: boolean;
}

/** The maximum size of a block in the new store, in bytes of frames. */
const BLOCK_BYTES = 1024 * 1024;

/** Copies the verifiable part of a group into a new store. */
export async function salvage(source: SalvageSource, target: Rewriter): Promise<Salvage> {
  const { log, store } = source;
  const floor = await readFloor(source);
  const proved = new VerifiedPrefix(source, floor);
  const span = { from: floor.index + 1, to: Number.MAX_SAFE_INTEGER, bytes: BLOCK_BYTES };
  for await (const chunk of toChunks(proved.blocks(), span)) {
    const key = blockKey(log, chunk.first);
    await target.write([[key, encodeChunk(key, chunk)]], []);
  }
  const { index: last, term } = proved.end;
  for await (const page of intactPages(store, log, last)) await target.write([page], []);
  const { kind, sum, puts } = await hardStateOf(source);
  const group = log.keys.group;
  await target.write([...floorPut(log, floor), ...puts], [{ group, last, term, hardState: sum }]);
  return { group: log.id, first: span.from, last, left_out: proved.leftOut, hard_state: kind };
}

/**
 * Returns the newest value of a key, using a scan. After LevelDB rebuilds a manifest, its own `Get` prefers the newest
 * file, which may be a compacted table with older values. Only a scan orders the versions by sequence number.
 */
async function newestOf(store: Store, key: Buffer): Promise<Buffer | undefined> {
  return (await store.first({ from: key, to: key }))?.[1];
}

/** Reads the floor. A damaged floor is treated as absent, so the log is salvaged only if it begins at index 1. */
async function readFloor({ store, log }: SalvageSource): Promise<Position> {
  const value = await newestOf(store, log.keys.floor);
  if (value === undefined) return ORIGIN;
  return decodeFloor(log.keys.floor, value) ?? ORIGIN;
}

function floorPut(log: GroupLog, floor: Position): Pair[] {
  return floor.index === 0 ? [] : [[log.keys.floor, encodeFloor(log.keys.floor, floor)]];
}

/** Iterates over the blocks of a group until one fails verification. */
class VerifiedPrefix {
  readonly #source: SalvageSource;
  readonly #limit: number;
  #end: Position;
  #leftOut: LeftOut | undefined;

  constructor(source: SalvageSource, floor: Position) {
    this.#source = source;
    this.#limit = source.standing?.last ?? Number.MAX_SAFE_INTEGER;
    this.#end = floor;
  }

  /** The position of the last entry verified so far. */
  get end(): Position {
    return this.#end;
  }

  get leftOut(): LeftOut | undefined {
    return this.#leftOut;
  }

  async *blocks(): AsyncGenerator<Chunk> {
    try {
      yield* this.#intact();
    } catch (error) {
      this.#stop(findingOf(error));
    }
    if (this.#end.index < this.#expectedEnd) this.#stop(`entries up to ${this.#limit} are missing`);
  }

  async *#intact(): AsyncGenerator<Chunk> {
    const { store, log } = this.#source;
    const range = numberedRange(log.keys.block, this.#next, Number.MAX_SAFE_INTEGER);
    for await (const pair of pairs(store.scan(range))) {
      yield* this.#provedPart(pair);
      if (this.#leftOut !== undefined) return;
    }
  }

  get #next(): number {
    return this.#end.index + 1;
  }

  /** The last index according to the batch chain, or 0 if the chain does not mention the group. */
  get #expectedEnd(): number {
    return this.#source.standing?.last ?? 0;
  }

  /** Yields the verified prefix of a block, which may be the whole block or nothing. */
  *#provedPart([key, value]: Pair): Generator<Chunk> {
    const first = numberOf(key);
    if (first !== this.#next) return this.#stop(`the next block starts at ${first}`);
    const block = blockOf(key, value);
    const check = checkBlock(block);
    const last = Math.min(this.#limit, lastIntact(check));
    if (last >= first) yield* this.#followed(slice(block, first, last));
    if (last < block.last) this.#stop(reasonAgainst(check));
  }

  *#followed(block: Chunk): Generator<Chunk> {
    const { term } = firstStampOf(block);
    if (term < this.#end.term) return this.#stop('the term falls');
    const { takenBack, log } = this.#source;
    if (takenBack.has(log.id, lastStampOf(block)))
      return this.#stop('a later leader replaced it, and the replacement is lost');
    this.#end = lastStampOf(block);
    yield block;
  }

  /** Records why the prefix ends. Only the first reason is kept. */
  #stop(reason: string): void {
    this.#leftOut ??= { from: this.#next, reason };
  }
}

function reasonAgainst(check: BlockCheck): string {
  if (check.kind === 'whole') return 'no verified batch wrote it';
  return `${check.reason} at byte ${check.offset} of its block`;
}

function lastIntact(check: BlockCheck): number {
  return check.kind === 'whole' ? check.last.index : check.index - 1;
}

/** Yields the outcome pages that are intact and cover only salvaged entries. */
async function* intactPages(store: Store, log: GroupLog, last: number): AsyncGenerator<Pair> {
  const pages = Math.floor(last / PAGE_ENTRIES);
  if (pages === 0) return;
  for await (const pair of pairs(store.scan(numberedRange(log.keys.page, 0, pages - 1))))
    if (decodeOutcomePage(pair[1]).kind === 'page') yield pair;
}

interface SalvagedState {
  readonly kind: Salvage['hard_state'];
  readonly sum: number;
  readonly puts: readonly Pair[];
}

async function hardStateOf(source: SalvageSource): Promise<SalvagedState> {
  const key = source.log.keys.hardState;
  const value = await newestOf(source.store, key);
  if (value === undefined || decodeHardState(key, value) === undefined)
    return { kind: 'none', sum: 0, puts: [] };
  const sum = storedChecksumOf(value);
  return { kind: isProved(source, sum) ? 'proved' : 'unproved', sum, puts: [[key, value]] };
}

function isProved({ standing, complete }: SalvageSource, sum: number): boolean {
  return complete && (standing === undefined || standing.hardState === sum);
}
