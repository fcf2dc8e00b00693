/**
 * Encrypts the URL and secrets of a webhook, because every user with the reader role can read the log.
 *
 * ```
 *  "sealed:1:" base64url( nonce 12 │ tag 16 │ AES-256-GCM of the JSON )      associated data: the id of the webhook
 * ```
 *
 * The key is derived from WEBHOOK_KEY with scrypt, which slows down brute-force attacks on a copy of the log.
 */
import { createCipheriv, createDecipheriv, scryptSync } from 'node:crypto';

const PREFIX = 'sealed:1:';
const CIPHER = 'aes-256-gcm';
/** The salt is fixed instead of being the cluster id, because a backup may be restored under another id. */
const SALT = 'quorate webhooks 1';
const KEY_BYTES = 32;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

export interface Credentials {
  readonly url: string;
  /** The signing secrets. Every request gets one signature per secret. */
  readonly secrets: readonly string[];
}

export interface KeyringOptions {
  readonly key: string;
  readonly formerKey: string | undefined;
  readonly randomBytes: (count: number) => Buffer;
}

export class Keyring {
  readonly #key: Buffer;
  readonly #former: Buffer | undefined;
  readonly #randomBytes: KeyringOptions['randomBytes'];

  constructor({ key, formerKey, randomBytes }: KeyringOptions) {
    this.#key = deriveKey(key);
    this.#former = formerKey === undefined || formerKey === key ? undefined : deriveKey(formerKey);
    this.#randomBytes = randomBytes;
  }

  encrypt(id: string, credentials: Credentials): string {
    const nonce = this.#randomBytes(NONCE_BYTES);
    const cipher = createCipheriv(CIPHER, this.#key, nonce).setAAD(Buffer.from(id));
    const text = [cipher.update(JSON.stringify(credentials)), cipher.final()];
    return PREFIX + Buffer.concat([nonce, cipher.getAuthTag(), ...text]).toString('base64url');
  }

  /** Decrypts credentials. Returns undefined if neither key encrypted this text for this webhook. */
  decrypt(id: string, sealed: string): Credentials | undefined {
    return decryptWith(this.#key, id, sealed) ?? this.#decryptWithFormerKey(id, sealed);
  }

  /** Re-encrypts credentials with the current key. Returns undefined unless they were encrypted with the former key. */
  reencrypt(id: string, sealed: string): string | undefined {
    const credentials = this.#decryptWithFormerKey(id, sealed);
    return credentials && this.encrypt(id, credentials);
  }

  #decryptWithFormerKey(id: string, sealed: string): Credentials | undefined {
    return this.#former && decryptWith(this.#former, id, sealed);
  }
}

function deriveKey(text: string): Buffer {
  return scryptSync(text, SALT, KEY_BYTES);
}

function decryptWith(key: Buffer, id: string, sealed: string): Credentials | undefined {
  const bytes = Buffer.from(sealed.slice(PREFIX.length), 'base64url');
  const start = NONCE_BYTES + TAG_BYTES;
  try {
    const cipher = createDecipheriv(CIPHER, key, bytes.subarray(0, NONCE_BYTES), {
      authTagLength: TAG_BYTES,
    });
    cipher.setAAD(Buffer.from(id)).setAuthTag(bytes.subarray(NONCE_BYTES, start));
    return JSON.parse(
      Buffer.concat([cipher.update(bytes.subarray(start)), cipher.final()]).toString(),
    ) as Credentials;
  } catch {
    // GCM throws if the key is wrong.
    return undefined;
  }
}
