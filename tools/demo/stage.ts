/** Owns the nodes, clients and counters of the trace demo. */
import { setMaxListeners } from 'node:events';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { CommandSender } from './command-sender.ts';
import { Ledger } from './ledger.ts';
import { planDemoCluster } from './nodes.ts';
import { Screen } from './screen.ts';
import { Subscriber } from './subscriber.ts';
import { Tally } from './tally.ts';
import { generateTokens, type Tokens, writeTokens } from '../../test/support/processes/tokens.ts';
import type { NodeProcess } from '../../test/support/processes/node-process.ts';
import type { ClusterProcesses } from '../../test/support/processes/cluster-processes.ts';

/** The number of concurrent long polls. */
export const POLLS = 64;
const POLL_MS = 50;

/** The measurements of a failover. */
export interface Kill {
  readonly killed: NodeProcess;
  /** The next leader. Undefined for a single node. */
  readonly successor: NodeProcess | undefined;
  /** The time from the kill until the next command was acknowledged. */
  readonly failoverMs: number;
  /** The time from the kill until the killed node was ready again. */
  readonly outageMs: number;
  /** The number of pending commands at the time of the kill. */
  readonly inFlight: number;
}

interface Goal {
  /** The number of ended tasks to wait for. */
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
  readonly sender: CommandSender;

  private constructor(directory: string, cluster: ClusterProcesses, tokens: Tokens) {
    this.directory = directory;
    this.cluster = cluster;
    // Every request and timer of the workers adds a listener.
    setMaxListeners(0, this.stopping.signal);
    const { urls } = cluster;
    const { ledger, tally } = this;
    this.subscriber = new Subscriber({ urls, token: tokens.watcher, tally });
    this.sender = new CommandSender({ urls, tokens, ledger, signal: this.stopping.signal });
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

  /** Shows progress until `ended` tasks have ended. Throws after the deadline. */
  async reached({ ended, phase, deadline }: Goal): Promise<void> {
    const { tally, screen, stopping } = this;
    while (tally.ended < ended) {
      if (performance.now() > deadline)
        throw new Error(`${ended - tally.ended} tasks did not end in time (${phase})`);
      await pause(POLL_MS, undefined, { signal: stopping.signal });
      screen.progress(tally.ended, { entries: tally.entries, phase });
    }
  }

  /** Kills the leader, waits for a successor in a cluster, and restarts the killed node on its directory. */
  async killLeader(): Promise<Kill> {
    const { cluster, sender, screen } = this;
    const killed = cluster.node(await cluster.leader());
    const { pid } = killed;
    const { inFlight } = sender;
    const at = performance.now();
    await killed.kill();
    const applied = sender.appliedAfter(performance.now());
    screen.say(screen.paint('red', `killed ${killed.id}, which led (SIGKILL, process ${pid})`));
    const successor = cluster.nodes.length > 1 ? await this.#successor(applied, at) : undefined;
    // Start no process after shutdown has begun, because it would be left running.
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
