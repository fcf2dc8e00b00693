/**
 * Reads the hashes that a node has stored. They are not trusted: an audit uses them only in place of trimmed entries,
 * and to suggest where a log was changed.
 */
import { parseCheckpoint } from '../../../log/proofs/checkpoint.ts';
import type { ReadTile } from '../../../log/proofs/tiles.ts';
import { Tree } from '../../../log/proofs/tree.ts';
import { readEdge, TreeFiles } from '../../../log/store/tree-files.ts';
import { withNode } from '../../terminal/connection.ts';
import type { Invocation } from '../../terminal/screen.ts';
import { whileHashing } from './hashing-progress.ts';
import type { LogOptions } from '../sources/open-log.ts';
import type { LogSource } from '../sources/source.ts';

/** Returns the first `size` leaves of the node's tree, which must begin at entry `first`. Throws if it cannot. */
export type CopyTree = (first: number, size: number) => Promise<Tree>;

export function storedHashesOf(
  invocation: Invocation,
  options: LogOptions,
  source: LogSource,
): CopyTree {
  return source.live === undefined ? inDirectory(source) : atNode(invocation, options, source.name);
}

function inDirectory({ name, evidence }: LogSource): CopyTree {
  return async (first, size) => {
    const files = new TreeFiles(name, evidence.group);
    const stored = await files.load();
    if (stored === undefined) throw new Error(`${files.directory} has no tree`);
    const { tree, edges } = stored;
    assertFirst(tree.first, first);
    if (tree.size < size) throw new Error(`the stored tree ends at entry ${tree.next - 1}`);
    const read: ReadTile = async (tile) => readEdge(edges, tile) ?? tree.read(tile);
    return Tree.copy(read, first, size);
  };
}

function atNode(invocation: Invocation, { group, token }: LogOptions, url: string): CopyTree {
  const node = { url: [url], ...(token !== undefined && { token }) };
  return (first, size) =>
    withNode(invocation, node, async ({ client: { proofs }, call, screen }) => {
      const local = { ...call, consistency: 'local' } as const;
      const text = await whileHashing(screen, () => proofs.checkpoint({ group }, local));
      assertFirst(parseCheckpoint(text).origin.first, first);
      return Tree.copy(
        async (tile) => Buffer.from(await proofs.tile({ ...tile, group }, call)),
        first,
        size,
      );
    });
}

function assertFirst(found: number, wanted: number): void {
  if (found !== wanted)
    throw new Error(`the tree of this node begins at entry ${found}, not at ${wanted}`);
}
