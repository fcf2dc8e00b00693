/**
 * `others.json` in a data directory: where the other members were reached when this node last knew. For a node whose store
 * has to go aside: its settings may name nodes that are long gone, or nobody.
 *
 * ```
 *  takes part ──────────▶ {"addresses":["10.0.0.2:4321","10.0.0.3:4321"]}
 *  its store goes aside ─▶ {"addresses":[…],"must_join":true}       until it takes part again: it founds nothing
 * ```
 *
 * `must_join` is also set when members of an existing cluster reach a node with an empty store.
 */
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import type { ClusterConfig } from '../../config/cluster.ts';
import { type Members, NO_MEMBERS } from '../../log/format/members.ts';

const FILE = z.object({ addresses: z.array(z.string()), must_join: z.boolean().default(false) });
type Remembered = z.output<typeof FILE>;

const NOBODY: Remembered = { addresses: [], must_join: false };

function pathIn(directory: string): string {
  return join(directory, 'others.json');
}

/** Nobody where nothing that can be read says so. */
async function remembered(directory: string): Promise<Remembered> {
  try {
    return FILE.parse(JSON.parse(await readFile(pathIn(directory), 'utf8')));
  } catch {
    return NOBODY;
  }
}

/** A crash leaves the old word or the new one. */
async function remember(directory: string, text: string): Promise<void> {
  const path = pathIn(directory);
  await writeFile(`${path}.new`, text, { flush: true });
  await rename(`${path}.new`, path);
}

/** Where a node is, and whom its settings name. */
export interface Place {
  readonly dataDir: string;
  /** Undefined: it is alone. */
  readonly cluster: Pick<ClusterConfig, 'repairsFromPeers' | 'peers' | 'join'> | undefined;
}

/** Where others may be reached: as the settings say, and as an earlier life knew. */
export async function addressesOfOthers({ dataDir, cluster }: Place): Promise<readonly string[]> {
  if (cluster === undefined) return [];
  const { peers, join: joinAddresses } = cluster;
  const { addresses } = await remembered(dataDir);
  return [...new Set([...peers.flatMap((peer) => peer.addresses), ...joinAddresses, ...addresses])];
}

/** Whether a damaged store may be taken anew from others: there are some, and nobody forbids it. */
export async function repairsFromOthers(place: Place): Promise<boolean> {
  return place.cluster?.repairsFromPeers === true && (await addressesOfOthers(place)).length > 0;
}

/** From now on an empty store joins the remembered nodes and those at `more`, and founds no cluster. */
export async function mustJoin(directory: string, more: readonly string[] = []): Promise<void> {
  const addresses = [...new Set([...(await remembered(directory)).addresses, ...more])];
  await remember(directory, `${JSON.stringify({ addresses, must_join: true })}\n`);
}

/** Whom to join, besides those whom the settings name. */
export async function toBeJoined(directory: string): Promise<readonly string[]> {
  const { addresses, must_join: must } = await remembered(directory);
  return must ? addresses : [];
}

export interface KnownPeersOptions {
  readonly directory: string;
  readonly nodeId: string;
  /** Of `main`, those that are committed; none while it takes no part. */
  readonly members: () => Members;
}

export class KnownPeers {
  readonly #options: KnownPeersOptions;
  #written = '';

  constructor(options: KnownPeersOptions) {
    this.#options = options;
  }

  /** Writes down who has come, moved or gone. */
  async look(): Promise<void> {
    const members = this.#options.members();
    if (members === NO_MEMBERS) return;
    const text = `${JSON.stringify({ addresses: addressesOf(members, this.#options.nodeId) })}\n`;
    if (text === this.#written) return;
    await remember(this.#options.directory, text);
    this.#written = text;
  }
}

/** The addresses of all members except `nodeId`. */
export function addressesOf(
  { voters, outgoing, learners }: Members,
  nodeId: string,
): readonly string[] {
  const others = [...voters, ...outgoing, ...learners].filter(({ id }) => id !== nodeId);
  return [...new Set(others.flatMap(({ addresses }) => addresses))];
}
