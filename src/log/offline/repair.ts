/**
 * Repairs a store by writing the longest verifiable prefix of each group's log to a new directory, along with a record
 * of what was left out and why. The old directory is not modified, because the repair works on a clone.
 *
 * A prefix is verifiable if its blocks match their keys and checksums, its frames are intact, its indices are
 * contiguous and its terms never decrease. If the batch chain is broken, the prefix also ends at the last index that
 * the intact part of the chain records for the group. Entries after the break may look valid even though a lost batch
 * replaced them.
 *
 * The new store has a new id, because the last votes of the old store may be lost. In a cluster it therefore does not
 * count as the old voter, and must catch up as a learner before it votes.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type Chain, readChain, groupMapKey } from '../recovery/chain-check.ts';
import { cloneStopped, type IsRunning, type TempDirectoryFactory } from './clone.ts';
import { contentsOf, syncDirectory, syncFiles } from '../store/directory.ts';
import { findingOf, LogError } from '../format/log-error.ts';
import { fileSystem } from '../store/files.ts';
import { type GroupLog, GroupLogs } from '../read/group-log.ts';
import { createIdentity, type Identity, readIdentity } from '../store/identity.ts';
import type { Kind } from '../store/keys.ts';
import { LevelStore } from '../leveldb/level-store.ts';
import { openStore } from '../leveldb/open-store.ts';
import { repairLogFiles, repairTables, scanStore, type StoreScan } from '../leveldb/scanner.ts';
import { snapshotDirectory, storeDirectory } from '../recovery/open.ts';
import { groupsWith, isRemoved, GROUP_KEY_KINDS } from '../recovery/recovery.ts';
import { Rewriter } from './rewriter.ts';
import { type Salvage, salvage } from './salvage.ts';
import { copySnapshots, type SkippedSnapshot } from './salvage-snapshots.ts';
import type { Store } from '../store/store.ts';
import { TruncatedBlocks } from './truncated-blocks.ts';
import type { Milliseconds } from '../../base/time.ts';
import { assertNoLostBatches } from '../store/last-batch-marker.ts';

/** The contents of `repair.json` in the new directory. */
export interface RepairRecord {
  readonly source: string;
  readonly repaired_at: Milliseconds;
  readonly identity: Identity;
  /** The result of scanning LevelDB's files. */
  readonly files: StoreScan;
  /** The break in the batch chain, if there is one. */
  readonly chain: Chain['broken'];
  /** A description of the newest batches that were durable but are missing, or null if none are missing. */
  readonly newest_left_out: string | null;
  readonly groups: readonly Salvage[];
  /**
   * Descriptions of the invalid keys that were found. The scan of each kind of key stops at the first invalid key, so a
   * group that appears only in later keys of that kind is not found.
   */
  readonly keys_left_out: readonly string[];
  readonly snapshots_left_out: readonly SkippedSnapshot[];
}

export interface RepairOptions {
  readonly directory: string;
  /** The output directory. It must be empty or not exist. */
  readonly target: string;
  readonly drawId: () => string;
  readonly now: Milliseconds;
  readonly isRunning: IsRunning;
  readonly leaving?: TempDirectoryFactory;
}

/** Matches the files that LevelDB needs to identify the live files of the store. */
const MANIFEST_FILES = /^(CURRENT|MANIFEST-)/;

export const REPAIR_FILE = 'repair.json';

/**
 * Writes the verifiable contents of `directory` to `target`.
 * @throws LogError `in-use` if the node is running or the target is not empty.
 * @throws LogError `damaged` if the identity of the store cannot be read.
 */
export async function repairLog(options: RepairOptions): Promise<RepairRecord> {
  const { directory, target } = options;
  await assertEmpty(target);
  const clone = await cloneStopped(directory, options.isRunning, options.leaving);
  try {
    const files = await scanStore(storeDirectory(directory));
    const source = await openDamaged(storeDirectory(clone.directory), files);
    return await runAndClose(source, () => rebuildStore(source, files, clone.directory, options));
  } finally {
    await clone.dispose();
  }
}

async function assertEmpty(target: string): Promise<void> {
  if ((await contentsOf(target)).length === 0) return;
  throw new LogError('in-use', `${target} is not empty; name a directory that does not exist`);
}

