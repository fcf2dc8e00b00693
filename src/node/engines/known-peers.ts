/**
 * The file `others.json` in a data directory caches the last known addresses of the other members. A node needs them
 * after its store is moved aside, because its settings may list no peers or only removed ones.
 *
 * ```
 *  is a member ──────────▶ {"addresses":["10.0.0.2:4321","10.0.0.3:4321"]}
 *  store is moved aside ─▶ {"addresses":[…],"must_join":true}       the node must rejoin, and may not found a cluster
 * ```
 *
 * `must_join` is also set when members of an existing cluster connect to a node with an empty store.
 */
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import type { ClusterConfig } from '../../config/cluster.ts';
import { type Members, NO_MEMBERS } from '../../log/format/members.ts';

const FILE = z.object({ addresses: z.array(z.string()), must_join: z.boolean().default(false) });
type PeersFile = z.output<typeof FILE>;

const NO_PEERS: PeersFile = { addresses: [], must_join: false };

function pathIn(directory: string): string {
  return join(directory, 'others.json');
}

/** Reads the file. Returns no addresses if the file is missing or invalid. */
async function readPeersFile(directory: string): Promise<PeersFile> {
  try {
    return FILE.parse(JSON.parse(await readFile(pathIn(directory), 'utf8')));
  } catch {
    return NO_PEERS;
  }
}

/** Replaces the file atomically, so a crash leaves either the old or the new content. */
async function writePeersFile(directory: string, text: string): Promise<void> {
  const path = pathIn(directory);
  await writeFile(`${path}.new`, text, { flush: true });
  await rename(`${path}.new`, path);
}

/** The data directory of a node and the peers in its settings. */
export interface PeerSettings {
  readonly dataDir: string;
  /** The cluster settings, or undefined for a standalone node. */
  readonly cluster: Pick<ClusterConfig, 'repairsFromPeers' | 'peers' | 'join'> | undefined;
}

/** Returns the peer addresses from the settings and from `others.json`. */
export async function readPeerAddresses({
  dataDir,
  cluster,
}: PeerSettings): Promise<readonly string[]> {
  if (cluster === undefined) return [];
  const { peers, join: joinAddresses } = cluster;
  const { addresses } = await readPeersFile(dataDir);
  return [...new Set([...peers.flatMap((peer) => peer.addresses), ...joinAddresses, ...addresses])];
}

/**
 * Reports whether a damaged store may be repaired from peers. The settings must allow it, and at least one peer address
 * must be known.
 */
export async function canRepairFromPeers(place: PeerSettings): Promise<boolean> {
  return place.cluster?.repairsFromPeers === true && (await readPeerAddresses(place)).length > 0;
}

/**
 * Sets `must_join`, so that an empty store joins the cached addresses and those in `more` instead of founding a
 * cluster.
 */
export async function markMustJoin(directory: string, more: readonly string[] = []): Promise<void> {
  const addresses = [...new Set([...(await readPeersFile(directory)).addresses, ...more])];
  await writePeersFile(directory, `${JSON.stringify({ addresses, must_join: true })}\n`);
}

/** Returns the cached addresses to join in addition to those in the settings. Empty unless `must_join` is set. */
export async function readJoinAddresses(directory: string): Promise<readonly string[]> {
  const { addresses, must_join: must } = await readPeersFile(directory);
  return must ? addresses : [];
}

export interface KnownPeersOptions {
  readonly directory: string;
  readonly nodeId: string;
  /** Returns the committed members of `main`, or `NO_MEMBERS` before this node has joined. */
  readonly members: () => Members;
}

export class KnownPeers {
  readonly #options: KnownPeersOptions;
  #written = '';

  constructor(options: KnownPeersOptions) {
    this.#options = options;
  }

  /** Rewrites the file if the members' addresses have changed. */
  async check(): Promise<void> {
    const members = this.#options.members();
    if (members === NO_MEMBERS) return;
    const text = `${JSON.stringify({ addresses: addressesOf(members, this.#options.nodeId) })}\n`;
    if (text === this.#written) return;
    await writePeersFile(this.#options.directory, text);
    this.#written = text;
  }
}

/** Returns the addresses of all members except `nodeId`. */
export function addressesOf(
  { voters, outgoing, learners }: Members,
  nodeId: string,
): readonly string[] {
  const others = [...voters, ...outgoing, ...learners].filter(({ id }) => id !== nodeId);
  return [...new Set(others.flatMap(({ addresses }) => addresses))];
}
