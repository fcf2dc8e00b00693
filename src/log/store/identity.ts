/**
 * Whose store this is. A store of another cluster or node is refused, so that a directory mounted in the
 * wrong place cannot vote twice or mix histories. `storeId` is drawn anew for every store: a node that
 * lost its disk and begins again is not the voter it was.
 *
 * ```
 * key    n
 * value  [4: crc32 of key ‖ rest][JSON {clusterId, nodeId, storeId, formatVersion, createdAt, isJoining?, isTaken?}]
 * ```
 *
 * Members of a group, votes and answers name a node *and* its store. A node that lost its disk has a new store, so
 * nobody counts the promises of the old one, and the node needs no special recovery mode: it joins as a learner and
 * becomes a voter again once it holds what the others hold.
 */
import { damaged, LogFault } from '../format/fault.ts';
import { IDENTITY_KEY } from './keys.ts';
import { sealed, unseal } from '../format/checked-value.ts';
import type { Store } from './store.ts';
import type { Milliseconds } from '../../base/time.ts';

/**
 * The format of the keys and values that this build writes into a new store. In 1, keys lay in LevelDB as they are; in
 * 2 they are interleaved (`interleaving.ts`). A store keeps its format for as long as it lives.
 */
export const FORMAT_VERSION = 2;

/** The cluster of a store that belongs to none yet: it will found one, or join one. */
export const NO_CLUSTER = '';

export interface Identity {
  readonly clusterId: string;
  readonly nodeId: string;
  readonly storeId: string;
  readonly formatVersion: number;
  readonly createdAt: Milliseconds;
  /** It is not yet in its cluster what it wants to be: another life of the node goes on asking. */
  readonly isJoining?: boolean;
  /** Its cluster took it in when it asked: where it is no member any more, it was removed. */
  readonly isTaken?: boolean;
}

/** Who wants the store. */
export interface Claim {
  readonly nodeId: string;
  /** Undefined: whatever cluster the store belongs to, or a new one. */
  readonly clusterId: string | undefined;
  /** An empty store begins a cluster of its own; else it belongs to none until it is told. */
  readonly isNewCluster?: boolean | undefined;
  readonly drawId: () => string;
  readonly now: Milliseconds;
}

/**
 * @returns the identity of the store, or nothing in an empty one
 * @throws LogFault `damaged`, or `newer-format`: whoever reads on would take the store for an empty one
 */
export async function readIdentity(store: Store): Promise<Identity | undefined> {
  const value = await store.get(IDENTITY_KEY);
  if (value === undefined) return undefined;
  const payload = unseal(IDENTITY_KEY, value);
  if (payload === undefined) throw damaged('the identity of the store is damaged');
  const identity = JSON.parse(payload.toString()) as Identity;
  assertReadable(identity.formatVersion);
  return identity;
}

/** Gives an empty store its identity. Durable when it resolves. */
export async function foundIdentity(store: Store, claim: Claim): Promise<Identity> {
  const identity: Identity = {
    clusterId: claim.clusterId ?? newCluster(claim),
    nodeId: claim.nodeId,
    storeId: claim.drawId(),
    formatVersion: FORMAT_VERSION,
    createdAt: claim.now,
    ...(claim.isNewCluster === false ? { isJoining: true } : {}),
  };
  await writeIdentity(store, identity);
  return identity;
}

function newCluster({ isNewCluster, drawId }: Claim): string {
  return isNewCluster === false ? NO_CLUSTER : drawId();
}

/** The identity once a cluster has taken the store in. */
export function taken(identity: Identity): Identity {
  return identity.isTaken === true ? identity : { ...identity, isTaken: true };
}

/** The identity once the store has its place in a cluster, for good. @throws LogFault `foreign-store` */
export function belonging(identity: Identity, clusterId: string): Identity {
  if (identity.clusterId === clusterId) return identity;
  if (identity.clusterId !== NO_CLUSTER) throw foreign('cluster', identity.clusterId, clusterId);
  return { ...identity, clusterId };
}

/** The identity once the store is in its cluster what it asked to be. */
export function arrived(identity: Identity): Identity {
  return identity.isJoining === true ? { ...identity, isJoining: false } : identity;
}

async function writeIdentity(store: Store, identity: Identity): Promise<void> {
  const writes = store.batch();
  writes.put(IDENTITY_KEY, identityValue(identity));
  await writes.write({ sync: true });
}

export function identityValue(identity: Identity): Buffer {
  return sealed(IDENTITY_KEY, Buffer.from(JSON.stringify(identity)));
}

/** @throws LogFault `foreign-store` where the store is not the claimant's. */
export function assertClaim(identity: Identity, claim: Claim): void {
  const { nodeId, clusterId = identity.clusterId } = claim;
  if (identity.nodeId !== nodeId) throw renamed(identity.nodeId, nodeId);
  if (!isOf(identity, clusterId)) throw foreign('cluster', identity.clusterId, clusterId);
}

/** A store that belongs to no cluster yet is free for any. */
function isOf(identity: Identity, clusterId: string): boolean {
  return [clusterId, NO_CLUSTER].includes(identity.clusterId);
}

function assertReadable(format: number): void {
  if (format <= FORMAT_VERSION) return;
  throw new LogFault(
    'newer-format',
    `the store has format ${format}, this build reads up to ${FORMAT_VERSION}; start a newer build`,
  );
}

function foreign(what: string, owner: string, claimant: string, remedy = RIGHT_PLACE): LogFault {
  return new LogFault(
    'foreign-store',
    `the store belongs to ${what} ${owner}, not to ${claimant}; ${remedy}`,
  );
}

const RIGHT_PLACE = 'name the right directory with --data-dir';

/** A node that is not told its name takes that of its host, which may have another by now. */
function renamed(owner: string, claimant: string): LogFault {
  return foreign('node', owner, claimant, `start it with --node-id ${owner}, or ${RIGHT_PLACE}`);
}
