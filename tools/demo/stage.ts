/** Everything of one run that must be stopped again: the nodes, who talks to them, and who counts. */
import { setMaxListeners } from 'node:events';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Door } from './door.ts';
import { Ledger } from './ledger.ts';
import { planDemoCluster } from './nodes.ts';
import { Screen } from './screen.ts';
import { Subscriber } from './subscriber.ts';
import { Tally } from './tally.ts';
import { generateTokens, type Tokens, writeTokens } from '../../test/support/processes/tokens.ts';
import type { NodeProcess } from '../../test/support/processes/node-process.ts';
import type { ClusterProcesses } from '../../test/support/processes/cluster-processes.ts';

/** Polls parked at the nodes. */
export const POLLS = 64;
const LOOK_MS = 50;

/** What the death of the leader came to. */
export interface Kill {
  readonly killed: NodeProcess;
  /** Undefined where there was nobody else. */
  readonly successor: NodeProcess | undefined;
  /** From the kill to the next command that was answered as applied. */
  readonly failoverMs: number;
  /** From the kill until it was ready again. */
  readonly outageMs: number;
  /** Commands that waited for their answer at the kill. */
  readonly inFlight: number;
}

interface Goal {
  /** How many tasks have to have ended. */
  readonly ended: number;
  readonly phase: string;
  readonly deadline: number;
}

export class Stage {
  readonly screen = new Screen();
  readonly ledger = new Ledger();
  readonly tally = new Tally();
  readonly stopping = new AbortController();
  /** Holds the directories and the output of the nodes. */
  readonly directory: string;
  readonly cluster: ClusterProcesses;
  readonly subscriber: Subscriber;
  readonly door: Door;

  private constructor(directory: string, cluster: ClusterProcesses, tokens: Tokens) {
    this.directory = directory;
    this.cluster = cluster;
    // Every request and every pause of a thousand workers listens to it.
    setMaxListeners(0, this.stopping.signal);
    const { urls } = cluster;
    const { ledger, tally } = this;
    this.subscriber = new Subscriber({ urls, token: tokens.watcher, tally });
    this.door = new Door({ urls, tokens, ledger, signal: this.stopping.signal });
  }

  static async open(size: number): Promise<Stage> {
    const directory = await mkdtemp(join(tmpdir(), 'quorate-demo-'));
    const tokens = generateTokens();
    const tokensFile = join(directory, 'tokens.json');
    writeTokens(tokensFile, tokens);
    return new Stage(directory, await planDemoCluster(directory, size, tokensFile), tokens);
  }

  /** Stops whatever still runs. Idempotent. */
  async close(): Promise<void> {
    this.screen.end();
    this.stopping.abort();
    await this.subscriber.close();
    await this.cluster.stop();
  }

  /** Waits until so many tasks have ended, and shows how it goes. */
  async reached({ ended, phase, deadline }: Goal): Promise<void> {
    const { tally, screen, stopping } = this;
    while (tally.ended < ended) {
      if (performance.now() > deadline)
        throw new Error(`${ended - tally.ended} tasks did not end in time (${phase})`);
      await pause(LOOK_MS, undefined, { signal: stopping.signal });
      screen.progress(tally.ended, { entries: tally.entries, phase });
    }
  }

  /** Kills who leads; the others go on, and it comes back on its directory. */
  async killLeader(): Promise<Kill> {
    const { cluster, door, screen } = this;
    const killed = cluster.node(await cluster.leader());
    const { pid } = killed;
    const { inFlight } = door;
    const at = performance.now();
    await killed.kill();
    const applied = door.appliedAfter(performance.now());
    screen.say(screen.paint('red', `killed ${killed.id}, which led (SIGKILL, process ${pid})`));
    const successor = cluster.nodes.length > 1 ? await this.#successor(applied, at) : undefined;
    // Nothing is started any more that nobody would stop.
    this.stopping.signal.throwIfAborted();
    await killed.start();
    const outageMs = performance.now() - at;
    screen.say(`${killed.id} is ready on the same directory after ${Math.round(outageMs)} ms`);
    return { killed, successor, failoverMs: (await applied) - at, outageMs, inFlight };
  }

  async #successor(applied: Promise<number>, killedAt: number): Promise<NodeProcess> {
    const ms = Math.round((await applied) - killedAt);
    const successor = this.cluster.node(await this.cluster.leader());
    this.screen.say(
      `${successor.id} leads; the next write was acknowledged ${ms} ms after the kill`,
    );
    return successor;
  }
}
