/**
 * The record of an entry in the tree, and the proof of one entry, as in C2SP tlog-proof (`c2sp.org/tlog-proof@v1`).
 *
 * ```
 *  record  SHA-256(frame as stored) ‖ SHA-256(outcome as stored)
 *
 *  c2sp.org/tlog-proof@v1
 *  extra base64([4: frame length][frame][outcome])
 *  index POSITION                                       of the leaf, from 0
 *  base64(hash)                                         one line for each level
 *
 *  the checkpoint
 * ```
 *
 * The record holds hashes, because an entry bundle limits a record to 65 535 bytes.
 */
import { hash } from 'node:crypto';
import { isIncluded } from './audit-paths.ts';
import { type Checkpoint, parseCheckpoint } from './checkpoint.ts';
import { decodeBase64, FormatError, parseCount, parseHash } from './lines.ts';
import { leafHash } from './merkle.ts';

export const PROOF_HEADER = 'c2sp.org/tlog-proof@v1';
const LENGTH_BYTES = 4;

export interface StoredEntry {
  readonly frame: Buffer;
  readonly outcome: Uint8Array;
}

export function recordOf({ frame, outcome }: StoredEntry): Buffer {
  return Buffer.from(hash('sha256', frame, 'binary') + hash('sha256', outcome, 'binary'), 'latin1');
}

export function leafOf(entry: StoredEntry): Buffer {
  return leafHash(recordOf(entry));
}

/** Encodes records as an entry bundle of tlog-tiles. */
export function encodeBundle(records: readonly Buffer[]): Buffer {
  return Buffer.concat(records.flatMap((record) => [Buffer.of(0, record.length), record]));
}

export interface EntryProof<Head = Checkpoint> {
  readonly entry: StoredEntry;
  readonly position: number;
  readonly hashes: readonly Buffer[];
  readonly checkpoint: Head;
}

export function formatProof({ entry, position, hashes, checkpoint }: EntryProof<string>): string {
  const length = Buffer.alloc(LENGTH_BYTES);
  length.writeUInt32BE(entry.frame.length);
  const extra = Buffer.concat([length, entry.frame, entry.outcome]).toString('base64');
  const path = hashes.map((each) => each.toString('base64'));
  return [PROOF_HEADER, `extra ${extra}`, `index ${position}`, ...path, '', checkpoint].join('\n');
}

/**
 * Parses a proof and verifies nothing.
 * @throws FormatError
 */
export function parseProof(text: string): EntryProof {
  if (!text.startsWith(`${PROOF_HEADER}\n`))
    throw new FormatError(`is not a proof, which begins with the line ${PROOF_HEADER}`);
  const end = text.indexOf('\n\n');
  if (end < 0) throw new FormatError('ends before its checkpoint');
  const [, extra, index, ...path] = text.slice(0, end).split('\n');
  return {
    entry: parseExtra(valueOf('extra', extra)),
    position: parseCount(valueOf('index', index), 'an index'),
    hashes: path.map((line, at) => parseHash(line, `in line ${at + 4} a hash`)),
    checkpoint: parseCheckpoint(text.slice(end + 2)),
  };
}

function valueOf(name: string, line = ''): string {
  if (line.startsWith(`${name} `)) return line.slice(name.length + 1);
  throw new FormatError(`lacks the line "${name} …", or a long line was wrapped`);
}

function parseExtra(text: string): StoredEntry {
  const bytes = decodeBase64(text);
  if (bytes === undefined || bytes.length < LENGTH_BYTES)
    throw new FormatError('has a line "extra …" that is incomplete or not base64');
  const end = LENGTH_BYTES + bytes.readUInt32BE(0);
  return { frame: bytes.subarray(LENGTH_BYTES, end), outcome: bytes.subarray(end) };
}

/** Reports whether the entry and the hashes lead to the root of the checkpoint. Does not check signatures. */
export function leadsToRoot({ entry, position, hashes, checkpoint }: EntryProof): boolean {
  return isIncluded({ position, hash: leafOf(entry) }, checkpoint, hashes);
}
