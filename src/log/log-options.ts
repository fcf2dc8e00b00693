/**
 * The options for opening a log: its directory, identity and callbacks, and the limits and dependencies that tests can
 * replace.
 */
import { setImmediate } from 'node:timers/promises';
import type { LogError } from './format/log-error.ts';
import { type Files, fileSystem } from './store/files.ts';
import { scanStore } from './leveldb/scanner.ts';
import { openStore } from './leveldb/open-store.ts';
import type { Scan } from './recovery/open.ts';
import type { StoreFactory } from './store/store.ts';
import type { Clock } from '../base/time.ts';
import type { BatchReport } from './write/usage.ts';
import {
  DISK_BOUNDS,
  type DiskBounds,
  type DiskGauge,
  fileSystemShare,
} from './write/watermarks.ts';
import { BLOCK_CACHE_LIMITS, type BlockCacheLimits } from './read/block-cache.ts';

export interface LogOptions {
  /** The data directory. LevelDB is in its subdirectory `log`, and the snapshot files are in `snapshots`. */
  readonly directory: string;
  readonly nodeId: string;
  /** The expected cluster id. If undefined, an existing store keeps its id, and a new store gets one from `drawId`. */
  readonly clusterId: string | undefined;
  /** If false, a new store belongs to no cluster until `joinCluster` is called. Default: true. */
  readonly isNewCluster?: boolean;
  readonly drawId: () => string;
  readonly clock: Clock;
  /** Opens the store for the entries. Default: LevelDB. */
  readonly store?: StoreFactory;
  /** Verifies the store's files before the store is opened. Default: the LevelDB scanner. */
  readonly scan?: Scan;
  /** The file system for the files outside the store. Default: the operating system's. */
  readonly files?: Files;
  /** The limits of the block cache, which all groups share. */
  readonly window?: BlockCacheLimits;
  /** The disk usage thresholds for throttling and rejecting writes. */
  readonly disk?: DiskBounds;
  /** Measures the disk usage. Default: `statfs`. */
  readonly diskGauge?: DiskGauge;
  /** Resolves at the end of the current event-loop turn. The appends of one turn share a batch. */
  readonly turn?: () => Promise<unknown>;
  /** Called once when a write fails. No further write is acknowledged, and the node exits. */
  readonly onPoison: (cause: Error) => void;
  /** Called for each batch after it is durable. */
  readonly onBatch?: (report: BatchReport) => void;
  /** Called with true when writes start to take seconds, and with false when they recover. */
  readonly onDiskSilent?: (isSilent: boolean) => void;
  /** Called when a read from the disk detects damage. */
  readonly onDamage?: (fault: LogError) => void;
  /** Called with the total size of the table files in bytes before a startup scan that may take seconds. */
  readonly onLongScan?: (bytes: number) => void;
}

const DEFAULTS = {
  scan: scanStore,
  files: fileSystem,
  window: BLOCK_CACHE_LIMITS,
  disk: DISK_BOUNDS,
  diskGauge: fileSystemShare,
  turn: () => setImmediate(),
  onBatch: () => undefined,
  onDiskSilent: () => undefined,
  isNewCluster: true,
  onDamage: () => undefined,
  onLongScan: () => undefined,
} as const satisfies Partial<LogOptions>;

/** Returns `options` with the defaults filled in. */
export function withDefaults(options: LogOptions): Required<LogOptions> {
  const store: StoreFactory = (directory) => openStore(directory, () => options.clock.now());
  return { ...DEFAULTS, store, ...options };
}
