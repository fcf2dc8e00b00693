/**
 * The hello message, which carries the sender's identity, the purpose of the connection and a per-connection nonce.
 *
 * ```
 *  0        4      5      6       7              39             47
 *  ├────────┼──────┼──────┼───────┼──────────────┼──────────────┼─────────┬──────────┬────────────┬─ ─ ─
 *  │ "QRTE" │ v    │least │purpose│ nonce        │ instance     │ node id │ store id │ cluster id │
 *  └────────┴──────┴──────┴───────┴──────────────┴──────────────┴─────────┴──────────┴────────────┴─ ─ ─
 * ```
 *
 * `v` is the sender's protocol version, and `least` is the oldest version it supports. `instance` is generated at
 * process start and distinguishes a restarted peer from one that reconnected. Each id is a length byte followed by
 * UTF-8. The cluster id is empty if the store has none yet. Trailing bytes are reserved for later versions. They are
 * ignored but still authenticated, because the proofs cover the raw bytes of both hellos.
 */
import assert from 'node:assert/strict';
import type { PeerIdentity } from './network.ts';

export const PROTOCOL_VERSION = 1;
/** The oldest protocol version that this build supports. */
export const PROTOCOL_VERSION_LEAST = 1;

export const NONCE_BYTES = 32;
export const INSTANCE_BYTES = 8;
/** The maximum length of an id in bytes. Configuration validation rejects longer ids, which cannot be encoded. */
export const ID_BYTES_MAX = 255;

const MAGIC = Buffer.from('QRTE');
const VERSION_AT = 4;
const LEAST_AT = 5;
const PURPOSE_AT = 6;
const NONCE_AT = 7;
const INSTANCE_AT = NONCE_AT + NONCE_BYTES;
const IDS_AT = INSTANCE_AT + INSTANCE_BYTES;

/** The number of ids in a hello: node, store and cluster. */
const IDS = 3;

/** The purposes of a connection. The list index is the wire value, so new purposes must be appended. */
export const PURPOSES = ['messages', 'transfer', 'ask'] as const;
export type Purpose = (typeof PURPOSES)[number];

export interface Hello {
  readonly version: number;
  readonly least: number;
  readonly purpose: Purpose;
  readonly nonce: Buffer;
  readonly instance: Buffer;
  readonly identity: PeerIdentity;
}

export function encodeHello(hello: Hello): Buffer {
  const { nodeId, storeId, clusterId = '' } = hello.identity;
  const fixed = Buffer.from([hello.version, hello.least, PURPOSES.indexOf(hello.purpose)]);
  const ids = [nodeId, storeId, clusterId].flatMap(encodeId);
  return Buffer.concat([MAGIC, fixed, hello.nonce, hello.instance, ...ids]);
}

function encodeId(id: string): readonly Buffer[] {
  const bytes = Buffer.from(id);
  assert(bytes.length <= ID_BYTES_MAX, `an id has at most ${ID_BYTES_MAX} bytes: ${id}`);
  return [Buffer.from([bytes.length]), bytes];
}

/** Returns undefined if the bytes are not a valid hello of any version. Never throws. */
export function decodeHello(bytes: Buffer): Hello | undefined {
  const purpose = PURPOSES[bytes[PURPOSE_AT] ?? PURPOSES.length];
  const identity = decodeIdentity(bytes);
  if (purpose === undefined || identity === undefined) return undefined;
  return {
    version: bytes.readUInt8(VERSION_AT),
    least: bytes.readUInt8(LEAST_AT),
    purpose,
    nonce: bytes.subarray(NONCE_AT, INSTANCE_AT),
    instance: bytes.subarray(INSTANCE_AT, IDS_AT),
    identity,
  };
}

/** Decodes the identity. The node id and store id must be non-empty, but the cluster id may be empty. */
function decodeIdentity(bytes: Buffer): PeerIdentity | undefined {
  if (!MAGIC.equals(bytes.subarray(0, VERSION_AT))) return undefined;
  const ids = decodeIds(bytes);
  if (ids.length < IDS || ids.slice(0, -1).includes('')) return undefined;
  const [nodeId, storeId, clusterId] = ids;
  return { nodeId: String(nodeId), storeId: String(storeId), clusterId: known(String(clusterId)) };
}

function known(id: string): string | undefined {
  return id === '' ? undefined : id;
}

/** Returns the three ids, or fewer if the bytes are truncated. */
function decodeIds(bytes: Buffer): readonly string[] {
  const ids: string[] = [];
  let at = IDS_AT;
  while (ids.length < IDS) {
    const end = at + 1 + (bytes[at] ?? bytes.length);
    if (end > bytes.length) return ids;
    ids.push(bytes.toString('utf8', at + 1, end));
    at = end;
  }
  return ids;
}
