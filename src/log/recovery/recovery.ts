/**
 * Loads and verifies the groups of a store that was just opened.
 *
 * The batch chain is verified first. Then each group's last entry and hard state must match the chain, and its floor
 * and every frame of its newest block must be intact. Any mismatch is reported as damage, with the group and the index.
 * The log is then not opened, and nothing is truncated.
 */
import { type BlockCheck, checkBlock, type Chunk, decodeBlock } from '../store/block.ts';
import { type Chain, readChain, type LastTouch, groupMapKey } from './chain-check.ts';
import { groupRangesOf } from '../write/edit.ts';
import { damageError } from '../format/log-error.ts';
import { decodeFloor, type Position } from '../store/floor.ts';
import { GroupLog, type GroupLogs } from '../read/group-log.ts';
import type { GroupId } from '../format/group.ts';
import { decodeHardState } from '../store/hard-state.ts';
import {
  everyGroup,
  everyNumber,
  groupOfKey,
  KIND,
  type Kind,
  invalidKeyError,
  numberedRange,
} from '../store/keys.ts';
import { storedChecksumOf } from '../format/checked-value.ts';
import { type Pair, pairs, type Store } from '../store/store.ts';
import { blockKey, entryDamageError } from '../read/stored-blocks.ts';

/**
 * Loads all groups into `logs` and returns the batch chain.
 * @throws LogError `damaged` if verification fails.
 */
export async function recoverGroups(store: Store, logs: GroupLogs): Promise<Chain> {
  const chain = await readChain(store);
  assertIntact(chain);
  for await (const id of groupsIn(store)) logs.of(id);
  for (const { group } of chain.lastTouches.values()) logs.of(group);
  for (const log of logs.all()) await recoverGroup(store, logs, log, chain);
  return chain;
}

function assertIntact({ broken }: Chain): void {
  if (broken === undefined) return;
  throw damageError(
    `the batch chain breaks at batch ${broken.batch}: ${broken.reason}; acknowledged data is missing`,
  );
}

/** The kinds of keys that are scanned to discover groups. */
export const GROUP_KEY_KINDS: readonly Kind[] = [KIND.hardState, KIND.floor, KIND.block];

/** Yields every group that has a hard state, a floor or a block. A group may be yielded more than once. */
export async function* groupsIn(store: Store): AsyncGenerator<GroupId> {
  for (const kind of GROUP_KEY_KINDS) yield* groupsWith(store, kind);
}

/**
 * Yields the groups that have keys of this kind.
 * @throws LogError `damaged` if a key is invalid.
 */
export async function* groupsWith(store: Store, kind: Kind): AsyncGenerator<GroupId> {
  if (kind === KIND.block) return yield* groupsWithBlocks(store, kind);
  for await (const [key] of pairs(store.scan(everyGroup(kind)))) yield groupOfKey(key).group;
}

/** Yields the groups that have blocks. Seeks from group to group instead of scanning every block. */
async function* groupsWithBlocks(store: Store, kind: Kind): AsyncGenerator<GroupId> {
  const { from, to } = everyGroup(kind);
  let pair = await store.first({ from, to });
  while (pair !== undefined) {
    const [key] = pair;
    const { group } = groupOfKey(key);
    yield group;
    pair = await store.first({ from: everyNumber(new GroupLog(group).keys.block).to, to });
    assertProgress(key, pair?.[0]);
  }
}

/**
 * Throws unless the seek made progress. A key with an invalid number or stretch would otherwise cause an endless loop.
 */
function assertProgress(before: Buffer, key: Buffer | undefined): void {
  if (key === undefined || before.compare(key) < 0) return;
  throw invalidKeyError(key);
}

async function recoverGroup(
  store: Store,
  logs: GroupLogs,
  log: GroupLog,
  chain: Chain,
): Promise<void> {
  const standing = chain.lastTouches.get(groupMapKey(log.id));
  if (standing !== undefined && isRemoved(standing)) {
    logs.remove(log.id);
    await clearLeftovers(store, log);
    return;
  }
  await loadGroup(store, log);
  if (standing !== undefined) assertLastTouch(log, standing);
}

/** Reports whether the last batch that touched the group removed it. A crash may have left some of the group's keys. */
export function isRemoved({ last, hardState }: LastTouch): boolean {
  return last === 0 && hardState === 0;
}

async function clearLeftovers(store: Store, { keys }: GroupLog): Promise<void> {
  for (const range of groupRangesOf(keys)) await store.clear(range);
}

async function loadGroup(store: Store, log: GroupLog): Promise<void> {
  const [floor, hardState] = await store.getMany([log.keys.floor, log.keys.hardState]);
  if (floor !== undefined) log.floor = floorIn(log, floor);
  if (hardState !== undefined) loadHardState(log, hardState);
  log.durable = await newestEntry(store, log);
  log.tail = log.durable;
}

function floorIn(log: GroupLog, value: Buffer): Position {
  const floor = decodeFloor(log.keys.floor, value);
  if (floor === undefined) throw entryDamageError(log, 0, 'its floor is damaged');
  return floor;
}

function loadHardState(log: GroupLog, value: Buffer): void {
  const state = decodeHardState(log.keys.hardState, value);
  if (state === undefined) throw entryDamageError(log, 0, 'its hard state is damaged');
  log.hardState = state;
  log.hardStateSum = storedChecksumOf(value);
  log.committed = state.commit;
}

/**
 * Verifies every frame of the newest block and returns the position of the last entry. Blocks below the floor are
 * ignored.
 */
async function newestEntry(store: Store, log: GroupLog): Promise<Position> {
  const oldest = log.floor.index + 1;
  const pair = await store.last(numberedRange(log.keys.block, oldest, Number.MAX_SAFE_INTEGER));
  if (pair === undefined) return log.floor;
  if ((await store.get(blockKey(log, oldest))) === undefined)
    throw entryDamageError(log, oldest, 'the oldest block is missing');
  return requireIntactBlock(log, checkBlock(newestBlock(log, pair)));
}

function newestBlock(log: GroupLog, [key, value]: Pair): Chunk {
  const block = decodeBlock(key, value);
  if (block === undefined)
    throw entryDamageError(log, log.floor.index, 'its newest block is not what was written');
  return block;
}

function requireIntactBlock(log: GroupLog, check: BlockCheck): Position {
  if (check.kind === 'whole') return { index: check.last.index, term: check.last.term };
  throw entryDamageError(log, check.index, `${check.reason}, at byte ${check.offset} of its block`);
}

function assertLastTouch(log: GroupLog, standing: LastTouch): void {
  const { index, term } = log.durable;
  if (index !== standing.last || term !== standing.term)
    throw entryDamageError(
      log,
      standing.last,
      `batch ${standing.batch} wrote it, but the log ends at ${index}`,
    );
  if (log.hardStateSum === standing.hardState) return;
  throw entryDamageError(log, index, `its hard state is not the one batch ${standing.batch} wrote`);
}
