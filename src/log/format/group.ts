/**
 * Identifies a group, which is one replicated log. The incarnation is the token of the group's `create_group` entry in
 * `main`. It keeps a group that is recreated under an old name separate from its predecessor's keys and messages.
 *
 * The encoding in keys is:
 *
 * ```
 * [1: length of the id in bytes][id, UTF-8][8: incarnation]
 * ```
 *
 * The length comes first, so no encoded group is a prefix of another.
 */
import assert from 'node:assert/strict';
import { readUint64, writeUint64 } from './integer.ts';

export interface GroupId {
  /** For example `main` or `job/42`. */
  readonly id: string;
  /** The token of the entry that created the group, or 0 for `main`. */
  readonly incarnation: number;
}

/** The maximum length of an id in UTF-8 bytes. The length is encoded in one byte. */
export const GROUP_ID_BYTES_MAX = 255;

const LENGTH_BYTES = 1;
const INCARNATION_BYTES = 8;

export function groupBytes(group: GroupId): Buffer {
  const length = Buffer.byteLength(group.id);
  assert(length > 0 && length <= GROUP_ID_BYTES_MAX, 'a group id has 1 to 255 bytes');
  const bytes = Buffer.alloc(LENGTH_BYTES + length + INCARNATION_BYTES);
  bytes[0] = length;
  bytes.write(group.id, LENGTH_BYTES);
  writeUint64(bytes, group.incarnation, LENGTH_BYTES + length);
  return bytes;
}

export interface GroupRead {
  readonly group: GroupId;
  /** The offset just past the encoded group. */
  readonly next: number;
}

/** Decodes the group at `offset`. Returns undefined if the buffer is too short. */
export function readGroup(bytes: Buffer, offset: number): GroupRead | undefined {
  const length = bytes[offset];
  if (length === undefined) return undefined;
  const idEnd = offset + LENGTH_BYTES + length;
  const next = idEnd + INCARNATION_BYTES;
  if (next > bytes.length) return undefined;
  const id = bytes.toString('utf8', offset + LENGTH_BYTES, idEnd);
  return { group: { id, incarnation: readUint64(bytes, idEnd) }, next };
}

/** Formats a group for messages, such as `main` or `job/42 (created at 17)`. */
export function groupName({ id, incarnation }: GroupId): string {
  return incarnation === 0 ? id : `${id} (created at ${incarnation})`;
}
