/**
 * The state that a member of a group must persist: its term, its vote and the membership. The membership consists of
 * the last configuration known to be committed and all later configurations in the log. The hard state is saved before
 * the node sends any message that depends on it.
 *
 * ```
 * key    h/[group]
 * value  [4: crc32 of key ‖ rest][MessagePack map {term, vote, commit, members: [{index, configuration}]}]
 * ```
 */
import { packr } from '../format/command.ts';
import type { MembersAt } from '../format/members.ts';
import { withChecksum, readCheckedValue } from '../format/checked-value.ts';

export interface HardState {
  readonly term: number;
  /** The candidate that this node voted for in `term`, or empty if it has not voted. */
  readonly vote: string;
  /** The commit index at the time of saving. It is only a hint. */
  readonly commit: number;
  readonly members: readonly MembersAt[];
}

export function encodeHardState(key: Buffer, state: HardState): Buffer {
  const { term, vote, commit, members } = state;
  return withChecksum(key, packr.pack({ term, vote, commit, members }));
}

/** Decodes a hard state. Returns undefined if the value fails its checksum. */
export function decodeHardState(key: Buffer, value: Buffer): HardState | undefined {
  const payload = readCheckedValue(key, value);
  return payload === undefined ? undefined : (packr.unpack(payload) as HardState);
}
