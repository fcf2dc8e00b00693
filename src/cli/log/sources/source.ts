/**
 * The source of a log, which is either the directory of a stopped node or a running node. Both provide the same
 * `AuditSource` interface, so every audit runs on either.
 */
import type { AuditSource } from '../../../projections/history/audit-source.ts';
import type { Service } from '../../terminal/connection.ts';
import type { StoreDefect } from '../../../log/offline/archive.ts';

/** The records of a log, without the rules that fold them. */
export type Records = Omit<AuditSource, 'projections'>;

/** A log, open for reading. */
export interface LogSource<Evidence extends Records = AuditSource> {
  /** The directory or the node's address, for display. */
  readonly name: string;
  readonly evidence: Evidence;
  /** Store errors that belong to no entry. Always empty for a running node, which does not expose them. */
  readonly storeFaults: readonly StoreDefect[];
  /** The index and digest that a running node reports. Undefined for a directory. */
  readonly live: LivePosition | undefined;
  /** The indices of the snapshots to compare with, in ascending order. */
  readonly snapshotIndices: readonly number[];
  /** The connection to a running node, which searches faster than a reader of its whole log. */
  readonly service?: Service;
  close(): Promise<void>;
}

export interface LivePosition {
  readonly index: number;
  readonly digest: string;
}
