/**
 * The keys and values under the prefix.
 *
 * ```
 *  head/<group>               JSON: the leader and the end of the log. Every change compares its whole value.
 *  log/<group>/<last index>   a block: [32: SHA-256 of the preceding frame][frames]
 *  alive/<lease>              JSON {node, store}, attached to the lease of one node process
 *  swept                      an index of `main`. The keys of groups that had ended by then may be deleted.
 * ```
 *
 * No revision of etcd is stored or compared. Compaction removes old revisions, and a restore of etcd reuses them.
 */
import { hash } from 'node:crypto';
import { z } from 'zod';
import { indexOf, readFrame } from '../../log/format/frame.ts';
import type { GroupId } from '../../log/format/group.ts';
import { LogError } from '../../log/format/log-error.ts';
import { type KeyRange, withPrefix } from './etcd-store.ts';

const INDEX_DIGITS = 16;
const HASH_BYTES = 32;
const COUNT = z.int().min(0);

/** The hash of a frame that is not at hand: before the first entry, or at the end of an installed snapshot. */
export const UNKNOWN_HASH = '0'.repeat(2 * HASH_BYTES);

const HEAD = z.object({
  cluster: z.string(),
  /** Rises with every change, so that no value occurs twice. */
  version: COUNT,
  term: COUNT,
  /** The leader's node id and lease. Both are empty after a leader has resigned. */
  leader: z.string(),
  lease: z.string(),
  /** The voter that a resigning leader chose, if any, and the reason of the next term. */
  successor: z.string(),
  why: z.string(),
  /** The index and the hash of the last entry. */
  index: COUNT,
  hash: z.string().regex(/^[0-9a-f]{64}$/),
  /** The entries up to this index are deleted from etcd. Only nodes have them. */
  trimmed: COUNT,
  /** The bytes of all blocks so far, and of those that are deleted. */
  written: COUNT,
  freed: COUNT,
});
export type HeadFields = Readonly<z.output<typeof HEAD>>;

/** A head with its exact value in etcd. */
export interface Head {
  readonly fields: HeadFields;
  readonly value: Buffer;
}

/** The position of the last entry of a log. */
export interface Tail {
  readonly index: number;
  readonly term: number;
  readonly hash: string;
}

/** Consecutive stamped frames, at least one. */
export interface Block {
  readonly previous: string;
  readonly frames: readonly Buffer[];
}

const ALIVE = z.object({ node: z.string(), store: z.string() });
export type Alive = Readonly<z.output<typeof ALIVE>>;

export class Keys {
  readonly prefix: string;
  readonly heads: string;
  readonly blocks: string;
  readonly alive: string;
  readonly swept: string;

  constructor(prefix: string) {
    this.prefix = prefix;
    this.heads = `${prefix}head/`;
    this.blocks = `${prefix}log/`;
    this.alive = `${prefix}alive/`;
    this.swept = `${prefix}swept`;
  }

  head(name: string): string {
    return this.heads + name;
  }

  block(name: string, last: number): string {
    return `${this.blocks}${name}/${String(last).padStart(INDEX_DIGITS, '0')}`;
  }

  /** Returns the range of the blocks that end at `from` or later. */
  blocksFrom(name: string, from: number): Required<KeyRange> {
    return { ...withPrefix(`${this.blocks}${name}/`), key: this.block(name, from) };
  }

  /** Splits the key of a block into the group's name and the last index. */
  parseBlock(key: string): readonly [name: string, last: number] {
    return [key.slice(this.blocks.length, -INDEX_DIGITS - 1), Number(key.slice(-INDEX_DIGITS))];
  }
}

/** Returns the name of a group in keys. It contains no slash, so the blocks of two groups never interleave. */
export function nameOf({ id, incarnation }: GroupId): string {
  return `${id.replaceAll('%', '%25').replaceAll('/', '%2F')}@${incarnation}`;
}

export function groupNamed(name: string): GroupId {
  const at = name.lastIndexOf('@');
  const id = name.slice(0, at).replaceAll('%2F', '/').replaceAll('%25', '%');
  return { id, incarnation: Number(name.slice(at + 1)) };
}

export function hashOf(frame: Buffer): string {
  return hash('sha256', frame);
}

/** Reports whether two hashes are both known and differ. */
export function differ(one: string, other: string): boolean {
  return one !== other && one !== UNKNOWN_HASH && other !== UNKNOWN_HASH;
}

/** Returns a head without a leader for a log that ends at `tail`. Only nodes have the entries up to there. */
export function headAt(cluster: string, tail: Tail): HeadFields {
  const nobody = { leader: '', lease: '', successor: '', why: '' };
  return { cluster, version: 0, ...tail, ...nobody, trimmed: tail.index, written: 0, freed: 0 };
}

export function encodeHead(fields: HeadFields): Head {
  return { fields, value: Buffer.from(JSON.stringify(fields)) };
}

/** @throws LogError if the value is not a head */
export function decodeHead(bytes: Uint8Array): Head {
  const value = asBuffer(bytes);
  const parsed = HEAD.safeParse(parseJson(value));
  if (!parsed.success) throw unreadable('a head');
  return { fields: parsed.data, value };
}

export function encodeAlive(alive: Alive): Buffer {
  return Buffer.from(JSON.stringify(alive));
}

export function decodeAlive(bytes: Uint8Array): Alive | undefined {
  return ALIVE.safeParse(parseJson(asBuffer(bytes))).data;
}

export function encodeBlock({ previous, frames }: Block): Buffer {
  return Buffer.concat([Buffer.from(previous, 'hex'), ...frames]);
}

/**
 * Decodes a block. The frames share the memory of `bytes`.
 * @throws LogError if a frame is damaged or out of order
 */
export function decodeBlock(bytes: Uint8Array): Block {
  const value = asBuffer(bytes);
  const frames: Buffer[] = [];
  let offset = HASH_BYTES;
  do {
    const read = readFrame(value, offset);
    if (read.kind !== 'frame' || !follows(read.frame, frames.at(-1))) throw unreadable('a block');
    frames.push(read.frame);
    offset = read.next;
  } while (offset < value.length);
  return { previous: value.toString('hex', 0, HASH_BYTES), frames };
}

function follows(frame: Buffer, previous: Buffer | undefined): boolean {
  return previous === undefined || indexOf(frame) === indexOf(previous) + 1;
}

function parseJson(value: Buffer): unknown {
  try {
    return JSON.parse(value.toString());
  } catch {
    return undefined;
  }
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function unreadable(what: string): LogError {
  return new LogError(
    'foreign-store',
    `${what} under ETCD_PREFIX cannot be read; another program or a newer build writes there; give each cluster a prefix of its own`,
  );
}
