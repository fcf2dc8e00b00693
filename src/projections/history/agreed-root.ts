/** The state roots recorded in the log by a `state_root` entry. */
import type { Entry } from '../../log/format/command.ts';
import type { SnapshotRoots } from '../state-machine/snapshot.ts';

export interface AgreedRoot extends SnapshotRoots {
  /** Index of the `state_root` entry. */
  readonly said_at: number;
  /** Index of the state that was hashed. */
  readonly at_index: number;
}

/**
 * Returns the roots that an entry records.
 * @param entry a `state_root` entry, whose data was validated when it was proposed
 */
export function agreedRoot({ index, data }: Entry): AgreedRoot {
  return { ...(data as unknown as Omit<AgreedRoot, 'said_at'>), said_at: index };
}
