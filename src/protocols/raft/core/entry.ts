/**
 * The entries that Raft replicates. Frames are opaque to the core. The host encodes a frame, stamps it with the index
 * and term that the core assigns, and decodes it later. The core sees only the configuration that an entry may carry.
 */
import type { Configuration } from './configuration.ts';

/** Identifies an entry by term and index. Two logs that contain the same id are identical up to that entry (§5.3). */
export interface EntryId {
  readonly term: number;
  readonly index: number;
}

export interface Entry extends EntryId {
  readonly frame: Uint8Array;
  /** The new configuration, if this is a configuration entry. It takes effect on append (§6). */
  readonly configuration?: Configuration | undefined;
}

/** Creates the frames of the entries that the core appends itself. The host implements it. */
export interface FrameMaker {
  /** Returns the frames that start a term, usually none. `after` is the index of the last entry before the term. */
  opening?(after: number): readonly Uint8Array[];
  /** Returns the no-op that a new leader appends. Committing it commits all earlier entries (§8). */
  noOp(reason?: string): Uint8Array;
  configuration(configuration: Configuration, actor?: string): Uint8Array;
}
