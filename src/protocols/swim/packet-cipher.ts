/**
 * Encrypts and authenticates gossip packets with AES-256-GCM.
 *
 * ```
 *  [2: "Q" 1][4: key id][6: sender][6: counter][6: receiver][message, encrypted][16: tag]
 *                       └────── nonce ───────┘
 * ```
 *
 * The header is authenticated. A captured packet cannot be replayed, because only the process named as receiver accepts
 * it, and only once. Replay protection does not depend on clocks.
 *
 * The key is derived from the cluster secret with HKDF. Agents receive the key but cannot recover the secret from it.
 */
import { createCipheriv, createDecipheriv, createHash, hkdfSync } from 'node:crypto';
import { MEMBERS_MAX } from './core/members.ts';
import type { MemberId } from './core/messages.ts';

const MAGIC = 0x5101;
const AT = { key: 2, sender: 6, counter: 12, receiver: 18, message: 24 } as const;
const NUMBER_BYTES = 6;
const TAG_BYTES = 16;
const CIPHER = 'aes-256-gcm';
/**
 * The replay window size. A packet is dropped as a replay once this many later packets from its sender have arrived.
 */
const REORDERED_MAX = 64;
const SENDERS_MAX = 2 * MEMBERS_MAX;

/** The reasons for dropping a packet, as documented in `docs/gossip.md`. */
export const DROP_REASONS = [
  'stranger',
  'other_cluster',
  'damaged',
  'too_large',
  'replayed',
  'misaddressed',
  'malformed',
] as const;
export type DropReason = (typeof DROP_REASONS)[number];

export interface DecryptedPacket {
  readonly from: MemberId;
  readonly to: MemberId;
  readonly counter: number;
  readonly message: Buffer;
}

/** Derives the gossip key from the cluster secret and returns it in base64. */
export function deriveGossipKey(secret: string, clusterId: string): string {
  return Buffer.from(hkdfSync('sha256', secret, clusterId, 'quorate gossip', 32)).toString(
    'base64',
  );
}

export class PacketCipher {
  readonly #id: MemberId;
  #keys: ReadonlyMap<number, Buffer> = new Map();
  #counter: number;

  /** @param counter a random initial value, so that two processes with the same id still use different nonces */
  constructor(id: MemberId, counter: number) {
    this.#id = id;
    this.#counter = counter;
  }

  useKeys(keys: readonly string[]): void {
    const raw = keys.map((key) => Buffer.from(key, 'base64'));
    this.#keys = new Map(
      raw.map((key) => [createHash('sha256').update(key).digest().readUInt32BE(), key]),
    );
  }

  /** Encrypts the message once per key, because during secret rotation the receiver may have either key. */
  encrypt(to: MemberId, message: Uint8Array): readonly Buffer[] {
    this.#counter += 1;
    return [...this.#keys].map(([keyId, key]) => {
      const header = Buffer.allocUnsafe(AT.message);
      header.writeUInt16BE(MAGIC);
      header.writeUInt32BE(keyId, AT.key);
      header.writeUIntBE(this.#id, AT.sender, NUMBER_BYTES);
      header.writeUIntBE(this.#counter, AT.counter, NUMBER_BYTES);
      header.writeUIntBE(to, AT.receiver, NUMBER_BYTES);
      const cipher = createCipheriv(CIPHER, key, nonceOf(header)).setAAD(header);
      return Buffer.concat([header, cipher.update(message), cipher.final(), cipher.getAuthTag()]);
    });
  }

  decrypt(packet: Buffer): DecryptedPacket | DropReason {
    if (!hasMagic(packet)) return 'stranger';
    if (packet.length < AT.message + TAG_BYTES) return 'damaged';
    const key = this.#keys.get(packet.readUInt32BE(AT.key));
    return key === undefined ? 'other_cluster' : decryptPacket(packet, key);
  }
}

function hasMagic(packet: Buffer): boolean {
  return packet.length >= AT.key && packet.readUInt16BE() === MAGIC;
}

function nonceOf(packet: Buffer): Buffer {
  return packet.subarray(AT.sender, AT.receiver);
}

function decryptPacket(packet: Buffer, key: Buffer): DecryptedPacket | 'damaged' {
  const decipher = createDecipheriv(CIPHER, key, nonceOf(packet));
  decipher.setAAD(packet.subarray(0, AT.message)).setAuthTag(packet.subarray(-TAG_BYTES));
  const number = (at: number): number => packet.readUIntBE(at, NUMBER_BYTES);
  try {
    const message = Buffer.concat([
      decipher.update(packet.subarray(AT.message, -TAG_BYTES)),
      decipher.final(),
    ]);
    return {
      from: number(AT.sender),
      to: number(AT.receiver),
      counter: number(AT.counter),
      message,
    };
  } catch {
    return 'damaged';
  }
}

/**
 * Detects replays by tracking the highest counters of each sender. When full, it evicts the least recently seen sender.
 */
export class ReplayWindow {
  /** The recent counters of each sender, in ascending order. Counters up to and including the first are rejected. */
  readonly #counters = new Map<MemberId, number[]>();

  isFirst({ from, counter }: DecryptedPacket): boolean {
    const seen = this.#of(from);
    const below = seen.findLastIndex((each) => each <= counter);
    if (below < 0 || seen[below] === counter) return false;
    seen.splice(below + 1, 0, counter);
    if (seen.length > REORDERED_MAX) seen.shift();
    return true;
  }

  #of(sender: MemberId): number[] {
    const seen = this.#counters.get(sender) ?? [0];
    this.#counters.delete(sender);
    this.#counters.set(sender, seen);
    const [oldest = sender] = this.#counters.keys();
    if (this.#counters.size > SENDERS_MAX) this.#counters.delete(oldest);
    return seen;
  }
}
