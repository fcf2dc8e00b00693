/**
 * Merkle tree hashes as defined in RFC 6962 §2.1. A leaf is SHA-256(0x00 ‖ data), a node is SHA-256(0x01 ‖ left ‖
 * right), and the root of an empty tree is the SHA-256 of the empty string. In a tree of n leaves, the size of the left
 * subtree is the largest power of two below n.
 *
 * `MerkleRoot` consumes leaves in order and keeps one hash per complete subtree (a compact range), so the root of a
 * million rows needs memory for only twenty hashes.
 */
import { hash } from 'node:crypto';

const LEAF = 0;
const NODE = 1;
export const HASH_BYTES = 32;

/** A hash as a string of 32 characters, one per byte. Creating it is five times as fast as creating a Buffer. */
type HashText = string;

const NOTHING = Buffer.alloc(0);
const HASH_OF_NOTHING: HashText = hashOf(NOTHING);

/** A scratch buffer for the input of a leaf hash. It grows to fit the longest leaf. */
let leaf = Buffer.alloc(1_024);
const pair = Buffer.alloc(1 + 2 * HASH_BYTES, NODE);

function hashOfLeaf(head: Uint8Array, rest: Uint8Array): HashText {
  const length = 1 + head.length + rest.length;
  if (length > leaf.length) leaf = Buffer.alloc(2 * length);
  leaf[0] = LEAF;
  leaf.set(head, 1);
  leaf.set(rest, 1 + head.length);
  return hashOf(leaf.subarray(0, length));
}

function hashOfNode(left: HashText, right: HashText): HashText {
  pair.write(left, 1, 'latin1');
  pair.write(right, 1 + HASH_BYTES, 'latin1');
  return hashOf(pair);
}

function hashOf(bytes: Buffer): HashText {
  return hash('sha256', bytes, 'binary');
}

function bytesOf(text: HashText): Buffer {
  return Buffer.from(text, 'latin1');
}

export function leafHash(data: Uint8Array): Buffer {
  return bytesOf(hashOfLeaf(data, NOTHING));
}

export function nodeHash(left: Buffer, right: Buffer): Buffer {
  return bytesOf(hashOfNode(left.toString('latin1'), right.toString('latin1')));
}

/** Returns the number of leaves in the left subtree of a tree that has at least two leaves. */
export function leftSize(size: number): number {
  let left = 1;
  while (2 * left < size) left *= 2;
  return left;
}

/** Returns the root above concatenated hashes, which are leaves or the roots of complete subtrees of one size. */
export function rootOfHashes(hashes: Buffer): Buffer {
  return bytesOf(hashes.length === 0 ? HASH_OF_NOTHING : rootOfText(hashes.toString('latin1')));
}

function rootOfText(hashes: string): HashText {
  if (hashes.length === HASH_BYTES) return hashes;
  const middle = leftSize(hashes.length / HASH_BYTES) * HASH_BYTES;
  return hashOfNode(rootOfText(hashes.slice(0, middle)), rootOfText(hashes.slice(middle)));
}

interface Subtree {
  readonly leaves: number;
  readonly hash: HashText;
}

export class MerkleRoot {
  /** The complete subtrees from left to right, in decreasing size. */
  readonly #edge: Subtree[] = [];

  /** Adds the next leaf, whose content is `data` followed by `rest`. */
  add(data: Uint8Array, rest: Uint8Array = NOTHING): void {
    let right: Subtree = { leaves: 1, hash: hashOfLeaf(data, rest) };
    for (let left = this.#edge.at(-1); left?.leaves === right.leaves; left = this.#edge.at(-1)) {
      right = { leaves: left.leaves * 2, hash: hashOfNode(left.hash, right.hash) };
      this.#edge.pop();
    }
    this.#edge.push(right);
  }

  /** Returns the root of the leaves added so far. More leaves may be added afterwards. */
  root(): Buffer {
    const last = this.#edge.at(-1);
    const rest = this.#edge.slice(0, -1);
    const root = rest.reduceRight(
      (right, left) => hashOfNode(left.hash, right),
      last?.hash ?? HASH_OF_NOTHING,
    );
    return bytesOf(root);
  }
}
