/**
 * Edits restructure the log of one group instead of appending to it. Each edit is one atomic write and is ordered with
 * the appends.
 *
 * ```
 *  truncate from 8    [1 … 5][6 … 10][11 …]  →  [1 … 5][6 … 7]      the split block is rewritten
 *  trim up to 8       [1 … 5][6 … 10][11 …]  →  floor 5, [6 … 10][11 …]      whole blocks only
 *  start after 20     [1 … 5][6 … 10]        →  floor 20      a snapshot replaces the entries
 *  prepend 3 … 5       floor 5, [6 … 10]     →  floor 2, [3 … 5][6 … 10]      history from a peer
 *  remove             [1 … 5][6 … 10]        →  nothing, not even a hard state
 * ```
 *
 * Data below the floor is deleted afterwards, concurrently with other writes. A crash may leave some of it, but it is
 * unreachable. Later writes must therefore stay above the floor. The exception is a prepend, which waits for the
 * deletion to finish.
 */
import assert from 'node:assert/strict';
import { stageHardState, Deferred, type Work } from './batch.ts';
import type { EncodedTouch } from '../store/batch-chain.ts';
import { type Chunk, encodeChunk, lastStampOf, slice } from '../store/block.ts';
import { encodeFloor, ORIGIN, type Position } from '../store/floor.ts';
import type { GroupLog } from '../read/group-log.ts';
import type { HardState } from '../store/hard-state.ts';
import { everyNumber, type GroupKeys, keyWithNumber, numberedRange } from '../store/keys.ts';
import { PAGE_ENTRIES } from '../format/outcome-page.ts';
import { keysIn, type Pair, type Range, type Store, type StoreBatch } from '../store/store.ts';
import { blockAt, blockKey, blockKeysFrom } from '../read/stored-blocks.ts';

/** The changes of an edit. They are computed once all earlier work is durable. */
export interface Plan {
  readonly puts: readonly Pair[];
  readonly deletes: readonly Buffer[];
  readonly leftovers: readonly Range[];
  readonly floor: Position;
  readonly last: Position;
  readonly hardState: 'kept' | 'removed';
}

export class Edit implements Work {
  readonly durable = new Deferred();
  readonly entries = 0;
  readonly bytes = 0;
  readonly #log: GroupLog;
  readonly #makePlan: () => Promise<Plan>;
  /**
   * A hard state to save atomically with the edit. A stored configuration must not outlive its entry if the edit
   * removes the entry.
   */
  readonly hardState: HardState | undefined;
  hardStateSum = 0;
  #plan: Plan;

  constructor(log: GroupLog, draw: () => Promise<Plan>, hardState?: HardState) {
    this.#log = log;
    this.#makePlan = draw;
    this.hardState = hardState;
    this.#plan = emptyPlan(log);
  }

  get leftovers(): readonly Range[] {
    return this.#plan.leftovers;
  }

