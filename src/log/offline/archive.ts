/**
 * Read access to the log of a stopped node, for audits. `Log` opens only a store that passes recovery, whereas an
 * archive reports every entry and all damage, each with its location. An archive must be opened on a clone
 * (`clone.ts`), because it repairs the files that LevelDB could not read safely.
 */
import { decodeBlock } from '../store/block.ts';
import { type Chain, type ChainBreak, readChain, groupMapKey } from '../recovery/chain-check.ts';
import { wasCleanExit } from '../store/clean-exit.ts';
import { toLogError, LogError } from '../format/log-error.ts';
import { fileSystem } from '../store/files.ts';
import { decodeFloor } from '../store/floor.ts';
import { type GroupId, groupName } from '../format/group.ts';
import { decodeHardState } from '../store/hard-state.ts';
import { type Identity, readIdentity } from '../store/identity.ts';
import { groupKeys, numberedRange, numberOf } from '../store/keys.ts';
import { openStore } from '../leveldb/open-store.ts';
import { type Flaw, repairTables, scanStore } from '../leveldb/scanner.ts';
import { snapshotDirectory, storeDirectory } from '../recovery/open.ts';
import { RecordedOutcomes } from './recorded-outcomes.ts';
import { OutcomePageReader } from '../read/outcome-page-reader.ts';
import { groupsIn, isRemoved } from '../recovery/recovery.ts';
import { inspectBlock } from './inspect-block.ts';
import type { AuditRecord } from '../format/audit-record.ts';
import { SnapshotStore } from '../snapshots/snapshot-file.ts';
import { pairs, type Store } from '../store/store.ts';
import { assertNoLostBatches } from '../store/last-batch-marker.ts';

/** A defect in the store or in the metadata of a group. `where` names a file or a key. */
export interface StoreDefect {
  readonly where: string;
  readonly offset: number;
  readonly reason: string;
}

export interface ArchiveBounds {
  /** The oldest index that was not trimmed. */
  readonly first: number;
  /** The last acknowledged index, according to the batch chain. */
  readonly last: number;
}

export type ArchiveOpenResult =
  | { readonly kind: 'archive'; readonly archive: Archive }
  /** LevelDB cannot open the store. */
  | { readonly kind: 'unreadable'; readonly faults: readonly StoreDefect[] };

export class Archive {
  readonly identity: Identity | undefined;
  /** The defects of the store, excluding damaged entries. */
  readonly faults: readonly StoreDefect[];
  readonly #directory: string;
  readonly #store: Store;
  readonly #groups: ReadonlyMap<string, ArchivedGroup>;

  private constructor(directory: string, store: Store, found: StoreMetadata) {
    this.#directory = directory;
    this.#store = store;
    this.identity = found.identity;
    this.faults = found.faults;
    this.#groups = found.groups;
  }

  /** @throws LogError if the disk fails, or if the store is in use or has a newer format. */
  static async open(directory: string): Promise<ArchiveOpenResult> {
    const scan = await scanStore(storeDirectory(directory));
    await repairTables(storeDirectory(directory), scan);
    const flaws = scan.flaws.map(ofFile);
    const store = await tryOpenStore(directory);
    if (store instanceof LogError)
      return { kind: 'unreadable', faults: [...flaws, ofStore(store.message)] };
    const found = await readMetadata(directory, store, flaws).catch(async (error: unknown) => {
      await store.close();
      throw error;
    });
    return { kind: 'archive', archive: new Archive(directory, store, found) };
  }