/**
 * Opens a damaged clone. Corrupt tables and log records are repaired first, because LevelDB must never read them. If
 * CURRENT or the manifest is damaged, the store is also rebuilt, or LevelDB would create a new store and delete the old
 * tables.
 */
async function openDamaged(directory: string, files: StoreScan): Promise<Store> {
  await repairTables(directory, files);
  await repairLogFiles(directory);
  const blind = files.flaws.some(({ file }) => MANIFEST_FILES.test(file));
  if (blind) await LevelStore.rebuild(directory);
  return openStore(directory).catch(async () => {
    await LevelStore.rebuild(directory);
    return openStore(directory);
  });
}

async function runAndClose<Value>(store: Store, work: () => Promise<Value>): Promise<Value> {
  try {
    return await work();
  } finally {
    await store.close();
  }
}

async function rebuildStore(
  source: Store,
  files: StoreScan,
  clone: string,
  { directory, target, drawId, now }: RepairOptions,
): Promise<RepairRecord> {
  const old = await knownIdentity(source);
  const store = await openStore(storeDirectory(target));
  const found = await runAndClose(store, async () => {
    const { batches, ...salvaged } = await salvageGroups(source, store, files);
    const { groups } = salvaged;
    const marked = { directory: clone, files: fileSystem, storeId: old.storeId };
    const gone = await assertNoLostBatches(marked, batches).then(() => null, findingOf);
    const left = await copySnapshots(snapshotDirectory(clone), snapshotDirectory(target), groups);
    // The cluster does not know the new store id, so the node must join again. The identity is written last, so that an
    // interrupted repair leaves a store with entries but no identity, which a node refuses to open.
    const claim = { ...old, isNewCluster: false, drawId, now };
    const identity = await createIdentity(store, { ...claim, engine: old.engine });
    return { identity, files, newest_left_out: gone, ...salvaged, snapshots_left_out: left };
  });
  // LevelDB does not finish the table that it is writing when it closes, and the source of that table may not be
  // synced.
  await syncFiles(storeDirectory(target));
  const record: RepairRecord = { source: directory, repaired_at: now, ...found };
  const text = `${JSON.stringify(record, null, 2)}\n`;
  await writeFile(join(target, REPAIR_FILE), text, { flush: true });
  await syncDirectory(target);
  return record;
}

async function knownIdentity(source: Store): Promise<Identity> {
  const identity = await readIdentity(source);
  if (identity !== undefined) return identity;
  throw new LogError(
    'damaged',
    'the store has no identity left, so its node and cluster are unknown',
  );
}

type Salvaged = Pick<RepairRecord, 'chain' | 'groups' | 'keys_left_out'> & {
  readonly batches: number;
};

async function salvageGroups(source: Store, store: Store, files: StoreScan): Promise<Salvaged> {
  const chain = await readChain(source);
  const takenBack = await TruncatedBlocks.read(source, chain);
  const rewriter = new Rewriter(store);
  const complete = chain.broken === undefined && files.flaws.length === 0;
  const groups: Salvage[] = [];
  const { logs, unread } = await groupsLeft(source, chain);
  for (const log of logs) {
    const standing = chain.lastTouches.get(groupMapKey(log.id));
    groups.push(await salvage({ store: source, log, standing, takenBack, complete }, rewriter));
  }
  await rewriter.finish();
  return { chain: chain.broken, batches: chain.end.number, groups, keys_left_out: unread };
}

interface GroupsLeft {
  readonly logs: readonly GroupLog[];
  readonly unread: readonly string[];
}

/** Returns the groups that have keys in the store or appear in the batch chain, excluding removed groups. */
async function groupsLeft(source: Store, { lastTouches }: Chain): Promise<GroupsLeft> {
  const logs = new GroupLogs();
  const unread: string[] = [];
  for (const kind of GROUP_KEY_KINDS)
    await findGroups(source, kind, logs).catch((error: unknown) => unread.push(findingOf(error)));
  for (const standing of lastTouches.values()) {
    if (isRemoved(standing)) logs.remove(standing.group);
    else logs.of(standing.group);
  }
  return { logs: [...logs.all()], unread };
}

async function findGroups(source: Store, kind: Kind, logs: GroupLogs): Promise<void> {
  for await (const id of groupsWith(source, kind)) logs.of(id);
}
