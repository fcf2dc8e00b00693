/**
 * Inspects a possibly damaged block frame by frame, and reports the offset of each damaged frame. A damaged frame is
 * skipped if its length is plausible, so that one flipped bit hides only one entry.
 */
import { decodeBlock } from '../store/block.ts';
import {
  COMMAND_BYTES_MAX,
  FRAME_HEADER_BYTES,
  type FrameRead,
  indexOf,
  readFrame,
} from '../format/frame.ts';
import { numberOf } from '../store/keys.ts';
import { CHECKSUM_BYTES } from '../format/checked-value.ts';
import type { BareAuditRecord, AuditDamage } from '../format/audit-record.ts';

/** The size of the checksum and the count that precede the frames. */
const HEADER_BYTES = CHECKSUM_BYTES + 4;
/** The offset of the length field in a frame header, and the number of header bytes that the length excludes. */
const LENGTH_AT = 4;
const UNCOUNTED_BYTES = 8;

/**
 * Yields an audit record for each frame in `bytes`, the first of which should have `place.index`. Returns the next
 * index.
 */
export function* inspectFrames(
  bytes: Buffer,
  place: { readonly index: number; readonly where: string; readonly offset: number },
): Generator<BareAuditRecord, number> {
  let { index } = place;
  let at = 0;
  while (at < bytes.length) {
    const read = readFrame(bytes, at);
    yield toAuditRecord(read, { index, where: place.where, offset: place.offset + at });
    at = read.kind === 'frame' ? read.next : afterDamage(bytes, at);
    index += 1;
  }
  return index;
}

type RecordLocation = Pick<AuditDamage, 'index' | 'where' | 'offset'>;

function toAuditRecord(read: FrameRead, { index, where, offset }: RecordLocation): BareAuditRecord {
  // Avoid object spread here, because this runs for every entry of a log.
  if (read.kind === 'frame')
    return { kind: 'entry', index: indexOf(read.frame), frame: read.frame, where, offset };
  const reason = read.kind === 'torn' ? 'the frame is cut off' : `the frame has a ${read.reason}`;
  return { kind: 'damage', what: 'entry', index, where, offset, reason };
}

/** Returns the offset after a damaged frame if its length is plausible. Otherwise returns the end of the buffer. */
function afterDamage(bytes: Buffer, at: number): number {
  if (bytes.length - at < FRAME_HEADER_BYTES) return bytes.length;
  const length = bytes.readUInt32BE(at + LENGTH_AT);
  const possible = length <= FRAME_HEADER_BYTES + COMMAND_BYTES_MAX - UNCOUNTED_BYTES;
  return possible ? at + UNCOUNTED_BYTES + length : bytes.length;
}

/** Returns the audit records of one stored block, in order. */
export function inspectBlock(key: Buffer, value: Buffer): readonly BareAuditRecord[] {
  const first = numberOf(key);
  const spot: RecordLocation = { index: first, where: `block ${first}`, offset: 0 };
  if (value.length < HEADER_BYTES)
    return [{ ...spot, kind: 'damage', what: 'entry', reason: 'the block is cut off' }];
  const frames = value.subarray(HEADER_BYTES);
  const seen = [...inspectFrames(frames, { ...spot, offset: HEADER_BYTES })];
  const explained = seen.some(({ kind }) => kind === 'damage');
  return explained || decodeBlock(key, value) !== undefined ? seen : [blockDamage(spot), ...seen];
}

/** Returns the damage record for a block whose frames are intact but whose count, checksum or key is wrong. */
function blockDamage(spot: RecordLocation): AuditDamage {
  const reason = 'the block is not what was written under its key, though its frames are whole';
  return { ...spot, kind: 'damage', what: 'record', reason };
}
