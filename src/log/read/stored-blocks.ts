/**
 * Reads the blocks of one group from the block cache, or from the disk on a miss. Blocks from the disk are checked
 * against their key and their neighbours. A gap is reported as damage and never shortens the result silently.
 */
import { type Chunk, decodeBlock } from '../store/block.ts';
import { Compacted, damageError, type LogError } from '../format/log-error.ts';
import { groupName } from '../format/group.ts';
import type { GroupLog } from './group-log.ts';
import { keyWithNumber, numberedRange, numberOf } from '../store/keys.ts';
import { keysIn, type Pair, pairs, type Store } from '../store/store.ts';

export function entryDamageError(log: GroupLog, index: number, reason: string): LogError {
  return damageError(`group ${groupName(log.id)}, entry ${index}: ${reason}`);
}

/**
 * Returns the block that contains `index`. Returns undefined if a trim or truncation removed the entry, which can
 * happen during the disk read.
 */
export async function blockAt(
  store: Store,
  log: GroupLog,
  index: number,
): Promise<Chunk | undefined> {
  const recent = log.recent.find(index);
  if (recent !== undefined) return recent;
  const pair = await store.last(numberedRange(log.keys.block, 0, index));
  return log.holds(index) ? requireBlock(log, index, pair) : undefined;
}

function requireBlock(log: GroupLog, index: number, pair: Pair | undefined): Chunk {
  if (pair === undefined) throw entryDamageError(log, index, 'its block is missing');
  const block = verifyBlock(log, pair);
  if (block.last < index) throw entryDamageError(log, index, 'its block is missing');
  return block;
}

/**
 * Yields the blocks that contain the entries `from` to `to`. Ends early if the log is truncated concurrently.
 * @throws Compacted if the next entry was trimmed.
 */
export async function* blocksBetween(
  store: Store,
  log: GroupLog,
  from: number,
  to: number,
): AsyncGenerator<Chunk> {
  let next = from;
  assertReachable(log, next);
  while (next <= Math.min(to, log.durable.index)) {
    assertReachable(log, next);
    for await (const block of readRun(store, log, next, to)) {
      yield block;
      next = block.last + 1;
    }
  }
}

function assertReachable(log: GroupLog, index: number): void {
  if (index <= log.floor.index) throw new Compacted(log.floor.index + 1, undefined);
}

/**
 * Yields one block from the cache, or consecutive blocks from a disk scan. Yields nothing if the entry `from` was
 * removed.
 */
async function* readRun(
  store: Store,
  log: GroupLog,
  from: number,
  to: number,
): AsyncGenerator<Chunk> {
  let block = await blockAt(store, log, from);
  if (block === undefined) return;
  yield block;
  if (log.recent.find(from) !== undefined) return;
  for await (const pair of pairs(store.scan(numberedRange(log.keys.block, block.last + 1, to)))) {
    block = verifyNextBlock(log, block.last + 1, pair);
    yield block;
  }
}

function verifyNextBlock(log: GroupLog, expected: number, pair: Pair): Chunk {
  const first = numberOf(pair[0]);
  if (first === expected) return verifyBlock(log, pair);
  // The expected block may have been trimmed since the previous block was read.
  assertReachable(log, expected);
  throw entryDamageError(log, expected, `the next block starts at ${first}`);
}

function verifyBlock(log: GroupLog, [key, value]: Pair): Chunk {
  const block = decodeBlock(key, value);
  if (block === undefined)
    throw entryDamageError(log, numberOf(key), 'the block is not what was written');
  return block;
}

/** Returns the keys of all blocks that start at or after `from`. */
export async function blockKeysFrom(store: Store, log: GroupLog, from: number): Promise<Buffer[]> {
  return keysIn(store, numberedRange(log.keys.block, from, Number.MAX_SAFE_INTEGER));
}

/** Returns the key of the block that starts at `first`. */
export function blockKey(log: GroupLog, first: number): Buffer {
  return keyWithNumber(log.keys.block, first);
}
