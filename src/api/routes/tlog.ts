/**
 * HTTP endpoints for the Merkle tree of a log. `/v1/tlog` and `/v1/groups/{group}/tlog` are URL prefixes in the sense
 * of C2SP tlog-tiles. The proofs that a client could compute from tiles are also served complete.
 */
import { z } from 'zod';
import { withTimeout } from '../../base/deadline.ts';
import { Compacted } from '../../log/format/log-error.ts';
import { proveConsistency, proveInclusion } from '../../log/proofs/audit-paths.ts';
import { parseCheckpoint } from '../../log/proofs/checkpoint.ts';
import {
  encodeBundle,
  formatProof,
  leadsToRoot,
  type StoredEntry,
} from '../../log/proofs/entry-proof.ts';
import { parseTilePath, sizeNeededFor } from '../../log/proofs/tiles.ts';
import { lastProvable } from '../../protocols/checkpoints/agreement.ts';
import type { SignedTree } from '../../protocols/checkpoints/group-tree.ts';
import type { TreeReader } from '../../protocols/checkpoints/tree-reader.ts';
import { TreeBehindError, TreeMismatchError } from '../../protocols/checkpoints/unavailable.ts';
import type { Group } from '../../protocols/group/group.ts';
import { content, type Endpoint, ok, refusal, type Reply } from '../endpoint/endpoint.ts';
import { COUNT, GROUP_NAME } from '../endpoint/fields.ts';
import { longQuery, notFound, type ReadRequest } from '../endpoint/query.ts';
import { ConsistencyProof } from '../responses/tlog.ts';
import { problem } from '../wire/problem.ts';

type Request<
  Params extends z.ZodRawShape = z.ZodRawShape,
  Query extends z.ZodRawShape = z.ZodRawShape,
> = ReadRequest<Params, Query>;
type AnyRequest = Pick<Request, 'serving' | 'group'> & { readonly query: object };

const TEXT_TYPE = 'text/plain';
/** A restore or a recreated group reuses the paths of tiles, so caches must not keep them. */
const TEXT = { 'content-type': `${TEXT_TYPE}; charset=utf-8`, 'cache-control': 'no-cache' };
const OCTETS = { ...TEXT, 'content-type': 'application/octet-stream' };

/** Returns a checkpoint that covers an applied index. Hashing goes on after the request has timed out. */
async function signThrough(
  { serving, group, query }: AnyRequest,
  index: number,
): Promise<SignedTree> {
  const { checkpoints, clock } = serving.node;
  const tree = checkpoints.treeOf(group);
  // Every read has this parameter.
  const { timeout: within } = query as { readonly timeout: number };
  const signed = await withTimeout(tree.signThrough(group, index), {
    clock,
    within,
    otherwise: undefined,
  });
  if (signed !== undefined) return signed;
  const { hashed } = tree;
  throw new TreeBehindError(`the tree has reached entry ${hashed} of ${index}`, {
    hashed,
    wanted: index,
  });
}

/** Returns a checkpoint of at least `size` leaves, or the newest one if the log is shorter. */
async function signSize(asked: AnyRequest, size: number): Promise<SignedTree> {
  const known = await signThrough(asked, 0);
  return known.size >= size ? known : signThrough(asked, lastProvable(asked.group));
}

function readerOf({ serving, group }: AnyRequest, { stored }: SignedTree): TreeReader {
  return serving.node.checkpoints.treeOf(group).reader(group, stored);
}

function withProblems<Asked>(
  reply: (asked: Asked) => Promise<Reply>,
): (asked: Asked) => Promise<Reply> {
  return (asked) => reply(asked).catch(toRefusal);
}

function toRefusal(error: unknown): Reply {
  if (error instanceof TreeBehindError)
    return refusal(
      problem('behind', `${error.message}; try again later, or ask another node`, error.progress),
    );
  if (error instanceof TreeMismatchError) return refusal(problem('conflict', error.message));
  if (!(error instanceof Compacted)) throw error;
  const detail = `${error.message}, and their hashes with them; ask a node that keeps more of the log`;
  return refusal(problem('compacted', detail, { oldest: error.oldest }));
}

async function checkpoint(asked: Request): Promise<Reply> {
  return content((await signThrough(asked, lastProvable(asked.group))).text, TEXT);
}

const TILE = {
  path: z
    .string()
    .describe(
      'The level or `entries`, the index, and the width of a partial tile, such as `0/x001/234.p/7`.',
    ),
};

