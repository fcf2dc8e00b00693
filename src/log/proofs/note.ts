/**
 * Signed notes with Ed25519, as in C2SP signed-note 1.0.0. Keys are written as in Go's `sumdb/note`.
 *
 * ```
 *  note         text ‖ "\n" ‖ one or more lines "— " name " " base64(key id ‖ signature)
 *  public key   name "+" hex(key id) "+" base64(0x01 ‖ public key)
 *  private key  "PRIVATE+KEY+" name "+" hex(key id) "+" base64(0x01 ‖ seed)
 *  key id       the first 4 bytes of SHA-256(name ‖ "\n" ‖ 0x01 ‖ public key)
 * ```
 */
import { createPrivateKey, createPublicKey, hash, type KeyObject, sign, verify } from 'node:crypto';
import { decodeBase64, FormatError } from './lines.ts';

export const SEED_BYTES = 32;
const ED25519 = Buffer.of(1);
const ID_BYTES = 4;
const PRIVATE_PREFIX = 'PRIVATE+KEY+';
/** The DER that precedes the 32 bytes of a key (RFC 8410). */
const PKCS8_HEAD = Buffer.from('302e020100300506032b657004220420', 'hex');
const SPKI_HEAD = Buffer.from('302a300506032b6570032100', 'hex');
/** The specification requires verifiers to accept 16 signatures. Go accepts 100. */
const SIGNATURES_MAX = 100;

const KEY = /^([^\s+\p{C}]+)\+([0-9a-f]{8})\+(\S+)$/u;
const SIGNATURE = /^— ([^\s+]+) (\S+)$/u;

export interface PublicKey {
  readonly name: string;
  /** The key id, in hex. */
  readonly id: string;
  readonly text: string;
  readonly key: KeyObject;
}

export interface PrivateKey {
  readonly text: string;
  readonly key: KeyObject;
  readonly publicKey: PublicKey;
}

export interface Signature {
  readonly name: string;
  readonly id: string;
  readonly bytes: Buffer;
}

export interface Note {
  /** The signed text, with its final newline. */
  readonly text: string;
  readonly signatures: readonly Signature[];
}

export function isKeyName(name: string): boolean {
  return /^[^\s+\p{C}]{1,255}$/u.test(name);
}

function publicKeyOf(name: string, raw: Buffer): PublicKey {
  const typed = Buffer.concat([ED25519, raw]);
  const id = hash('sha256', Buffer.concat([Buffer.from(`${name}\n`), typed])).slice(
    0,
    2 * ID_BYTES,
  );
  const der = Buffer.concat([SPKI_HEAD, raw]);
  const key = createPublicKey({ key: der, format: 'der', type: 'spki' });
  return { name, id, key, text: `${name}+${id}+${typed.toString('base64')}` };
}

/** Derives a key from `SEED_BYTES` random bytes. */
export function derivePrivateKey(name: string, seed: Buffer): PrivateKey {
  const der = Buffer.concat([PKCS8_HEAD, seed]);
  const key = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' });
  const spki = createPublicKey(key).export({ format: 'der', type: 'spki' });
  const publicKey = publicKeyOf(name, spki.subarray(SPKI_HEAD.length));
  const typed = Buffer.concat([ED25519, seed]).toString('base64');
  return { key, publicKey, text: `${PRIVATE_PREFIX}${name}+${publicKey.id}+${typed}` };
}

function splitKey(text: string): { name: string; raw: Buffer } | undefined {
  const match = KEY.exec(text);
  if (match === null) return undefined;
  const typed = Buffer.from(String(match[3]), 'base64');
  if (typed.length !== 1 + SEED_BYTES) return undefined;
  return { name: String(match[1]), raw: typed.subarray(1) };
}

/** Returns undefined unless the text is an Ed25519 public key whose id is right. */
export function parsePublicKey(text: string): PublicKey | undefined {
  const parts = splitKey(text);
  const key = parts && publicKeyOf(parts.name, parts.raw);
  return key?.text === text ? key : undefined;
}

/** Returns undefined unless the text is an Ed25519 private key whose id is right. */
export function parsePrivateKey(text: string): PrivateKey | undefined {
  const parts = splitKey(text.slice(PRIVATE_PREFIX.length));
  const key = parts && derivePrivateKey(parts.name, parts.raw);
  return key?.text === text ? key : undefined;
}

/**
 * Parses a list of public keys, one per line. Empty lines and lines that begin with `#` are skipped.
 * @throws FormatError, which never quotes a line, because the line may be a private key.
 */
export function parsePublicKeys(text: string): readonly PublicKey[] {
  const keys = text.split(/\r*\n|\r/).flatMap((line, at) => keysInLine(line.trim(), at + 1));
  if (keys.length === 0) throw new FormatError('has no key');
  return keys;
}

function keysInLine(line: string, number: number): readonly PublicKey[] {
  if (/^(?:#|$)/.test(line)) return [];
  const key = parsePublicKey(line);
  if (key !== undefined) return [key];
  const found = line.includes(PRIVATE_PREFIX)
    ? 'a private key, which only nodes should have'
    : 'a text that is not a complete public key (NAME+ID+KEY)';
  throw new FormatError(`has in line ${number} ${found}`);
}

/** @param text must end in a newline */
export function signNote(text: string, { key, publicKey }: PrivateKey): string {
  const signature = sign(null, Buffer.from(text), key);
  const encoded = Buffer.concat([Buffer.from(publicKey.id, 'hex'), signature]).toString('base64');
  return `${text}\n— ${publicKey.name} ${encoded}\n`;
}

/**
 * Splits a note into its text and signatures, and verifies nothing.
 * @throws FormatError
 */
export function parseNote(note: string): Note {
  if (/[^\n\P{Cc}]/u.test(note)) throw new FormatError('has control characters');
  const end = note.lastIndexOf('\n\n');
  if (end < 0) throw new FormatError('has no empty line with a signature after it');
  const lines = note
    .slice(end + 2)
    .trimEnd()
    .split('\n');
  if (lines.length > SIGNATURES_MAX)
    throw new FormatError(`has more than ${SIGNATURES_MAX} signatures`);
  return { text: note.slice(0, end + 1), signatures: lines.map(parseSignature) };
}

function parseSignature(line: string): Signature {
  const match = SIGNATURE.exec(line);
  if (match === null)
    throw new FormatError(
      'has a last part that is not "— NAME SIGNATURE"; it is incomplete, or was not saved as UTF-8',
    );
  const bytes = decodeBase64(String(match[2]));
  if (bytes === undefined) throw new FormatError('has a signature that is not base64');
  const id = bytes.toString('hex', 0, ID_BYTES);
  return { name: String(match[1]), id, bytes: bytes.subarray(ID_BYTES) };
}

export interface SignatureCheck {
  /** The given keys whose signatures are valid. A note counts only if there is one, and none is invalid. */
  readonly valid: readonly PublicKey[];
  readonly invalid: readonly PublicKey[];
}

/** Verifies the signatures of the given keys. Signatures of other keys are ignored. */
export function checkSignatures(note: Note, keys: readonly PublicKey[]): SignatureCheck {
  const [valid, invalid] = [new Set<PublicKey>(), new Set<PublicKey>()];
  for (const { name, id, bytes } of note.signatures) {
    const known = keys.find((key) => key.name === name && key.id === id);
    if (known === undefined) continue;
    (verify(null, Buffer.from(note.text), known.key, bytes) ? valid : invalid).add(known);
  }
  return { valid: [...valid], invalid: [...invalid] };
}
