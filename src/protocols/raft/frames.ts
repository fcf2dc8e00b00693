/**
 * Converts between frames and Raft entries. A configuration is a command with its own type, so it is recognized by the
 * first bytes of the envelope, without decoding every entry.
 */
import { decodeEntry, encodeCommand, type Command } from '../../log/format/command.ts';
import { ENVELOPE_BYTES, FRAME_HEADER_BYTES, indexOf, termOf } from '../../log/format/frame.ts';
import { NO_MEMBERS, type Members } from '../../log/format/members.ts';
import type { TermOpening } from '../engine.ts';
import { encodeNoOp } from '../term-entry.ts';
import type { Entry, FrameMaker } from './core/entry.ts';
import { BadMessage, isMembers } from '../transport/fields.ts';

const BODY_AT = FRAME_HEADER_BYTES + ENVELOPE_BYTES;
/**
 * The size of a MessagePack fixmap header, which is 0x80 plus the number of keys. The envelope has at least two keys.
 */
const MAP_BYTES = 1;

function membersCommand(members: Members, actor = 'engine'): Command {
  const { voters, outgoing, learners } = members;
  return { type: 'configuration', data: { voters, outgoing, learners }, actor };
}

/** The bytes after the map header in every configuration frame: the encoded `type` key and its value. */
const MARK = encodeCommand(membersCommand(NO_MEMBERS)).subarray(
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

/** Converts a stamped frame to an entry. The caller must have validated the frame. */
export function entryOf(frame: Buffer): Entry {
  const term = termOf(frame);
  const index = indexOf(frame);
  const configuration = decodeMembers(frame);
  return configuration === undefined
    ? { term, index, frame }
    : { term, index, frame, configuration };
}

/** Reports whether a frame has been stamped with its index and term. An unstamped frame has term 0. */
export function isStamped(frame: Buffer): boolean {
  return termOf(frame) > 0;
}

/** Creates the frame maker for the entries that the core of `nodeId` appends itself. */
export function createFrameMaker(
  nodeId: string,
  opening: TermOpening = () => [],
  rules?: () => number,
): FrameMaker {
  return {
    opening,
    noOp: (reason) => encodeNoOp(nodeId, reason, rules),
    configuration: (members, actor) => encodeCommand(membersCommand(members, actor)),
  };
}
