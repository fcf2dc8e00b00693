/**
 * The entry that changes the members. It is a command with its own type, so it is recognized by the first bytes of the
 * envelope, without decoding every entry.
 */
import { decodeEntry, encodeCommand } from '../../log/format/command.ts';
import { ENVELOPE_BYTES, FRAME_HEADER_BYTES } from '../../log/format/frame.ts';
import { NO_MEMBERS, type Members } from '../../log/format/members.ts';
import { BadMessage, isMembers } from '../transport/fields.ts';

const BODY_AT = FRAME_HEADER_BYTES + ENVELOPE_BYTES;
/**
 * The size of a MessagePack fixmap header, which is 0x80 plus the number of keys. The envelope has at least two keys.
 */
const MAP_BYTES = 1;

/** Returns the unstamped frame of a configuration entry. */
export function encodeMembers(members: Members, actor = 'engine'): Buffer {
  const { voters, outgoing, learners } = members;
  return encodeCommand({ type: 'configuration', data: { voters, outgoing, learners }, actor });
}

/** The bytes after the map header in every configuration frame: the encoded `type` key and its value. */
const MARK = encodeMembers(NO_MEMBERS).subarray(
  BODY_AT + MAP_BYTES,
  BODY_AT + MAP_BYTES + '_type_configuration'.length,
);

/**
 * Returns the members of a configuration entry, or undefined for any other entry.
 *
 * @throws BadMessage if a configuration entry has no valid members
 */
export function decodeMembers(frame: Buffer): Members | undefined {
  if (!isMarked(frame)) return undefined;
  const { data } = decodeEntry(frame);
  if (!isMembers(data)) throw new BadMessage('an entry that changes the members names none');
  return data;
}

/** Reports whether the frame contains `MARK`. Compares from the end, where most types already differ. */
function isMarked(frame: Buffer): boolean {
  const from = BODY_AT + MAP_BYTES;
  for (let at = MARK.length - 1; at >= 0; at--) if (frame[from + at] !== MARK[at]) return false;
  return true;
}