async function tile(asked: Request<typeof TILE>): Promise<Reply> {
  const wanted = parseTilePath(asked.params.path);
  if (wanted === undefined)
    return notFound('such tile', 'send a path such as 0/x001/234, 1/000.p/7 or entries/005');
  const signed = await signSize(asked, sizeNeededFor(wanted));
  if (signed.size < sizeNeededFor(wanted))
    return notFound('such tile yet', `the tree has ${signed.size} leaves`);
  const reader = readerOf(asked, signed);
  const bytes = wanted.isBundle
    ? encodeBundle(await reader.records(wanted))
    : await reader.read(wanted);
  return content(bytes, OCTETS);
}

const ENTRY = { index: COUNT.describe('The index of the entry.') };

async function provableEntry(group: Group, index: number): Promise<StoredEntry | undefined> {
  return index > lastProvable(group) ? undefined : group.history.entry(index);
}

async function proof(asked: Request<typeof ENTRY>): Promise<Reply> {
  const {
    group,
    params: { index },
  } = asked;
  const entry = await provableEntry(group, index);
  if (entry === undefined)
    return notFound(`entry ${index} yet`, `the newest entry here is ${lastProvable(group)}`);
  const signed = await signThrough(asked, index);
  const position = index - signed.origin.first;
  if (position < 0)
    return notFound(`proof of entry ${index}`, `the tree begins at entry ${signed.origin.first}`);
  const hashes = await proveInclusion(readerOf(asked, signed).read, position, signed.size);
  const made = { entry, position, hashes };
  if (!leadsToRoot({ ...made, checkpoint: parseCheckpoint(signed.text) }))
    throw new TreeMismatchError(index, index);
  return content(formatProof({ ...made, checkpoint: signed.text }), TEXT);
}

const SIZES = {
  from: COUNT.describe('The size of the older tree: the second line of its checkpoint.'),
  to: COUNT.describe('The size of the newer tree.'),
};

async function consistency(asked: Request<z.ZodRawShape, typeof SIZES>): Promise<Reply> {
  const { from, to } = asked.query;
  const signed = await signSize(asked, to);
  if (from > to || to > signed.size)
    return notFound(`proof from size ${from} to ${to}`, `send from ≤ to ≤ ${signed.size}`);
  const hashes = await proveConsistency(readerOf(asked, signed).read, from, to);
  return ok({ from, to, hashes: hashes.map((hash) => hash.toString('base64')) });
}

function producing<const Params extends z.ZodRawShape>(
  type: string,
  spec: Parameters<typeof longQuery<Params, z.ZodRawShape>>[0],
): Endpoint {
  return { ...longQuery(spec), produces: [type] };
}

const SHARED = { consistency: 'local', problems: ['compacted', 'conflict', 'not-found'] } as const;
type GroupParams = { readonly group?: z.ZodString };

/** Defines the endpoints for `main` or for a named group. `suffix` makes their operation ids unique. */
function tlogOf(base: string, whose: GroupParams, suffix: string): readonly Endpoint[] {
  return [
    producing(TEXT_TYPE, {
      ...SHARED,
      path: `${base}/checkpoint`,
      operation: `getCheckpoint${suffix}`,
      summary: 'Get a signed checkpoint of all entries that the node has applied, as text.',
      params: whose,
      reply: withProblems(checkpoint),
    }),
    producing(OCTETS['content-type'], {
      ...SHARED,
      path: `${base}/tile/{path}`,
      operation: `getTile${suffix}`,
      summary: 'Get up to 256 hashes of the Merkle tree, as bytes.',
      params: { ...whose, ...TILE },
      reply: withProblems(tile),
    }),
    producing(TEXT_TYPE, {
      ...SHARED,
      path: `${base}/proof/{index}`,
      operation: `getProof${suffix}`,
      summary: 'Get an entry with the proof that a signed checkpoint covers it, as text.',
      params: { ...whose, ...ENTRY },
      reply: withProblems(proof),
    }),
    longQuery({
      ...SHARED,
      path: `${base}/consistency`,
      operation: `getConsistencyProof${suffix}`,
      summary: 'Get the proof that a newer tree continues an older one.',
      response: ConsistencyProof,
      params: whose,
      query: SIZES,
      reply: withProblems(consistency),
    }),
  ];
}

export const TLOG: readonly Endpoint[] = [
  producing(TEXT_TYPE, {
    path: '/v1/tlog/key',
    operation: 'getCheckpointKey',
    summary: 'Get the public key with which this node signs checkpoints, as text.',
    consistency: 'local',
    reply: async ({ serving }) =>
      content(`${(await serving.node.checkpoints.publicKey()).text}\n`, TEXT),
  }),
  ...tlogOf('/v1/tlog', {}, ''),
  ...tlogOf('/v1/groups/{group}/tlog', { group: GROUP_NAME }, 'OfGroup'),
];
