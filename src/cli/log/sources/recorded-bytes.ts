/**
 * The binary encoding of entries with their outcomes. A node returns it for `Accept: application/octet-stream`, and
 * `quorate log export --format raw` writes it.
 *
 * ```
 * [4: frame length][frame as stored][4: outcome length][outcome as stored] …
 * ```
 *
 * Lengths are big-endian byte counts. An outcome that was not recorded has length 0.
 */
import { readStamp, readFrame } from '../../../log/format/frame.ts';
import type { AuditDamage, AuditEntry, AuditRecord } from '../../../log/format/audit-record.ts';

const LENGTH_BYTES = 4;
const NOT_RECORDED = Buffer.alloc(0);

export function encodeRecord({ frame, outcome = NOT_RECORDED }: AuditEntry): Buffer {
  return Buffer.concat([lengthOf(frame), frame, lengthOf(outcome), outcome]);
}

function lengthOf(bytes: Uint8Array): Buffer {
  const length = Buffer.allocUnsafe(LENGTH_BYTES);
  length.writeUInt32BE(bytes.length);
  return length;
}

export interface RecordBatch {
  readonly bytes: Buffer;
  /** The location to show in error messages, such as `answer after 1000`. */
  readonly where: string;
  /** The expected index of the first entry. */
  readonly index: number;
}

/** Decodes the records of one response. If a record is truncated, yields a damage record and stops. */
export function* decodeRecords({ bytes, where, index }: RecordBatch): Generator<AuditRecord> {
  let offset = 0;
  for (let expected = index; offset < bytes.length; expected += 1) {
    const record = recordAt(bytes, offset);
    if (record === undefined) {
      yield damage({ index: expected, where, offset, reason: 'the answer is cut off' });
      return;
    }
    yield toAuditRecord(record, { index: expected, where, offset });
    offset = record.next;
  }
}

interface RawRecord {
  readonly frame: Buffer;
  readonly outcome: Buffer;
  readonly next: number;
}

function recordAt(bytes: Buffer, offset: number): RawRecord | undefined {
  const frame = readLengthPrefixed(bytes, offset);
  const outcome = frame === undefined ? undefined : readLengthPrefixed(bytes, frame.next);
  if (frame === undefined || outcome === undefined) return undefined;
  return { frame: frame.part, outcome: outcome.part, next: outcome.next };
}

function readLengthPrefixed(
  bytes: Buffer,
  offset: number,
): { part: Buffer; next: number } | undefined {
  if (offset + LENGTH_BYTES > bytes.length) return undefined;
  const start = offset + LENGTH_BYTES;
  const next = start + bytes.readUInt32BE(offset);
  return next > bytes.length ? undefined : { part: bytes.subarray(start, next), next };
}

type RecordLocation = Pick<AuditDamage, 'index' | 'where' | 'offset'>;

function damage(spot: RecordLocation & { readonly reason: string }): AuditDamage {
  return { kind: 'damage', what: 'entry', ...spot };
}

function toAuditRecord({ frame, outcome }: RawRecord, spot: RecordLocation): AuditRecord {
  const read = readFrame(frame, 0);
  if (read.kind !== 'frame') return damage({ ...spot, reason: 'the frame is damaged' });
  const recorded = outcome.length === 0 ? undefined : outcome;
  return { ...spot, kind: 'entry', index: readStamp(frame).index, frame, outcome: recorded };
}
