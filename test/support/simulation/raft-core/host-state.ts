/** The read-only view of a host that laws check. */
import type { Bounds } from '../../../../src/protocols/raft/core/input.ts';
import type { CoreStatus } from '../../../../src/protocols/raft/core/status.ts';
import type { SimulatedDisk } from './disk.ts';

export interface HostState {
  readonly id: string;
  readonly store: string;
  readonly disk: SimulatedDisk;
  readonly diskFailed: boolean;
  readonly bounds: Bounds;
  /** Incremented at every start and crash, which invalidates the tasks of the previous process. */
  readonly life: number;
  readonly applied: number;
  readonly digest: number;
  readonly commit: number;
  readonly leads: boolean;
  readonly status: CoreStatus;
  /** The status before the current turn. */
  readonly previous: CoreStatus;
  readonly previousLife: number;
}
