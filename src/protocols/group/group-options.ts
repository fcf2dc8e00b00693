/** The parts and settings with which a group is opened. */
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import type { Retention } from '../../log/snapshots/retention.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { NewHistory } from '../../projections/machine/new-history.ts';
import type { Projection, ReadonlyTables } from '../../projections/machine/projection.ts';
import type { UndoLimits } from '../../projections/tables/undo-ring.ts';
import type { NodeMemory } from './node-memory.ts';
import type { StartEngine } from '../start-engine.ts';

export interface GroupOptions {
  readonly id: GroupId;
  readonly log: Log;
  readonly clock: Clock;
  readonly projections: readonly Projection[];
  readonly startEngine: StartEngine;
  /** The history that the log has to begin before it goes on; undefined: it goes on as it was. */
  readonly newHistory?: (tables: ReadonlyTables) => NewHistory | undefined;
  /** The log is sealed: no loop runs, and nothing is written when it stops. */
  readonly isReadOnly?: boolean;
  readonly undo?: UndoLimits;
  /** Shared by all groups of a node; left out: no limit. */
  readonly memory?: NodeMemory;
  readonly snapshotInterval: Milliseconds;
  readonly retention: Retention;
  readonly historyBytes: number;
  /** Lets other work run between slices of long work. */
  readonly yieldTurn: () => Promise<void>;
  /** A fault that no caller can be told: apply cannot go on. The node stops serving. */
  readonly onFault: (fault: Error) => void;
  readonly onLoopError: (loop: string, error: unknown) => void;
}
