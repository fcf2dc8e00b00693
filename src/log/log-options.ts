/** What a log is opened with: where it lies, whose it is, what it is told of, and every bound and part that a test may replace. */
import { setImmediate } from 'node:timers/promises';
import type { LogFault } from './format/fault.ts';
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
import { WINDOW, type WindowBound } from './read/block-cache.ts';

export interface LogOptions {
  /** The data directory: LevelDB lies in `log`, snapshot files in `snapshots`. */
  readonly directory: string;
  readonly nodeId: string;
  /** Undefined: the cluster of the store that is there, or a new one named by `drawId`. */
  readonly clusterId: string | undefined;
  /** False: an empty store belongs to no cluster until `belongTo`. True when not given. */
  readonly isNewCluster?: boolean;
  readonly drawId: () => string;
  readonly clock: Clock;
  /** Where the entries lie; LevelDB when not given. */
  readonly store?: StoreFactory;
  /** Looks at the store's files before it is opened; LevelDB's when not given. */
  readonly scan?: Scan;
  /** What lies beside the store; the operating system's when not given. */
  readonly files?: Files;
  /** What is kept in memory of all groups together. */
  readonly window?: WindowBound;
  /** How full the disk may be. */
  readonly disk?: DiskBounds;
  /** Measures the disk; `statfs` when not given. */
  readonly diskGauge?: DiskGauge;
  /** Ends the current turn of the event loop; what is appended within one turn shares a batch. */
  readonly turn?: () => Promise<unknown>;
  /** Told once when a write failed. Nothing is acknowledged any more; the node then exits. */
  readonly onPoison: (cause: Error) => void;
  /** Told of every batch that reached the disk. */
  readonly onBatch?: (report: BatchReport) => void;
  /** Told when writes take seconds, and when they do not any more. */
  readonly onDiskSilent?: (isSilent: boolean) => void;
  /** Told of damage that was found while reading what is on the disk. */
  readonly onDamage?: (fault: LogFault) => void;
  /** Told, before opening, how many bytes of table files are read first, where that may take seconds. */
  readonly onLongScan?: (bytes: number) => void;
}

const DEFAULTS = {
  scan: scanStore,
  files: fileSystem,
  window: WINDOW,
  disk: DISK_BOUNDS,
  diskGauge: fileSystemShare,
  turn: () => setImmediate(),
  onBatch: () => undefined,
  onDiskSilent: () => undefined,
  isNewCluster: true,
  onDamage: () => undefined,
  onLongScan: () => undefined,
} as const satisfies Partial<LogOptions>;

/** With what is usual where nothing is said. */
export function completed(options: LogOptions): Required<LogOptions> {
  const store: StoreFactory = (directory) => openStore(directory, () => options.clock.now());
  return { ...DEFAULTS, store, ...options };
}
