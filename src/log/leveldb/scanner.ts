/**
 * Verifies LevelDB's files before LevelDB opens them. Opening rewrites the files and silently ignores corruption. One
 * flipped byte can shorten the log, restore an older vote, change the values in a table, or abort the process with an
 * assertion. The scan detects corruption while the files are still unmodified, and the log is then not opened.
 *
 * LevelDB cannot run these checks itself, because `level` does not expose the options `paranoid_checks` and
 * `verify_checksums`. Without them, most bit flips in a compressed block produce wrong values, which a compaction then
 * rewrites with a valid checksum.
 */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { namesIn } from '../store/directory.ts';
import { damageError } from '../format/log-error.ts';
import { CLEAN_EXIT_KEY } from '../store/keys.ts';
import { parseManifest, oldestLogFileOf } from './manifest.ts';
import { eraseDamage, payloadsIn, type RecordScan, scanRecords } from './records.ts';
import { allTables, verifyTable, repairTable, type TableFile, liveTableFiles } from './tables.ts';
import { onUnreadableDirectory, describeReadError } from './unreadable.ts';
import { firstKeyPut } from './write-batch.ts';

/** An incomplete record at the end of a file that was being written when the process or the machine stopped. */
export interface TornTail {
  readonly file: string;
  /** The offset at which the incomplete record begins. */
  readonly offset: number;
  /** The number of bytes from `offset` to the end of the file. */
  readonly bytes: number;
}

export interface Flaw {
  readonly file: string;
  readonly offset: number;
  readonly reason: string;
}

export interface StoreScan {
  readonly torn: readonly TornTail[];
  readonly flaws: readonly Flaw[];
  /** The total size in bytes of the tables whose metadata was verified but whose data blocks were not. */
  readonly unread: number;
}

const CURRENT = /^(MANIFEST-\d+)\n$/;

export interface ScanBounds {
  /**
   * The maximum total size in bytes of the tables whose data blocks are verified, newest first. For older tables, only
   * the metadata is verified. The limit applies only after a clean exit, because a crash may have been caused by a
   * corrupt table.
   */
  readonly dataBytesMax: number;
  /** Called before the scan reads more than `dataBytesMax` bytes of data. */
  readonly onLong: (bytes: number) => void;
}

const EVERYTHING: ScanBounds = { dataBytesMax: Infinity, onLong: () => undefined };

/**
 * Scans the files of a store and returns the torn tails and flaws. Both are empty if the directory contains no store.
 */
export async function scanStore(directory: string, bounds = EVERYTHING): Promise<StoreScan> {
  const names = await namesIn(directory).catch(onUnreadableDirectory(directory));
  const current = await currentManifest(directory, names);
  const manifest = await readRecords(directory, current.manifest);
  const logs = await readRecords(directory, liveLogFiles(names, intactManifestOf(manifest)));
  const files = [...manifest, ...logs];
  const flaws = [...current.flaws, ...files.flatMap(recordFlaws), ...missingLogs(manifest, names)];
  const tables = await tablesIn({ directory, names, manifest: intactManifestOf(manifest) });
  const bound = logs.slice(-1).some(endsWithCleanExit) ? bounds.dataBytesMax : Infinity;
  announce(tables, bound, bounds);
  const seen = await scanTables(directory, tables, bound);
  return { torn: files.flatMap(tornTailOf), flaws: [...flaws, ...seen.flaws], unread: seen.unread };
}

/** Rebuilds the tables in which the scan found flaws, dropping their corrupt blocks. Use this only on a clone. */
export async function repairTables(directory: string, { flaws }: StoreScan): Promise<void> {
  const names = await namesIn(directory);
  const { manifest } = await currentManifest(directory, names);
  const read = intactManifestOf(await readRecords(directory, manifest));
  const rotten = new Set(flaws.map(({ file }) => file));
  for (const table of await tablesIn({ directory, names, manifest: read }))
    if (rotten.has(table.file)) await repairTable(directory, table);
}

/**
 * Erases the damaged records of all log files, because LevelDB's `repair` ignores their checksums. Use this only on a
 * clone.
 */
export async function repairLogFiles(directory: string): Promise<void> {
  for (const name of liveLogFiles(await namesIn(directory), undefined)) {
    const bytes = await readFile(join(directory, name));
    eraseDamage(bytes);
    // Remove the file first, because the copy of a read-only file is also read-only.
    await rm(join(directory, name));
    await writeFile(join(directory, name), bytes);
  }
}

/** @throws LogError `damaged` with the file and offset of the first flaw, if the scan found any. */
export function assertNoFlaws({ flaws }: StoreScan): void {
  const [first] = flaws;
  if (first === undefined) return;
  throw damageError(`${first.file}, byte ${first.offset}: ${first.reason}; nothing was changed`);
}

interface Current {
  /** The manifest that CURRENT names. Empty if that file does not exist. */
  readonly manifest: readonly string[];
  readonly flaws: Flaw[];
}

/** Reads and checks CURRENT. If CURRENT is missing or wrong, LevelDB may create a new, empty store next to the data. */
async function currentManifest(directory: string, names: readonly string[]): Promise<Current> {
  if (!names.includes('CURRENT')) return { manifest: [], flaws: missingCurrent(names) };
  try {
    return manifestNamed(await readFile(join(directory, 'CURRENT'), 'latin1'), names);
  } catch (error) {
    return {
      manifest: [],
      flaws: [{ file: 'CURRENT', offset: 0, reason: describeReadError(error) }],
    };
  }
}

