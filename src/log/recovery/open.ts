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
import { damageError, LogError } from '../format/log-error.ts';
import type { Files } from '../store/files.ts';
import { GroupLogs } from '../read/group-log.ts';
import {
  assertClaim,
  type IdentityClaim,
  createIdentity,
  type Identity,
  readIdentity,
} from '../store/identity.ts';
import { recoverGroups } from './recovery.ts';
import {
  assertNoFlaws,
  type ScanBounds,
  type StoreScan,
  type TornTail,
} from '../leveldb/scanner.ts';
import { removeUnfinished } from '../snapshots/snapshot-file.ts';
import type { Store, StoreFactory } from '../store/store.ts';
import { assertNoLostBatches } from '../store/last-batch-marker.ts';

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

export interface OpenedLog {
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
export interface OpenLogOptions extends IdentityClaim {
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
export async function openLog(directory: string, opening: OpenLogOptions): Promise<OpenedLog> {
  const bounds = { dataBytesMax: DATA_BYTES_MAX, onLong: opening.onLongScan };
  const scan = await opening.scan(storeDirectory(directory), bounds);
  assertNoFlaws(scan);
  const store = await opening.store(storeDirectory(directory));
  try {
    return await recoverStore({ directory, store, scan, files: opening.files }, opening);
  } catch (error) {
    await store.close();
    throw error;
  }
}

interface ScannedStore {
  readonly directory: string;
  readonly store: Store;
  readonly scan: StoreScan;
  readonly files: Files;
}

async function recoverStore(
  { directory, store, scan, files }: ScannedStore,
  claim: IdentityClaim,
): Promise<OpenedLog> {
  const known = await readIdentity(store);
  if (known !== undefined) assertClaim(known, claim);
  const logs = new GroupLogs();
  const { end: chain } = await recoverGroups(store, logs).catch(rethrowAsDamage);
  if (known !== undefined)
    await assertNoLostBatches({ directory, files, storeId: known.storeId }, chain.number);
  const groups = [...logs.all()].length;
  const uncleanExit = !(await wasCleanExit(store, chain.number));
  const startedEmpty = known === undefined;
  const report = {
    startedEmpty,
    uncleanExit,
    groups,
    batches: chain.number,
    ...summarizeScan(scan),
  };
  const identity = known ?? (await initializeEmptyStore(store, claim, chain.number + groups));
  await removeUnfinished(snapshotDirectory(directory), files);
  return { directory, files, store, identity, logs, chain, report };
}

/**
 * Rethrows a LogError unchanged. Any other error means that a key or value could not be parsed, and is rethrown as
 * damage.
 */
export function rethrowAsDamage(error: unknown): never {
  if (error instanceof LogError) throw error;
  throw damageError(`the store holds invalid data (${String(error)})`, { cause: error });
}

function summarizeScan({
  torn,
  unread: unreadBytes,
}: StoreScan): Pick<RecoveryReport, 'tornTail' | 'droppedBytes' | 'unreadBytes'> {
  const droppedBytes = torn.reduce((sum, { bytes }) => sum + bytes, 0);
  const [tornTail] = torn;
  const sums = { droppedBytes, unreadBytes };
  return tornTail === undefined ? sums : { tornTail, ...sums };
}

/** Creates the identity of an empty store. A store that has batches or groups but no identity is damaged. */
function initializeEmptyStore(
  store: Store,
  claim: IdentityClaim,
  holdings: number,
): Promise<Identity> {
  if (holdings === 0) return createIdentity(store, claim);
  throw damageError('the store has batches but no identity');
}
