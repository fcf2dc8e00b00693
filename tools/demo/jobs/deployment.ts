/** Starts and stops the nodes, gates, managers, workers and callback receiver of the jobs demo. */
import { setMaxListeners } from 'node:events';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Client, connect } from '../../../src/client/client.ts';
import { seeded } from '../../../test/support/random.ts';
import { planDemoCluster } from '../nodes.ts';
import { generateToken, writeAccess } from '../../../test/support/processes/tokens.ts';
import type { ClusterProcesses } from '../../../test/support/processes/cluster-processes.ts';
import { PartyProcess } from './parties.ts';
import type { Part } from './party-process.ts';
import { Receiver } from './receiver.ts';
import { Worker } from './worker.ts';

const NODES = 3;
const MANAGERS = 3;
/** The number of workers in each datacenter. */
export const WORKERS = 2;
export const DATACENTERS: readonly string[] = ['east', 'west', 'north', 'south'];
/** The actor with the reader role. */
const WATCHER = 'watcher';
/** A busy machine may take long to find another leader. */
const TIMEOUT_MS = 120_000;

export interface DeploymentOptions {
  readonly gates: number;
  readonly datacenters: number;
  readonly seed: number;
}

type PartName =
  | { readonly kind: 'gate'; readonly name: string }
  | { readonly kind: 'manager'; readonly name: string; readonly datacenter: string }
  | { readonly kind: 'worker'; readonly name: string; readonly datacenter: string };

function numbered(prefix: string, count: number): readonly string[] {
  return Array.from({ length: count }, (_, place) => `${prefix}-${place + 1}`);
}

function partsOf({ gates, datacenters }: DeploymentOptions): readonly PartName[] {
  const inside = (datacenter: string): readonly PartName[] => [
    ...numbered(`manager-${datacenter}`, MANAGERS).map(
      (name) => ({ kind: 'manager', name, datacenter }) as const,
    ),
    ...numbered(`worker-${datacenter}`, WORKERS).map(
      (name) => ({ kind: 'worker', name, datacenter }) as const,
    ),
  ];
  return [
    ...numbered('gate', gates).map((name) => ({ kind: 'gate', name }) as const),
    ...DATACENTERS.slice(0, datacenters).flatMap(inside),
  ];
}

interface Props {
  readonly directory: string;
  readonly cluster: ClusterProcesses;
  readonly receiver: Receiver;
  /** The access tokens, by actor. */
  readonly tokens: ReadonlyMap<string, string>;
}

export class Deployment {
  readonly directory: string;
  readonly cluster: ClusterProcesses;
  readonly receiver: Receiver;
  readonly stopping = new AbortController();
  processes: readonly PartyProcess[] = [];
  workers: readonly Worker[] = [];
  /** Rejects when a worker fails. */
  working: Promise<unknown> = Promise.resolve();
  readonly #options: DeploymentOptions;
  readonly #tokens: ReadonlyMap<string, string>;
  #started: readonly Promise<PartyProcess>[] = [];

  private constructor(options: DeploymentOptions, { directory, cluster, receiver, tokens }: Props) {
    this.#options = options;
    this.directory = directory;
    this.cluster = cluster;
    this.receiver = receiver;
    this.#tokens = tokens;
    // Every request and timer of the workers adds a listener.
    setMaxListeners(0, this.stopping.signal);
  }

  static async open(options: DeploymentOptions): Promise<Deployment> {
    const directory = await mkdtemp(join(tmpdir(), 'quorate-demo-'));
    const names = [WATCHER, ...partsOf(options).map(({ name }) => name)];
    const tokens = new Map(names.map((name) => [name, generateToken()]));
    const tokensFile = join(directory, 'tokens.json');
    const roleOf = (actor: string) => (actor === WATCHER ? 'reader' : 'worker');
    writeAccess(
      tokensFile,
      [...tokens].map(([actor, token]) => ({ actor, role: roleOf(actor), token })),
    );
    const cluster = await planDemoCluster(directory, NODES, tokensFile);
    return new Deployment(options, { directory, cluster, receiver: await Receiver.open(), tokens });
  }

  /** Returns a read-only client for these nodes. */
  watcher(urls = this.cluster.urls): Client {
    return this.#clientOf(WATCHER, urls);
  }

  async startParties(): Promise<void> {
    // Start no process after shutdown has begun, because it would be left running.
    this.stopping.signal.throwIfAborted();
    const parts = partsOf(this.#options);
    this.workers = parts.flatMap((part, place) =>
      part.kind === 'worker' ? [this.#worker(part.name, part.datacenter, place)] : [],
    );
    this.working = Promise.all(this.workers.map((worker) => worker.run()));
    // Prevent an unhandled rejection until the promise is awaited.
    this.working.catch(() => undefined);
    const { urls } = this.cluster;
    this.#started = parts.flatMap((part) =>
      part.kind === 'worker' ? [] : [this.#process({ ...part, urls })],
    );
    this.processes = await Promise.all(this.#started);
  }

  /** Ends gates, managers and workers. */
  async endParties(): Promise<void> {
    await Promise.all(this.workers.map((worker) => worker.finish()));
    this.stopping.abort();
    // Wait for processes that are still starting. Failed starts have already been reported.
    const started = await Promise.allSettled(this.#started);
    for (const party of started) if (party.status === 'fulfilled') await party.value.kill();
    await this.working.catch(() => undefined);
  }

  /** Ends whatever still runs, also nodes that are only starting. Idempotent. */
  async close(): Promise<void> {
    await this.endParties();
    this.receiver.close();
    await Promise.all(this.cluster.nodes.map((node) => node.kill()));
  }

  #clientOf(name: string, urls: readonly string[]): Client {
    return connect(urls, { token: this.#tokens.get(name), timeoutMs: TIMEOUT_MS });
  }

  #worker(name: string, datacenter: string, place: number): Worker {
    const quorate = this.#clientOf(name, this.cluster.urls);
    const random = seeded(this.#options.seed + place);
    return new Worker({ name, datacenter, quorate, random, signal: this.stopping.signal });
  }

  #process(part: Part): Promise<PartyProcess> {
    const token = String(this.#tokens.get(part.name));
    return PartyProcess.start({ part, token, folder: this.directory });
  }
}