  async stage(writes: StoreBatch): Promise<readonly EncodedTouch[]> {
    this.#plan = await this.#makePlan();
    const { puts, deletes, last, hardState } = this.#plan;
    for (const key of deletes) writes.delete(key);
    for (const [key, value] of puts) writes.put(key, value);
    if (hardState === 'kept') stageHardState(writes, this.#log, this);
    const { group } = this.#log.keys;
    return [{ group, last: last.index, term: last.term, hardState: this.hardStateSum }];
  }

  settle(): void {
    const { floor, last, hardState } = this.#plan;
    this.#log.floor = floor;
    this.#log.durable = last;
    this.#log.recent.clip(floor.index + 1, last.index);
    this.#log.hardStateSum = this.hardStateSum;
    if (hardState === 'removed') this.#log.hardState = undefined;
    else this.#log.hardState = this.hardState ?? this.#log.hardState;
  }
}

function emptyPlan(log: GroupLog): Plan {
  const { floor, durable } = log;
  return { puts: [], deletes: [], leftovers: [], floor, last: durable, hardState: 'kept' };
}

/** Returns the block that contains `index`. Edits are serialized, so the block cannot be removed during an edit. */
async function heldBlock(store: Store, log: GroupLog, index: number): Promise<Chunk> {
  const block = await blockAt(store, log, index);
  assert(block !== undefined, 'an edit looks only at what the log holds');
  return block;
}

/** Plans the removal of the entries from index `from` on. */
export async function planTruncate(store: Store, log: GroupLog, from: number): Promise<Plan> {
  if (from > log.durable.index) return emptyPlan(log);
  const deletes = await blockKeysFrom(store, log, from);
  const whole = { ...emptyPlan(log), deletes };
  if (from === log.floor.index + 1) return { ...whole, last: log.floor };
  const before = await heldBlock(store, log, from - 1);
  const kept = slice(before, before.first, from - 1);
  const last = lastStampOf(kept);
  if (kept === before) return { ...whole, last };
  const key = blockKey(log, kept.first);
  return { ...whole, puts: [[key, encodeChunk(key, kept)]], last };
}

/** Plans the removal of the blocks that end at or below `upTo`, and of their outcome pages. */
export async function planTrim(store: Store, log: GroupLog, upTo: number): Promise<Plan> {
  const index = await lastWholeBlock(store, log, upTo);
  if (index <= log.floor.index) return emptyPlan(log);
  const floor = lastStampOf(await heldBlock(store, log, index));
  const leftovers = [numberedRange(log.keys.block, 0, index), ...wholePages(log, index)];
  const puts: Pair[] = [[log.keys.floor, encodeFloor(log.keys.floor, floor)]];
  return { ...emptyPlan(log), puts, leftovers, floor };
}

/** Returns the key range of the outcome pages that end at or below `index`. */
function wholePages(log: GroupLog, index: number): Range[] {
  const pages = Math.floor(index / PAGE_ENTRIES);
  return pages === 0 ? [] : [numberedRange(log.keys.page, 0, pages - 1)];
}

async function lastWholeBlock(store: Store, log: GroupLog, upTo: number): Promise<number> {
  if (upTo >= log.durable.index) return log.durable.index;
  if (upTo <= log.floor.index) return log.floor.index;
  return (await heldBlock(store, log, upTo + 1)).first - 1;
}

export interface PrependedHistory {
  /** One or more contiguous chunks. The last chunk must end at the current floor. */
  readonly chunks: readonly Chunk[];
  /** The new floor, which is the position just before the first chunk. */
  readonly floor: Position;
  /** The outcome pages that the chunks complete. */
  readonly pages: readonly { readonly page: number; readonly encoded: Buffer }[];
}

/**
 * Plans the insertion of older entries before the log, and lowers the floor. The plan is empty if the entries do not
 * end at the current floor, which happens if the log was replaced or trimmed after they were requested.
 */
export async function planPrepend(
  store: Store,
  log: GroupLog,
  { chunks, floor, pages }: PrependedHistory,
): Promise<Plan> {
  const [oldest] = chunks;
  if (oldest === undefined || !isAtFloor(chunks.at(-1), log.floor)) return emptyPlan(log);
  // Delete any old blocks that a crash left in this range, or they would reappear among the new blocks.
  const below = numberedRange(log.keys.block, oldest.first, log.floor.index);
  const deletes = await keysIn(store, below);
  const puts = chunks.map((chunk): Pair => {
    const key = blockKey(log, chunk.first);
    return [key, encodeChunk(key, chunk)];
  });
  for (const { page, encoded } of pages) puts.push([keyWithNumber(log.keys.page, page), encoded]);
  puts.push([log.keys.floor, encodeFloor(log.keys.floor, floor)]);
  return { ...emptyPlan(log), deletes, puts, floor };
}

function isAtFloor(newest: Chunk | undefined, floor: Position): boolean {
  const last = newest && lastStampOf(newest);
  return last?.index === floor.index && last.term === floor.term;
}

/** Plans emptying the log and continuing after `floor`, because a snapshot replaces the entries. */
export async function planStartAfter(store: Store, log: GroupLog, floor: Position): Promise<Plan> {
  const deletes = await blockKeysAbove(store, log, floor.index);
  deletes.push(...(await pageKeysAbove(store, log, floor.index)));
  const puts: Pair[] = [[log.keys.floor, encodeFloor(log.keys.floor, floor)]];
  const leftovers = [
    numberedRange(log.keys.block, 0, floor.index),
    ...wholePages(log, floor.index),
  ];
  return { ...emptyPlan(log), puts, deletes, leftovers, floor, last: floor };
}

/** Returns the keys of the blocks that contain entries above `index`, including a block that straddles it. */
async function blockKeysAbove(store: Store, log: GroupLog, index: number): Promise<Buffer[]> {
  if (index >= log.durable.index) return [];
  const straddling = await heldBlock(store, log, Math.max(index, log.floor.index) + 1);
  return blockKeysFrom(store, log, straddling.first);
}

/** Returns the keys of the outcome pages that end above `index`. These pages will be rewritten. */
function pageKeysAbove(store: Store, log: GroupLog, index: number): Promise<Buffer[]> {
  const first = Math.floor(index / PAGE_ENTRIES);
  return keysIn(store, numberedRange(log.keys.page, first, Number.MAX_SAFE_INTEGER));
}

/**
 * Plans the removal of a group. The stored floor is raised to the last entry until the blocks are deleted. If the
 * removal has left the batch chain before the deletion completes, recovery then finds an empty log instead of a log
 * with missing blocks.
 */
export function planRemove({ keys, durable }: GroupLog): Plan {
  return {
    puts: [[keys.floor, encodeFloor(keys.floor, durable)]],
    deletes: [keys.hardState],
    leftovers: groupRangesOf(keys),
    floor: ORIGIN,
    last: ORIGIN,
    hardState: 'removed',
  };
}

/** Returns the key ranges to delete for a removed group. The floor comes last. */
export function groupRangesOf({ block, page, floor }: GroupKeys): Range[] {
  return [...[block, page].map(everyNumber), { from: floor, to: floor }];
}
