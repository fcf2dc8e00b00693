/**
 * Copies the hashes of entries that this node does not have from a peer. A node that got a snapshot in place of
 * entries needs them to continue the same tree as its peers.
 *
 * ```
 *  ["tree",      "tree", 0, group, incarnation, floor]                ─▶ ["offer", first, size] | ["later"] | ["none"]
 *  ["tree-tile", "tree", 0, group, incarnation, level, index, width]  ─▶ [hashes]
 * ```
 *
 * The requests begin like those for a group `tree`, so earlier releases answer `unknown-group` and log nothing.
 */
import type { GroupId } from '../../log/format/group.ts';
import { type Tile, tilesOfLevel } from '../../log/proofs/tiles.ts';
import { Tree } from '../../log/proofs/tree.ts';
import type { Fields } from '../transport/fields.ts';
import type { NodeRpc } from '../transport/router.ts';

const OFFER_TOPIC = 'tree';
const TILE_TOPIC = 'tree-tile';
const NO_GROUP = ['tree', 0] as const;

/** A peer can serve the first `size` leaves of its tree, which cover the requested floor. */
export interface Offer {
  readonly first: number;
  readonly size: number;
}

/** `later`: the peer is still hashing. `none`: it cannot have the hashes. `silent`: it does not respond. */
export type NoOffer = 'later' | 'none' | 'silent';

export interface TreeSource {
  offer(group: GroupId, floor: number): Promise<Offer | NoOffer>;
  tile(group: GroupId, tile: Tile): Promise<Buffer>;
}

export function serveTrees(rpc: NodeRpc, source: TreeSource): void {
  rpc.handle(OFFER_TOPIC, async (_from, request) => {
    const offer = await source.offer(groupIn(request), request.uint());
    return typeof offer === 'string' ? [offer] : ['offer', offer.first, offer.size];
  });
  rpc.handle(TILE_TOPIC, async (_from, request) => {
    const group = groupIn(request);
    const tile = { level: request.uint(), index: request.uint(), width: request.uint() };
    return [await source.tile(group, tile)];
  });
}

function groupIn(request: Fields): GroupId {
  request.text();
  request.uint();
  return { id: request.text(), incarnation: request.uint() };
}

export interface CopyRequest {
  readonly rpc: NodeRpc;
  readonly peers: readonly string[];
  readonly group: GroupId;
  /** The last index that this node's log does not have. */
  readonly floor: number;
  /** The tree that ends below the floor, if this node has one. A copy must not contradict it. */
  readonly own: Tree | undefined;
}

interface PeerOffer extends Offer {
  readonly peer: string;
}

/** Copies the tree that reaches furthest back, or returns the most hopeful reason why there is none. */
export async function copyTree(request: CopyRequest): Promise<Tree | NoOffer> {
  const answers = await Promise.all(request.peers.map((peer) => requestOffer(request, peer)));
  const offers = answers.filter((answer) => typeof answer !== 'string');
  for (const offer of offers.toSorted((one, other) => one.first - other.first)) {
    const tree = await fetchTree(request, offer);
    if (tree !== undefined) return tree;
  }
  return offers.length > 0 ? 'later' : mostHopeful(answers);
}

function mostHopeful(answers: readonly (PeerOffer | NoOffer)[]): NoOffer {
  return (['later', 'silent'] as const).find((reason) => answers.includes(reason)) ?? 'none';
}

function ask(
  { rpc, group }: CopyRequest,
  nodeId: string,
  topic: string,
  values: readonly number[],
): Promise<Fields> {
  return rpc.askNode({ nodeId }, topic, [...NO_GROUP, group.id, group.incarnation, ...values]);
}

async function requestOffer(request: CopyRequest, peer: string): Promise<PeerOffer | NoOffer> {
  try {
    const answer = await ask(request, peer, OFFER_TOPIC, [request.floor]);
    const kind = answer.text();
    if (kind === 'offer') return { peer, first: answer.uint(), size: answer.uint() };
    return kind === 'later' ? 'later' : 'none';
  } catch {
    return 'silent';
  }
}

/** Returns undefined if the peer fails meanwhile, or if its tree contradicts this node's. */
async function fetchTree(
  request: CopyRequest,
  { peer, first, size }: PeerOffer,
): Promise<Tree | undefined> {
  const read = async ({ level, index, width }: Tile): Promise<Buffer> =>
    (await ask(request, peer, TILE_TOPIC, [level, index, width])).bytes();
  const tree = await Tree.copy(read, first, size).catch(() => undefined);
  return tree === undefined || contradicts(tree, request.own) ? undefined : tree;
}

function contradicts(copy: Tree, own: Tree | undefined): boolean {
  if (own?.first !== copy.first) return false;
  const hexIn = (tree: Tree, tile: Tile): string | undefined => tree.tile(tile)?.toString('hex');
  return tilesOfLevel(1, own.size).some((tile) => hexIn(own, tile) !== hexIn(copy, tile));
}
