/** A machine of the rough night: a real worker, its links to the nodes, and the faults that it can suffer. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ChildUnderTest } from '../../../test/support/faults/processes.ts';
import { HELD, Link } from '../../../test/support/faults/proxy.ts';
import { between, type Random } from '../../../test/support/random.ts';
import { childrenOf } from './night-processes.ts';

/** Between `PEER_TIMEOUT` (15 s) and the longest job. Workers without `--lease` have leases of 60 s. */
export const LEASE_SECONDS = 45;
const JOB = join(import.meta.dirname, 'night-job.sh');

export interface MachineOptions {
  readonly name: string;
  readonly hasLease: boolean;
  readonly program: string;
  readonly nodePorts: readonly number[];
  /** The working directory of the worker. It also holds its state and its output. */
  readonly folder: string;
  /** The working directory of the jobs, which holds their records. */
  readonly records: string;
}

export class Machine {
  readonly name: string;
  /** The times of its SIGKILLs, in ms since the epoch. */
  readonly kills: number[] = [];
  /** The children that the worker had when it was killed or stopped. Its own helpers leave its working directory. */
  readonly children: string[] = [];
  readonly failures: string[] = [];
  readonly #links: readonly Link[];
  readonly #worker: ChildUnderTest;

  private constructor(options: MachineOptions, links: readonly Link[]) {
    const { name, hasLease, program, folder, records } = options;
    const urls = links.map(({ port }) => `http://127.0.0.1:${port}`).join(',');
    const lease = hasLease ? ['--lease', `${LEASE_SECONDS}s`] : [];
    const flags = ['--url', urls, '--as', name, ...lease];
    this.name = name;
    this.#links = links;
    this.#worker = new ChildUnderTest({
      program: process.execPath,
      words: [program, 'worker', ...flags, '--', 'bash', JOB, records, name],
      env: { STATE_DIRECTORY: join(folder, name) },
      under: ['env', '-C', folder],
      outputFile: join(folder, `${name}.log`),
    });
  }

  static async start(options: MachineOptions): Promise<Machine> {
    const opening = options.nodePorts.map((port) => Link.open({ host: '127.0.0.1', port }));
    const machine = new Machine(options, await Promise.all(opening));
    await machine.#worker.start();
    return machine;
  }

  /** Everything that the worker has printed, over all restarts. */
  get output(): string {
    return readFileSync(this.#worker.outputFile, 'utf8');
  }

  /** Holds all traffic while `during` runs, without closing the connections. */
  async cut(during: () => Promise<unknown>, links = this.#links.length): Promise<void> {
    for (const link of this.#links.slice(0, links)) {
      link.set('there', HELD);
      link.set('back', HELD);
    }
    await during();
    for (const link of this.#links) link.heal();
  }

  /** Kills the worker, and starts it on the same state directory after `during`. */
  async kill(during: () => Promise<unknown>): Promise<void> {
    await this.#inspect();
    this.kills.push(Date.now());
    await this.#worker.kill();
    await during();
    await this.#worker.start();
  }

  async stop(): Promise<void> {
    await this.#inspect();
    const { code, signal } = await this.#worker.stop();
    if (code !== 0) this.failures.push(`${this.name} ended with ${code ?? signal} after SIGTERM`);
  }

  async close(): Promise<void> {
    await this.#worker.kill();
    await Promise.all(this.#links.map((link) => link.close()));
  }

  async #inspect(): Promise<void> {
    if (this.#worker.isRunning) this.children.push(...(await childrenOf(this.#worker.pid)));
    else this.failures.push(`${this.name} ended by itself`);
  }
}

/** Waits for a random number of seconds between two bounds. */
export type Wait = (least: number, most: number) => Promise<void>;

export function waitingBy(random: Random, signal: AbortSignal): Wait {
  return (least, most) => sleep(between(random, least * 1000, most * 1000), undefined, { signal });
}

export const FAULTS: Readonly<Record<string, (machine: Machine, wait: Wait) => Promise<void>>> = {
  'cuts of 65 to 90 s': (machine, wait) => machine.cut(() => wait(65, 90)),
  kills: (machine, wait) => machine.kill(() => wait(0, 20)),
  'cuts of 20 to 30 s': (machine, wait) => machine.cut(() => wait(20, 30)),
  // A result that was finished during the cut exists only on the worker's disk.
  'kills during a cut': (machine, wait) =>
    machine.cut(async () => {
      await wait(20, 40);
      await machine.kill(() => wait(0, 5));
      await wait(0, 10);
    }),
  'cuts of 3 to 8 s': (machine, wait) => machine.cut(() => wait(3, 8)),
  'cuts from two nodes': (machine, wait) => machine.cut(() => wait(20, 60), 2),
};
