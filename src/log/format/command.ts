/**
 * Commands and their encoding. The envelope of a command is a standard MessagePack map, so it can be audited in any
 * language. It uses no extension types and no undefined values, and its keys are in the order below. Integers below
 * 2^32 are encoded as MessagePack integers. Larger integers (timestamps, large tokens) are encoded as float64, which is
 * exact up to 2^53.
 *
 * ```
 * { type, data, once?: { key, print } | { session, seq } | { client, nonce, slot, seq }, actor?, trace?, if_index? }
 * ```
 *
 * - `once` identifies retries. It is an idempotency key with the fingerprint of the raw request body, a session with a
 *   sequence number, or a slot of a client session (rules version 3 and later).
 * - `actor` identifies the caller.
 * - `trace` is a W3C traceparent.
 * - `if_index` makes the command conditional on the index of the last change to its target. 0 means that the target
 *   must not exist.
 */
import type { SessionKeyParts } from '../../base/session-key.ts';
import { Packr, RESERVE_START_SPACE } from 'msgpackr';
import {
  clearHeader,
  ENVELOPE_BYTES,
  ENVELOPE_VERSION,
  FRAME_HEADER_BYTES,
  indexOf,
  timestampOf,
  termOf,
} from './frame.ts';
import { unpack } from './message-pack.ts';

export type DedupKey =
  | SessionKeyParts
  | { readonly key: string; readonly print: string }
  | { readonly session: number; readonly seq: number };

export interface Command {
  readonly type: string;
  /** The fields of the command as parsed by its schema. They are plain JSON data. */
  readonly data: Readonly<Record<string, unknown>>;
  readonly once?: DedupKey | undefined;
  readonly actor?: string | undefined;
  readonly trace?: string | undefined;
  readonly if_index?: number | undefined;
}

/** A command with its term, index and timestamp in a group's log. */
export interface Entry extends Command {
  readonly term: number;
  readonly index: number;
  readonly at: number;
}

const BODY_AT = FRAME_HEADER_BYTES + ENVELOPE_BYTES;
/**
 * The msgpackr option that reserves space for the headers before the body, so that the result can be used as the frame.
 */
const RESERVE_HEADER = RESERVE_START_SPACE | BODY_AT;
const OPTIONAL = ['once', 'actor', 'trace', 'if_index'] as const;

/** The MessagePack encoder for all data that this service writes. Its output is readable by any standard decoder. */
export const packr = new Packr({ useRecords: false, int64AsType: 'number', variableMapSize: true });

const PACKING_BYTES = 64 * 1024;
const PACKING_BYTES_MAX = 4 * PACKING_BYTES;

/**
 * Encodes a value on a hot path, such as once per entry. msgpackr 2.1 writes consecutive values into a shared buffer,
 * and each new buffer is as large as the largest so far, which is megabytes after one batch of work items. Such a
 * buffer lives so long that only a full garbage collection frees it. So if a short value starts a large buffer, this
 * function switches to a small buffer for later values.
 */
export function packOnHotPath(value: unknown, options?: number): Buffer {
  const bytes = packr.pack(value, options);
  const isShortAndFirst = bytes.byteOffset === 0 && bytes.length < PACKING_BYTES / 4;
  if (isShortAndFirst && bytes.buffer.byteLength > PACKING_BYTES_MAX)
    packr.useBuffer(Buffer.allocUnsafeSlow(PACKING_BYTES));
  return bytes;
}

/** Encodes a command as an unstamped frame. The caller must check the length against COMMAND_BYTES_MAX. */
export function encodeCommand(command: Command): Buffer {
  const envelope: Record<string, unknown> = { type: command.type, data: command.data };
  for (const name of OPTIONAL) if (command[name] !== undefined) envelope[name] = command[name];
  const frame = packOnHotPath(envelope, RESERVE_HEADER);
  clearHeader(frame);
  return frame;
}

/**
 * Decodes a stamped frame.
 * @throws if the envelope has a newer version or is not MessagePack. The checksum was valid, so the caller must treat
 * this as a required upgrade and not as damage.
 */
export function decodeEntry(frame: Buffer): Entry {
  const version = frame[FRAME_HEADER_BYTES];
  if (version !== ENVELOPE_VERSION)
    throw new Error(`command envelope version ${version} is newer than this build reads`);
  // The decoded object is not shared, so add the stamp to it instead of making a copy.
  const entry = unpack(frame, BODY_AT) as Writable<Entry>;
  entry.term = termOf(frame);
  entry.index = indexOf(frame);
  entry.at = timestampOf(frame);
  return entry;
}

type Writable<Type> = { -readonly [Name in keyof Type]: Type[Name] };
