/**
 * The nodes of a run: one alone, or several that agree, each a process with a directory of its own.
 *
 * ```
 *  planned ── start ──▶ all ready ── the leader is killed, comes back ──▶ settled ── stop ──▶ directories
 * ```
 */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { allocatePorts } from '../../src/cli/cluster/ports.ts';
import { connect } from '../../src/client/client.ts';
import { NodeProcess } from '../../test/support/processes/restartable-node.ts';
import type { Json } from './door.ts';

const LOOK_MS = 20;
const ANSWER_MS_MAX = 5_000;
const LEADER_MS_MAX = 120_000;
/** Between two looks that have to show the same; longer than anything takes that is still under way. */
const SETTLING_MS = 500;
const SETTLED_MS_MAX = 120_000;

/** What nodes accept, and the token they are asked with. */
interface Access {
  readonly tokensFile: string;
  readonly token: string;
  /** Environment variables of every node, above those of a short run. */
  readonly env?: Readonly<Record<string, string>>;
}

export interface DemoNode {
  readonly id: string;
  readonly directory: string;
  readonly output: string;
  readonly process: NodeProcess;
}

/** What a node says of itself once nothing is under way. */
export interface NodeDigest {
  readonly id: string;
  readonly index: number;
  readonly digest: string;
}

export class Nodes {
  readonly all: readonly DemoNode[];

  /** Where they listen, also after they were started again. */
  readonly urls: readonly string[];
  readonly #token: string;

  private constructor(all: readonly DemoNode[], urls: readonly string[], token: string) {
    this.all = all;
    this.urls = urls;
    this.#token = token;
  }

  static async planned(folder: string, count: number, access: Access): Promise<Nodes> {
    const ids = Array.from({ length: count }, (_, place) => `node-${place + 1}`);
    const free = await allocatePorts(0, 2 * count);
    const [httpPorts, ports] = [free.slice(0, count), count === 1 ? [] : free.slice(count)];
    const peers = ports.map((port, place) => `${ids[place]}@127.0.0.1:1:${port}`).join(',');
    const shared = { QUORATE_PEERS: peers, QUORATE_CLUSTER_SECRET: randomUUID() };
    const together = (port: number | undefined): Readonly<Record<string, string>> =>
      port === undefined ? {} : { ...shared, QUORATE_RAFT_PORT: String(port) };
    const all = ids.map((id, place) =>
      planned(folder, id, {
        QUORATE_P2P_PORT: String(httpPorts[place]),
        QUORATE_AUTH_TOKENS_FILE: access.tokensFile,
        // Whoever watches in a browser needs no token.
        QUORATE_HTTP_ANONYMOUS: 'reader',
        ...together(ports[place]),
        ...access.env,
      }),
    );
    return new Nodes(
      all,
      httpPorts.map((port) => `http://127.0.0.1:${port}`),
      access.token,
    );
  }

  get isCluster(): boolean {
    return this.all.length > 1;
  }

  /** Resolves when all are ready. @returns how long that took, ms */
  async start(): Promise<number> {
    const took = await Promise.all(this.all.map(({ process }) => process.start()));
    return Math.max(...took);
  }

  /** Who leads, once all who run say the same. */
  async leader(): Promise<DemoNode> {
    const until = performance.now() + LEADER_MS_MAX;
    while (performance.now() < until) {
      const said = await Promise.all(
        this.#running().map((node) => this.#asked(node, '/raft/status')),
      );
      const leaders = new Set(said.map((answer) => answer?.['leader_id']));
      const leader = this.all.find(({ id, process }) => leaders.has(id) && process.isRunning);
      if (leaders.size === 1 && leader !== undefined) return leader;
      await pause(LOOK_MS);
    }
    throw new Error('the nodes that run do not agree on who leads');
  }

  /** What each says of itself: the same of all, twice in a row, or what they said when time was up. */
  async settled(): Promise<readonly NodeDigest[]> {
    const until = performance.now() + SETTLED_MS_MAX;
    let before = '';
    for (;;) {
      const standings = await Promise.all(this.all.map((node) => this.#standingOf(node)));
      const now = sameOf(standings);
      if ((now !== '' && now === before) || performance.now() > until) return standings;
      before = now;
      await pause(SETTLING_MS);
    }
  }

  /** Asks those that run to stop. @returns their exit codes, in order; null where one had to be killed */
  stop(): Promise<readonly (number | null)[]> {
    return Promise.all(this.all.map(({ process }) => process.terminate()));
  }

  async #asked({ process }: DemoNode, path: string): Promise<Json | undefined> {
    try {
      const client = connect(process.url, { token: this.#token, timeoutMs: ANSWER_MS_MAX });
      return await client.request<Json>({ method: 'GET', path }, { retry: false });
    } catch {
      return undefined;
    }
  }

  /** While a snapshot is taken nothing is settled: index -1. */
  async #standingOf(node: DemoNode): Promise<NodeDigest> {
    const status = (await this.#asked(node, '/status')) ?? {};
    const { index = -1 } = (status['position'] ?? {}) as { readonly index?: number };
    const { in_progress: isTaken = false } = (status['snapshots'] ?? {}) as {
      readonly in_progress?: boolean;
    };
    return { id: node.id, index: isTaken ? -1 : index, digest: String(status['digest']) };
  }

  #running(): readonly DemoNode[] {
    return this.all.filter(({ process }) => process.isRunning);
  }
}

function planned(folder: string, id: string, env: Readonly<Record<string, string>>): DemoNode {
  const directory = join(folder, id);
  const output = join(folder, `${id}.log`);
  const process = new NodeProcess({
    directory,
    outputFile: output,
    env: { QUORATE_NODE_ID: id, QUORATE_RAFT_SNAPSHOT_INTERVAL: '2s', ...env },
  });
  return { id, directory, output, process };
}

/** What all of them say; empty where they differ, or one says nothing. */
function sameOf(standings: readonly NodeDigest[]): string {
  const said = new Set(standings.map(({ index, digest }) => `${index} ${digest}`));
  const [only = ''] = said;
  return said.size === 1 && !only.startsWith('-1') ? only : '';
}
