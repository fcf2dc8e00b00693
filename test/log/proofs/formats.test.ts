/** Trees, proofs, notes and paths. `test/end-to-end/proofs` gives the same output to Go's verifier. */
import { describe, expect, test } from 'vitest';
import {
  isConsistent,
  isIncluded,
  proveConsistency,
  proveInclusion,
} from '../../../src/log/proofs/audit-paths.ts';
import { parseCheckpoint, signCheckpoint } from '../../../src/log/proofs/checkpoint.ts';
import { leafHash, MerkleRoot } from '../../../src/log/proofs/merkle.ts';
import {
  checkSignatures,
  derivePrivateKey,
  parseNote,
  parsePrivateKey,
  parsePublicKeys,
  signNote,
} from '../../../src/log/proofs/note.ts';
import { parseTilePath, type ReadTile, subtreeRoot } from '../../../src/log/proofs/tiles.ts';
import { Tree } from '../../../src/log/proofs/tree.ts';
import { TreeFiles } from '../../../src/log/store/tree-files.ts';
import { temporaryFolder } from '../../support/folder.ts';

const dataOf = (position: number): Buffer => Buffer.from(`leaf ${position}`);
const leafAt = (position: number): Buffer => leafHash(dataOf(position));

/** Three levels of tiles. */
const SIZE = 66_000;
const tree = new Tree(1);
for (let position = 0; position < SIZE; position++) tree.append(leafAt(position));

const read: ReadTile = async (tile) =>
  tree.tile(tile) ??
  Buffer.concat(Array.from({ length: tile.width }, (_, at) => leafAt(tile.index * 256 + at)));
const headOf = async (size: number) => ({ size, root: await subtreeRoot(read, 0, size) });

const SIZES = [1, 2, 3, 7, 8, 255, 256, 257, 512, 700, 65_535, 65_536, 65_537, SIZE];
const PAIRS = SIZES.flatMap((size) =>
  SIZES.filter((each) => each <= size).map((each) => [each, size] as const),
);

/** Every way to change, drop or add one hash. */
function alterations(hashes: readonly Buffer[]): readonly (readonly Buffer[])[] {
  const other = leafAt(-1);
  const changed = hashes.flatMap((_, at) => [hashes.with(at, other), hashes.toSpliced(at, 1)]);
  return [...changed, [...hashes, other]];
}

describe('a tree of tiles', () => {
  test('has the root of RFC 6962 at every size', async () => {
    const plain = new MerkleRoot();
    expect(await new Tree(1).root()).toEqual(plain.root());
    for (let size = 1; size <= SIZE; size++) {
      plain.add(dataOf(size - 1));
      if (SIZES.includes(size)) expect((await headOf(size)).root).toEqual(plain.root());
    }
    expect(await tree.root()).toEqual(plain.root());
  });

  test('proves inclusion, and no altered proof passes', async () => {
    for (const [count, size] of PAIRS) {
      const leaf = { position: count - 1, hash: leafAt(count - 1) };
      const [head, hashes] = [await headOf(size), await proveInclusion(read, count - 1, size)];
      expect(isIncluded(leaf, head, hashes)).toBe(true);
      expect(isIncluded({ ...leaf, position: count }, head, hashes)).toBe(false);
      expect(alterations(hashes).filter((each) => isIncluded(leaf, head, each))).toEqual([]);
    }
  });

  test('proves consistency, and no altered proof passes', async () => {
    for (const [from, to] of PAIRS) {
      const [older, newer] = [await headOf(from), await headOf(to)];
      const hashes = await proveConsistency(read, from, to);
      expect(isConsistent(older, newer, hashes)).toBe(true);
      expect(isConsistent({ ...older, root: leafAt(-1) }, newer, hashes)).toBe(false);
      expect(isConsistent(older, { ...newer, root: leafAt(-1) }, hashes)).toBe(false);
      expect(alterations(hashes).filter((each) => isConsistent(older, newer, each))).toEqual([]);
    }
  });

  test('continues after it was stored and loaded, across a full tile of level 1', async () => {
    const [directory, group] = [await temporaryFolder(), { id: 'main', incarnation: 0 }];
    const origin = { cluster: 'c', group, history: 'c', first: 1 };
    let stored = {
      origin,
      tree: await Tree.copy(read, 1, 65_280),
      edges: new Map([[3, leafAt(768)]]),
    };
    for (const size of [65_280, 65_535, 65_536, SIZE]) {
      while (stored.tree.size < size) stored.tree.append(leafAt(stored.tree.size));
      await new TreeFiles(directory, group).save(stored);
      stored = (await new TreeFiles(directory, group).load())!;
      expect(await stored.tree.root()).toEqual((await headOf(size)).root);
    }
    expect(stored).toMatchObject({ origin, edges: new Map([[3, leafAt(768)]]) });
  });
});

test('tile paths are read only in their canonical form', () => {
  expect(parseTilePath('2/x001/x234/067.p/9')).toEqual({
    isBundle: false,
    level: 2,
    index: 1_234_067,
    width: 9,
  });
  expect(parseTilePath('entries/000')).toEqual({ isBundle: true, level: 0, index: 0, width: 256 });
  const wrong = [
    '0/1',
    '00/001',
    '64/000',
    '0/x000/001',
    '0/001/002',
    '0/000.p/0',
    '0/000.p/256',
    '0/000.p/01',
    '',
  ];
  expect(wrong.filter((path) => parseTilePath(path) !== undefined)).toEqual([]);
});

describe('a signed note', () => {
  const [key, other] = [1, 2].map((seed) => derivePrivateKey('fleet', Buffer.alloc(32, seed)));

  test('counts only signatures of the given keys, even under the same name', () => {
    const note = signNote('text\n', key!);
    const check = (text: string, by = key!) => checkSignatures(parseNote(text), [by.publicKey]);
    expect(check(note)).toEqual({ valid: [key!.publicKey], invalid: [] });
    expect(check(note, other)).toEqual({ valid: [], invalid: [] });
    expect(check(note.replace('text', 'test'))).toEqual({ valid: [], invalid: [key!.publicKey] });
  });

  test('has keys whose id exposes a typing error, and errors never quote a private key', () => {
    expect(parsePrivateKey(key!.text)?.publicKey.text).toBe(key!.publicKey.text);
    expect(parsePrivateKey(key!.text.replace('fleet', 'fleat'))).toBeUndefined();
    expect(parsePrivateKey(key!.publicKey.text)).toBeUndefined();
    expect(() => parsePublicKeys(`# ours\n${key!.text}`)).toThrow(
      /^has in line 2 a private key, which only nodes should have$/,
    );
  });

  test('carries any cluster and group name in an origin without spaces', () => {
    const group = { id: 'job/ä 7+%@', incarnation: 2 ** 53 - 1 };
    const head = {
      origin: { cluster: 'a b', group, history: 'x/y:3', first: 9 },
      size: 4,
      root: leafAt(0),
    };
    const text = signCheckpoint(head, key!);
    expect(text.split('\n')[0]).toMatch(/^[^\s+]+$/);
    expect(parseCheckpoint(text)).toMatchObject(head);
  });
});
