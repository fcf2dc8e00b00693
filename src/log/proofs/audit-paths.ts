/** Builds and checks the inclusion and consistency proofs of RFC 6962 §2.1. Hashes are ordered from leaf to root. */
import { leftSize, nodeHash } from './merkle.ts';
import { type ReadTile, subtreeRoot } from './tiles.ts';

/** The leaves from `from` up to, but not including, `to`. */
interface Span {
  readonly from: number;
  readonly to: number;
}

/** A node of a tree, and the siblings on the way from it to the root. */
interface Path {
  readonly node: Span;
  readonly siblings: readonly Span[];
}

/** Walks from the root towards a leaf until `isEnd` holds for a node. */
function descend(size: number, leaf: number, isEnd: (node: Span) => boolean): Path {
  const siblings: Span[] = [];
  let node = { from: 0, to: size };
  while (!isEnd(node)) {
    const middle = node.from + leftSize(node.to - node.from);
    const [left, right] = [
      { from: node.from, to: middle },
      { from: middle, to: node.to },
    ];
    siblings.unshift(leaf < middle ? right : left);
    node = leaf < middle ? left : right;
  }
  return { node, siblings };
}

function inclusionPath(leaf: number, size: number): Path {
  return descend(size, leaf, ({ from, to }) => to - from === 1);
}

/** Returns the path from the largest node that ends where the older tree ends. */
function consistencyPath(older: number, size: number): Path {
  return descend(size, older - 1, ({ to }) => to === older);
}

async function rootsOf(read: ReadTile, spans: readonly Span[]): Promise<Buffer[]> {
  const roots: Buffer[] = [];
  for (const { from, to } of spans) roots.push(await subtreeRoot(read, from, to));
  return roots;
}

/** Hashes upwards from a node. Skips the siblings that begin at or after `size`. */
function climb(start: Buffer, path: Path, hashes: readonly Buffer[], size: number): Buffer {
  return path.siblings.reduce((hash, { from }, at) => {
    const sibling = hashes[at] as Buffer;
    if (from >= size) return hash;
    return from < path.node.from ? nodeHash(sibling, hash) : nodeHash(hash, sibling);
  }, start);
}

/** @param leaf must be below `size` */
export function proveInclusion(read: ReadTile, leaf: number, size: number): Promise<Buffer[]> {
  return rootsOf(read, inclusionPath(leaf, size).siblings);
}

/** @param older must be from 1 to `size` */
export function proveConsistency(read: ReadTile, older: number, size: number): Promise<Buffer[]> {
  const { node, siblings } = consistencyPath(older, size);
  // A node that begins at leaf 0 is the older root, which the verifier has.
  return rootsOf(read, node.from === 0 ? siblings : [node, ...siblings]);
}

interface Head {
  readonly size: number;
  readonly root: Buffer;
}

/** Reports whether `hashes` prove that the tree has this leaf hash at this position. */
export function isIncluded(
  leaf: { readonly position: number; readonly hash: Buffer },
  { size, root }: Head,
  hashes: readonly Buffer[],
): boolean {
  if (leaf.position >= size) return false;
  const path = inclusionPath(leaf.position, size);
  return (
    hashes.length === path.siblings.length && climb(leaf.hash, path, hashes, size).equals(root)
  );
}

/** Reports whether `hashes` prove that the older tree, which must not be empty, is a prefix of the newer tree. */
export function isConsistent(older: Head, newer: Head, hashes: readonly Buffer[]): boolean {
  if (older.size < 1 || older.size > newer.size) return false;
  const path = consistencyPath(older.size, newer.size);
  const all = path.node.from === 0 ? [older.root, ...hashes] : hashes;
  return [older, newer].every(
    ({ size, root }) =>
      all.length === path.siblings.length + 1 &&
      climb(all[0] as Buffer, path, all.slice(1), size).equals(root),
  );
}
