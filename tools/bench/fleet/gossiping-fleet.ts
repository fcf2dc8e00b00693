/** Runs Quorate or Serf agents that gossip on loopback, and reads each agent's view of the members from its output. */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { allocatePorts } from '../../../src/cli/cluster/ports.ts';
import { planDemoCluster } from '../../demo/nodes.ts';
import { cpuSeconds } from '../../../test/support/processes/process-figures.ts';
import type { ClusterProcesses } from '../../../test/support/processes/cluster-processes.ts';
import { generateTokens, writeTokens } from '../../../test/support/processes/tokens.ts';

export const VOTERS = 5;
export const AGENTS = 50;
const PAIRS = AGENTS * (VOTERS + AGENTS - 1);
const WAIT_MS_MAX = 240_000;

export interface Agent {
  readonly name: string;
  readonly child: ChildProcess;
  /** Whether this agent considers each other member alive, by name. */
  readonly beliefs: Map<string, boolean>;
}

export class GossipingFleet {
  agents: Agent[] = [];
  /** When the first agent was spawned. */
  spawnedAt = 0;
  /** When the last agent printed its first line. Before that it was loading. */
  loadedAt = 0;
  /** The agents that were reported dead while they were running. */
  readonly falselyDead = new Set<string>();
  readonly #children: ChildProcess[] = [];
  #cluster: ClusterProcesses | undefined;

  async startQuorate(directory: string, program: string): Promise<void> {
    const [tokensFile, tokens] = [join(directory, 'tokens.json'), generateTokens()];
    writeTokens(tokensFile, tokens);
    const nodeSettings = { MEMBERSHIP_MODE: 'swim', RAFT_SNAPSHOT_INTERVAL: '1m' };
    this.#cluster = await planDemoCluster(directory, VOTERS, tokensFile, nodeSettings);
    await this.#cluster.startAll();
    const words = [
      program,
      'agent',
      '--join',
      this.#cluster.urls.join(','),
      `--token=${tokens.workers}`,
      '--show-members',
    ];
    this.spawnedAt = performance.now();
    for (let place = 0; place < AGENTS; place++) {
      const name = `agent-${place}`;
      this.#watch(
        name,
        this.#spawn(process.execPath, [...words, '--as', name]),
        /^member (?<other>\S+) (?:(?<alive>alive)|dead)/,
      );
    }
  }

  /** Starts Serf with its LAN profile and encryption. Five members start first, like Quorate's voters. */
  async startSerf(): Promise<void> {
    const ports = await allocatePorts(0, VOTERS + AGENTS);
    const key = randomBytes(32).toString('base64');
    for (const [place, port] of ports.entries()) {
      const name = `agent-${place}`;
      const words = [
        'agent',
        `-node=${name}`,
        `-bind=127.0.0.1:${port}`,
        '-rpc-addr=127.0.0.1:0',
        `-encrypt=${key}`,
        `-retry-join=127.0.0.1:${ports[0]}`,
        '-retry-interval=1s',
      ];
      if (place === VOTERS) this.spawnedAt = performance.now();
      const child = this.#spawn('serf', words);
      if (place < VOTERS) await pause(place === 0 ? 300 : 100);
      else this.#watch(name, child, /EventMember(?:(?<alive>Join)|Failed): (?<other>\S+)/);
    }
  }

  /** The number of pairs of an agent and another member in which the agent does not take the member for alive. */
  get unknownPairs(): number {
    const known = this.agents.flatMap(({ beliefs }) => [...beliefs.values()].filter(Boolean));
    return PAIRS - known.length;
  }

  /** Resolves with the time at which this share of all pairs is known. */
  known(share: number): Promise<number> {
    return until(() => this.unknownPairs <= (1 - share) * PAIRS);
  }

  /** The mean processor time of an agent so far, in seconds. */
  async cpuOfAgent(): Promise<number> {
    const each = await Promise.all(this.agents.map(({ child }) => cpuSeconds(child.pid!)));
    return mean(each);
  }

  /** Kills or freezes an agent. Returns the seconds until no other agent considers it alive. */
  async lose(signal: 'SIGKILL' | 'SIGSTOP'): Promise<number> {
    const victim = this.agents.pop()!;
    const began = performance.now();
    victim.child.kill(signal);
    const known = await until(() =>
      this.agents.every(({ beliefs }) => beliefs.get(victim.name) !== true),
    );
    victim.child.kill('SIGKILL');
    return (known - began) / 1000;
  }

  /** The mean bytes of gossip that one of our voters has sent. */
  async bytesSent(): Promise<number> {
    const sentBy = async (url: string): Promise<number> => {
      const metrics = await (await fetch(`${url}/metrics`)).text();
      return Number(/^quorate_gossip_bytes_total\{direction="sent"\} (\d+)/m.exec(metrics)?.[1]);
    };
    return mean(await Promise.all(this.#cluster!.urls.map(sentBy)));
  }

  async stop(): Promise<void> {
    this.agents = [];
    await Promise.all(
      this.#children.filter((child) => child.kill('SIGKILL')).map((child) => once(child, 'exit')),
    );
    await this.#cluster?.stop();
  }

  #spawn(program: string, words: readonly string[]): ChildProcess {
    const child = spawn(program, words, { stdio: ['ignore', 'pipe', 'pipe'] });
    for (const stream of [child.stdout, child.stderr]) stream.resume();
    this.#children.push(child);
    return child;
  }

  #watch(name: string, child: ChildProcess, event: RegExp): void {
    const beliefs = new Map<string, boolean>();
    let isLoaded = false;
    const read = (line: string): void => {
      if (!isLoaded) this.loadedAt = performance.now();
      isLoaded = true;
      const { other = name, alive } = event.exec(line)?.groups ?? {};
      if (other === name) return;
      beliefs.set(other, alive !== undefined);
      if (alive === undefined && this.agents.some((agent) => agent.name === other))
        this.falselyDead.add(other);
    };
    for (const input of [child.stdout!, child.stderr!]) createInterface({ input }).on('line', read);
    this.agents.push({ name, child, beliefs });
  }
}

async function until(isMet: () => boolean): Promise<number> {
  const deadline = performance.now() + WAIT_MS_MAX;
  while (!isMet()) {
    if (performance.now() > deadline) throw new Error('the members did not agree in four minutes');
    await pause(20);
  }
  return performance.now();
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
