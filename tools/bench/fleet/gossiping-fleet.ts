/** A fleet of real processes that gossip on loopback: ours, or Serf's. What each member believes is read from its output. */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { allocatePorts } from '../../../src/cli/cluster/ports.ts';
import { Nodes } from '../../demo/nodes.ts';
import { drawTokens, writeTokens } from '../../../test/support/processes/tokens.ts';

export const VOTERS = 5;
export const AGENTS = 50;
const WAIT_MS_MAX = 240_000;

export interface Agent {
  readonly name: string;
  readonly child: ChildProcess;
  /** By name: whether it takes the other one for alive. */
  readonly beliefs: Map<string, boolean>;
}

export class GossipingFleet {
  agents: Agent[] = [];
  /** When the last agent printed its first line. Before that it was loading. */
  loadedAt = 0;
  /** Those that were reported dead while they ran. */
  readonly falselyDead = new Set<string>();
  readonly #children: ChildProcess[] = [];
  #nodes: Nodes | undefined;

  async startQuorate(directory: string, program: string): Promise<void> {
    const [tokensFile, tokens] = [join(directory, 'tokens.json'), drawTokens()];
    writeTokens(tokensFile, tokens);
    const env = { QUORATE_MEMBERSHIP_MODE: 'swim', QUORATE_RAFT_SNAPSHOT_INTERVAL: '1m' };
    this.#nodes = await Nodes.planned(directory, VOTERS, {
      tokensFile,
      token: tokens.watcher,
      env,
    });
    await this.#nodes.start();
    const words = [
      program,
      'agent',
      '--join',
      this.#nodes.urls.join(','),
      `--token=${tokens.workers}`,
      '--show-members',
    ];
    for (let place = 0; place < AGENTS; place++) {
      const name = `agent-${place}`;
      this.#watch(
        name,
        this.#spawn(process.execPath, [...words, '--as', name]),
        /^member (?<other>\S+) (?:(?<alive>alive)|dead)/,
      );
    }
  }

  /** With its profile for a LAN, and encrypted like ours. Five members start first, in the place of the voters. */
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
      const child = this.#spawn('serf', words);
      if (place < VOTERS) await pause(300);
      else this.#watch(name, child, /EventMember(?:(?<alive>Join)|Failed): (?<other>\S+)/);
    }
  }

  /** @returns when every agent knew all members */
  whole(): Promise<number> {
    return this.#until(
      ({ beliefs }) => [...beliefs.values()].filter(Boolean).length === VOTERS + AGENTS - 1,
    );
  }

  /** Ends or freezes one agent. @returns seconds until the last of the others reported its death */
  async lose(signal: 'SIGKILL' | 'SIGSTOP'): Promise<number> {
    const victim = this.agents.pop()!;
    const began = performance.now();
    victim.child.kill(signal);
    const known = await this.#until(({ beliefs }) => beliefs.get(victim.name) === false);
    victim.child.kill('SIGKILL');
    return (known - began) / 1000;
  }

  /** The bytes of gossip that our first voter has sent. */
  async bytesSent(): Promise<number> {
    if (this.#nodes === undefined) return 0;
    const metrics = await (await fetch(`${this.#nodes.urls[0]}/metrics`)).text();
    return Number(/^quorate_gossip_bytes_total\{direction="sent"\} (\d+)/m.exec(metrics)?.[1]);
  }

  async stop(): Promise<void> {
    this.agents = [];
    await Promise.all(
      this.#children.filter((child) => child.kill('SIGKILL')).map((child) => once(child, 'exit')),
    );
    await this.#nodes?.stop();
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

  async #until(met: (agent: Agent) => boolean): Promise<number> {
    const deadline = performance.now() + WAIT_MS_MAX;
    while (!this.agents.every(met)) {
      if (performance.now() > deadline)
        throw new Error('the members did not agree in four minutes');
      await pause(20);
    }
    return performance.now();
  }
}