function manifestNamed(text: string, names: readonly string[]): Current {
  const manifest = names.filter((name) => name === CURRENT.exec(text)?.[1]);
  if (manifest.length > 0) return { manifest, flaws: [] };
  const reason = 'it does not name a manifest that is there';
  return { manifest, flaws: [{ file: 'CURRENT', offset: 0, reason }] };
}

/**
 * Reports a missing CURRENT as a flaw if there are data files. Without data files, the store was still being created.
 */
function missingCurrent(names: readonly string[]): Flaw[] {
  const data = names.filter((name) => /\.(log|ldb|sst)$/.test(name));
  if (data.length === 0) return [];
  return [
    { file: 'CURRENT', offset: 0, reason: `it is missing, but ${data.length} data files exist` },
  ];
}

/** A log or manifest file with its contents and scan result. */
interface RecordFile {
  readonly file: string;
  readonly bytes: Buffer;
  readonly scan: RecordScan;
}

async function readRecords(
  directory: string,
  files: readonly string[],
): Promise<readonly RecordFile[]> {
  const read: RecordFile[] = [];
  for (const file of files) read.push(await recordFile(directory, file));
  return read;
}

async function recordFile(directory: string, file: string): Promise<RecordFile> {
  try {
    const bytes = await readFile(join(directory, file));
    return { file, bytes, scan: scanRecords(bytes) };
  } catch (error) {
    const reason = describeReadError(error);
    return { file, bytes: Buffer.alloc(0), scan: { kind: 'damaged', offset: 0, reason } };
  }
}

/**
 * Returns the live `.log` files. Files older than the manifest's log number are left from a crash, and LevelDB deletes
 * them unread.
 */
function liveLogFiles(names: readonly string[], manifest: Buffer | undefined): readonly string[] {
  const oldest = manifest === undefined ? 0 : parseManifest(manifest).log;
  return names.filter((name) => name.endsWith('.log') && parseInt(name, 10) >= oldest).sort();
}

function tornTailOf({ file, bytes, scan }: RecordFile): readonly TornTail[] {
  if (scan.kind !== 'torn') return [];
  return [{ file, offset: scan.offset, bytes: bytes.length - scan.offset }];
}

function recordFlaws({ file, scan }: RecordFile): readonly Flaw[] {
  return scan.kind === 'damaged' ? [{ file, offset: scan.offset, reason: scan.reason }] : [];
}

/** Reports a flaw if the `.log` file that a manifest names is missing. LevelDB would silently open without it. */
function missingLogs(manifests: readonly RecordFile[], names: readonly string[]): readonly Flaw[] {
  return manifests.flatMap(({ file, bytes }) => {
    const named = oldestLogFileOf(bytes);
    if (named === undefined || names.includes(named)) return [];
    return [{ file: named, offset: 0, reason: `it is missing, but ${file} counts on it` }];
  });
}

/** Reports whether a log file is intact and its last record is the clean-exit marker. */
function endsWithCleanExit({ scan, bytes }: RecordFile): boolean {
  return scan.kind === 'whole' && firstKeyPut(lastOf(payloadsIn(bytes))).equals(CLEAN_EXIT_KEY);
}

function lastOf(payloads: readonly Buffer[]): Buffer {
  return payloads.at(-1) ?? Buffer.alloc(0);
}

/** Returns the contents of the manifest, or undefined if it is missing or damaged. */
function intactManifestOf(manifests: readonly RecordFile[]): Buffer | undefined {
  return manifests.find(({ scan }) => scan.kind !== 'damaged')?.bytes;
}

interface Listing {
  readonly directory: string;
  readonly names: readonly string[];
  readonly manifest: Buffer | undefined;
}

/**
 * Returns the tables that the manifest lists. Without a manifest the live tables are unknown, so all tables are
 * returned.
 */
function tablesIn({ directory, names, manifest }: Listing): Promise<readonly TableFile[]> {
  if (manifest === undefined) return allTables(directory, names);
  return Promise.resolve(liveTableFiles(parseManifest(manifest).tables.values(), names));
}

function announce(tables: readonly TableFile[], bound: number, bounds: ScanBounds): void {
  const bytes = tables.reduce((sum, table) => sum + table.bytes, 0);
  if (Math.min(bytes, bound) > bounds.dataBytesMax) bounds.onLong(bytes);
}

interface TableScan {
  readonly flaws: readonly Flaw[];
  readonly unread: number;
}

async function scanTables(
  directory: string,
  tables: readonly TableFile[],
  dataBytesMax: number,
): Promise<TableScan> {
  const flaws: Flaw[] = [];
  let read = 0;
  let unread = 0;
  for (const table of tables) {
    const { file, bytes } = table;
    const isWithin = read + bytes <= dataBytesMax;
    const found = await verifyTable(directory, table, isWithin ? 'all' : 'frame');
    flaws.push(...found.map((flaw) => ({ file, ...flaw })));
    read += bytes;
    unread += isWithin ? 0 : bytes;
  }
  return { flaws, unread };
}
