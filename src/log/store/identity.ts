/**
 * The identity of a store. A store of another cluster or node is rejected, so that a wrongly mounted directory cannot
 * cause a double vote or mix histories. Each new store gets a newly generated `storeId`.
 *
 * ```
 * key    n
 * value  [4: crc32 of key ‖ rest][JSON {clusterId, nodeId, storeId, formatVersion, createdAt, isJoining?, isTaken?,
 *                                       engine?}]
 * ```
 *
 * Group members, votes and responses identify both a node and its store. A node that lost its disk has a new store, so
 * the votes and acknowledgements of the old store do not count for it. The node needs no special recovery mode: it
 * joins as a learner and becomes a voter again once it has caught up.
 */
import { damageError, LogError } from '../format/log-error.ts';
import { IDENTITY_KEY } from './keys.ts';
import { withChecksum, readCheckedValue } from '../format/checked-value.ts';
import type { Store } from './store.ts';
import type { Milliseconds } from '../../base/time.ts';

/**
 * The format version of new stores. Format 1 writes keys to LevelDB unchanged, and format 2 interleaves them
 * (`interleaving.ts`). An existing store never changes the layout of its keys.
 */
export const FORMAT_VERSION = 2;

/**
 * The format of a store of a cluster on etcd. Its keys are those of format 2. The number keeps out the builds that
 * would run Raft on it.
 */
const ETCD_FORMAT = 3;

/** The cluster id of a store that has not yet founded or joined a cluster. */
export const NO_CLUSTER = '';

export interface Identity {
  readonly clusterId: string;
  readonly nodeId: string;
  readonly storeId: string;
  readonly formatVersion: number;
  readonly createdAt: Milliseconds;
  /** True until the store has its requested role in the cluster. After a restart, the node continues to join. */
  readonly isJoining?: boolean;
  /** True once the cluster has accepted the store's join request. If such a store is not a member, it was removed. */
  readonly isTaken?: boolean;
  /** Set if etcd orders the entries of this store. No other engine may then append to it. */
  readonly engine?: 'etcd';
}

/** The identity that a node expects of its store, and the inputs for creating a new identity. */
export interface IdentityClaim {
  readonly nodeId: string;
  /** The expected cluster id. If undefined, any cluster is accepted, and an empty store may get a new cluster id. */
  readonly clusterId: string | undefined;
  /** Whether an empty store founds a new cluster. If false, the store has no cluster until it joins one. */
  readonly isNewCluster?: boolean | undefined;
  /** The engine of the store that a new store continues. */
  readonly engine?: Identity['engine'];
  readonly drawId: () => string;
  readonly now: Milliseconds;
}

/**
 * Returns the identity of the store, or undefined if it has none.
 * @throws LogError `damaged` or `newer-format`. Continuing could mistake the store for an empty store.
 */
export async function readIdentity(store: Store): Promise<Identity | undefined> {
  const value = await store.get(IDENTITY_KEY);
  if (value === undefined) return undefined;
  const payload = readCheckedValue(IDENTITY_KEY, value);
  if (payload === undefined) throw damageError('the identity of the store is damaged');
  const identity = JSON.parse(payload.toString()) as Identity;
  assertReadable(identity);
  return identity;
}

/** Creates and writes the identity of a new store. Resolves when it is durable. */
export async function createIdentity(store: Store, claim: IdentityClaim): Promise<Identity> {
  const identity: Identity = {
    clusterId: claim.clusterId ?? newCluster(claim),
    nodeId: claim.nodeId,
    storeId: claim.drawId(),
    formatVersion: FORMAT_VERSION,
    createdAt: claim.now,
    ...(claim.isNewCluster === false ? { isJoining: true } : {}),
  };
  const marked = claim.engine === 'etcd' ? withEtcdMark(identity) : identity;
  await writeIdentity(store, marked);
  return marked;
}

function newCluster({ isNewCluster, drawId }: IdentityClaim): string {
  return isNewCluster === false ? NO_CLUSTER : drawId();
}

/** Returns the identity with `isTaken` set. */
export function withAccepted(identity: Identity): Identity {
  return identity.isTaken === true ? identity : { ...identity, isTaken: true };
}

/**
 * Returns the identity with its cluster id set. The cluster id can be set only once.
 * @throws LogError `foreign-store` if the store belongs to another cluster.
 */
export function withCluster(identity: Identity, clusterId: string): Identity {
  if (identity.clusterId === clusterId) return identity;
  if (identity.clusterId !== NO_CLUSTER)
    throw foreignStoreError('cluster', identity.clusterId, clusterId);
  return { ...identity, clusterId };
}

/** Returns the identity of a store on etcd. The store must have format 2, unless it is already marked. */
export function withEtcdMark(identity: Identity): Identity {
  if (identity.engine === 'etcd') return identity;
  return { ...identity, engine: 'etcd', formatVersion: ETCD_FORMAT };
}

/** Returns the identity with `isJoining` cleared. */
export function withJoined(identity: Identity): Identity {
  return identity.isJoining === true ? { ...identity, isJoining: false } : identity;
}

async function writeIdentity(store: Store, identity: Identity): Promise<void> {
  const writes = store.batch();
  writes.put(IDENTITY_KEY, identityValue(identity));
  await writes.write({ sync: true });
}

export function identityValue(identity: Identity): Buffer {
  return withChecksum(IDENTITY_KEY, Buffer.from(JSON.stringify(identity)));
}

/** @throws LogError `foreign-store` if the store belongs to another node or cluster. */
export function assertClaim(identity: Identity, claim: IdentityClaim): void {
  const { nodeId, clusterId = identity.clusterId } = claim;
  if (identity.nodeId !== nodeId) throw nodeIdMismatchError(identity.nodeId, nodeId);
  if (!acceptsCluster(identity, clusterId))
    throw foreignStoreError('cluster', identity.clusterId, clusterId);
}

/** Reports whether the store belongs to this cluster or to no cluster yet. */
function acceptsCluster(identity: Identity, clusterId: string): boolean {
  return [clusterId, NO_CLUSTER].includes(identity.clusterId);
}

function assertReadable({ formatVersion: format, engine }: Identity): void {
  if (format <= FORMAT_VERSION || (format === ETCD_FORMAT && engine === 'etcd')) return;
  throw new LogError(
    'newer-format',
    `the store has format ${format}, this build reads up to ${FORMAT_VERSION}; start a newer build`,
  );
}

function foreignStoreError(
  what: string,
  owner: string,
  claimant: string,
  remedy = DATA_DIR_HINT,
): LogError {
  return new LogError(
    'foreign-store',
    `the store belongs to ${what} ${owner}, not to ${claimant}; ${remedy}`,
  );
}

const DATA_DIR_HINT = 'name the right directory with --data-dir';

/** Returns the error for a node id mismatch. The node id defaults to the host name, which may have changed. */
function nodeIdMismatchError(owner: string, claimant: string): LogError {
  return foreignStoreError(
    'node',
    owner,
    claimant,
    `start it with --node-id ${owner}, or ${DATA_DIR_HINT}`,
  );
}