  /** Returns all groups that have data in this store. */
  groups(): readonly GroupId[] {
    return [...this.#groups.values()].map(({ group }) => group);
  }

  bounds(id: GroupId): ArchiveBounds {
    return this.#groups.get(groupMapKey(id)) ?? NOTHING;
  }

  /** Yields the audit records of a group from index `from` on, one array per block. */
  async *read(id: GroupId, from: number): AsyncGenerator<readonly AuditRecord[]> {
    const keys = groupKeys(id);
    const pages = new OutcomePageReader(this.#store, keys.page);
    const outcomes = new RecordedOutcomes(pages);
    const holding = await this.#store.last(numberedRange(keys.block, 0, from));
    const start = holding === undefined ? from : numberOf(holding[0]);
    const range = numberedRange(keys.block, start, Number.MAX_SAFE_INTEGER);
    try {
      for await (const [key, value] of pairs(this.#store.scan(range)))
        yield await outcomes.attachOutcomes(
          inspectBlock(key, value).filter(({ index }) => index >= from),
        );
    } finally {
      await pages.close();
    }
  }

  snapshots(id: GroupId): SnapshotStore {
    return new SnapshotStore(snapshotDirectory(this.#directory), id);
  }

  close(): Promise<void> {
    return this.#store.close();
  }
}

interface ArchivedGroup extends ArchiveBounds {
  readonly group: GroupId;
}

/** The store id that is used if the identity is missing. It matches no last-batch marker. */
const NO_STORE_ID = '';
const NOTHING: ArchiveBounds = { first: 1, last: 0 };

interface StoreMetadata {
  readonly identity: Identity | undefined;
  readonly faults: readonly StoreDefect[];
  readonly groups: ReadonlyMap<string, ArchivedGroup>;
}

function ofFile({ file, offset, reason }: Flaw): StoreDefect {
  return { where: file, offset, reason };
}

function ofStore(reason: string): StoreDefect {
  return { where: 'store', offset: 0, reason };
}

/** Opens the store. Returns the error instead of throwing it if the store is damaged. */
async function tryOpenStore(directory: string): Promise<Store | LogError> {
  try {
    return await openStore(storeDirectory(directory));
  } catch (error) {
    const fault = toLogError(error);
    if (fault.code === 'damaged') return fault;
    throw fault;
  }
}

/** Reads and verifies everything except entries and outcomes. */
async function readMetadata(
  directory: string,
  store: Store,
  flaws: readonly StoreDefect[],
): Promise<StoreMetadata> {
  const faults = [...flaws];
  const identity = await identityIn(store, faults);
  const chain = await readChain(store);
  if (chain.broken !== undefined) faults.push(brokenChain(chain.broken));
  faults.push(...(await findLostBatches(store, { directory, identity, batch: chain.end.number })));
  const groups = new Map<string, ArchivedGroup>();
  for (const [name, group] of await listGroups(store, chain)) {
    faults.push(...(await verifyHardState(store, group)));
    const floor = await floorIn(store, group, faults);
    const { last } = chain.lastTouches.get(name) ?? (await newestIn(store, group, floor));
    groups.set(name, { group, first: floor + 1, last });
  }
  return { identity, faults, groups };
}

/**
 * Returns the groups that have keys in the store or appear in the batch chain. Removed groups are excluded, even if a
 * crash left some of their keys.
 */
async function listGroups(store: Store, { lastTouches }: Chain): Promise<Map<string, GroupId>> {
  const named = new Map<string, GroupId>();
  for await (const group of groupsIn(store)) named.set(groupMapKey(group), group);
  for (const [name, standing] of lastTouches) {
    if (isRemoved(standing)) named.delete(name);
    else named.set(name, standing.group);
  }
  return named;
}

interface End {
  readonly directory: string;
  readonly identity: Identity | undefined;
  /** The number of the last batch in the store. */
  readonly batch: number;
}

/** Reports a defect if the clean-exit marker or the last-batch marker names a batch that the store lacks. */
async function findLostBatches(
  store: Store,
  { directory, identity, batch }: End,
): Promise<readonly StoreDefect[]> {
  const storeId = identity?.storeId ?? NO_STORE_ID;
  try {
    await wasCleanExit(store, batch);
    await assertNoLostBatches({ directory, files: fileSystem, storeId }, batch);
    return [];
  } catch (error) {
    return [ofStore(toLogError(error).message)];
  }
}

function brokenChain({ batch, reason }: ChainBreak): StoreDefect {
  return { where: `batch ${batch}`, offset: 0, reason: `the batch chain breaks: ${reason}` };
}

async function identityIn(store: Store, faults: StoreDefect[]): Promise<Identity | undefined> {
  try {
    return await readIdentity(store);
  } catch (error) {
    const fault = toLogError(error);
    if (fault.code === 'newer-format') throw fault;
    faults.push(ofStore(fault.message));
    return undefined;
  }
}

async function verifyHardState(store: Store, group: GroupId): Promise<readonly StoreDefect[]> {
  const { hardState: key } = groupKeys(group);
  const value = await store.get(key);
  if (value === undefined || decodeHardState(key, value) !== undefined) return [];
  return [corruptValue(`hard state of ${groupName(group)}`)];
}

/** Returns the last trimmed index of a group. Adds a defect and returns 0 if the floor is damaged. */
async function floorIn(store: Store, group: GroupId, faults: StoreDefect[]): Promise<number> {
  const { floor: key } = groupKeys(group);
  const value = await store.get(key);
  if (value === undefined) return 0;
  const floor = decodeFloor(key, value);
  if (floor !== undefined) return floor.index;
  faults.push(corruptValue(`floor of ${groupName(group)}`));
  return 0;
}

/**
 * Returns the last stored index of a group. Used if newer batches have overwritten the group's links in the batch
 * chain.
 */
async function newestIn(
  store: Store,
  group: GroupId,
  floor: number,
): Promise<{ readonly last: number }> {
  const { block } = groupKeys(group);
  const pair = await store.last(numberedRange(block, floor + 1, Number.MAX_SAFE_INTEGER));
  if (pair === undefined) return { last: floor };
  // If the block is damaged, `read` reports that later.
  return decodeBlock(...pair) ?? { last: numberOf(pair[0]) };
}

function corruptValue(where: string): StoreDefect {
  return { where, offset: 0, reason: 'it is not what was written' };
}
