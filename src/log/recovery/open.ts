/**
 * Opens and verifies the store in a data directory. The steps are ordered so that no evidence of damage is destroyed.
 *
 * ```
 *   scan LevelDB's files ─▶ open the store ─▶ check identity ─▶ verify the chain ─▶ remove partial snapshots
 *   (damaged; no file       (in use,          (foreign,         (damaged)
 *    has been modified)      read-only, full)  newer format)
 * ```
 */
import { join } from 'node:path';
import type { ChainEnd } from '../store/batch-chain.ts';
import { wasCleanExit } from '../store/clean-exit.ts';
import { damaged, LogFault } from '../format/fault.ts';
import type { Files } from '../store/files.ts';
import { GroupLogs } from '../read/group-log.ts';
import {
  assertClaim,
  type Claim,
  foundIdentity,
  type Identity,
  readIdentity,
} from '../store/identity.ts';
import { recoverGroups } from './recovery.ts';
import {
  assertUnflawed,
  type ScanBounds,
  type StoreScan,
  type TornTail,
} from '../leveldb/scanner.ts';
import { removeUnfinished } from '../snapshots/snapshot-file.ts';
import type { Store, StoreFactory } from '../store/store.ts';
import { assertNothingGone } from '../store/last-batch-marker.ts';

/** The findings of recovery, for the startup log message, `/status` and the audit. */
export interface RecoveryReport {
  /** True if there was no store. The node then has no history and must not vote as if it had. */
  readonly startedEmpty: boolean;
  /** True if the log was not closed cleanly, for example after a crash, a kill or a power cut. */
  readonly uncleanExit: boolean;
  readonly groups: number;
  /** The number of the last batch. */
  readonly batches: number;
  /** The incomplete record that was dropped from the end of LevelDB's own log, if any. */
  readonly tornTail?: TornTail;
  /** The total size of all torn tails, in bytes. */
  readonly droppedBytes: number;
  /** The total size in bytes of the old tables whose data blocks were not verified because the last exit was clean. */
  readonly unreadBytes: number;
}

export interface Opened {
  readonly directory: string;
  readonly files: Files;
  readonly store: Store;
  readonly identity: Identity;
  readonly logs: GroupLogs;
  readonly chain: ChainEnd;
  readonly report: RecoveryReport;
}

export function storeDirectory(directory: string): string {
  return join(directory, 'log');
}

export function snapshotDirectory(directory: string): string {
  return join(directory, 'snapshots');
}

/** Verifies the files of a store before it is opened. */
export type Scan = (directory: string, bounds: ScanBounds) => Promise<StoreScan>;

/** The expected identity, the storage implementations and the progress callback for opening a log. */
export interface Opening extends Claim {
  readonly store: StoreFactory;
  readonly scan: Scan;
  readonly files: Files;
  /** Called with the total size of the table files in bytes before a scan that may take seconds. */
  readonly onLongScan: (bytes: number) => void;
}

/**
 * The number of bytes of table data that is verified at startup after a clean exit, which takes less than half a
 * second. For older tables, only the metadata is verified. `quorate log verify` verifies everything.
 */
const DATA_BYTES_MAX = 256 * 1024 ** 2;

/**
 * Scans, opens and recovers the store in `directory`.
 * @throws LogError on failure, after closing the store.
 */
export async function openLog(directory: string, opening: Opening): Promise<Opened> {
  const bounds = { dataBytesMax: DATA_BYTES_MAX, onLong: opening.onLongScan };
  const scan = await opening.scan(storeDirectory(directory), bounds);
  assertUnflawed(scan);
  const store = await opening.store(storeDirectory(directory));
  try {
    return await believed({ directory, store, scan, files: opening.files }, opening);
  } catch (error) {
    await store.close();
    throw error;
  }
}

interface Found {
  readonly directory: string;
  readonly store: Store;
  readonly scan: StoreScan;
  readonly files: Files;
}

async function believed({ directory, store, scan, files }: Found, claim: Claim): Promise<Opened> {
  const known = await readIdentity(store);
  if (known !== undefined) assertClaim(known, claim);
  const logs = new GroupLogs();
  const { end: chain } = await recoverGroups(store, logs).catch(asDamage);
  if (known !== undefined)
    await assertNothingGone({ directory, files, storeId: known.storeId }, chain.number);
  const groups = [...logs.all()].length;
  const uncleanExit = !(await wasCleanExit(store, chain.number));
  const startedEmpty = known === undefined;
  const report = { startedEmpty, uncleanExit, groups, batches: chain.number, ...seen(scan) };
  const identity = known ?? (await founded(store, claim, chain.number + groups));
  await removeUnfinished(snapshotDirectory(directory), files);
  return { directory, files, store, identity, logs, chain, report };
}

/**
 * Rethrows a LogError unchanged. Any other error means that a key or value could not be parsed, and is rethrown as
 * damage.
 */
export function asDamage(error: unknown): never {
  if (error instanceof LogFault) throw error;
  throw damaged(`the store holds invalid data (${String(error)})`, { cause: error });
}

function seen({
  torn,
  unread: unreadBytes,
}: StoreScan): Pick<RecoveryReport, 'tornTail' | 'droppedBytes' | 'unreadBytes'> {
  const droppedBytes = torn.reduce((sum, { bytes }) => sum + bytes, 0);
  const [tornTail] = torn;
  const sums = { droppedBytes, unreadBytes };
  return tornTail === undefined ? sums : { tornTail, ...sums };
}

/** Creates the identity of an empty store. A store that has batches or groups but no identity is damaged. */
function founded(store: Store, claim: Claim, holdings: number): Promise<Identity> {
  if (holdings === 0) return foundIdentity(store, claim);
  throw damaged('the store has batches but no identity');
}
