/** Records and prints the progress and the memory use of a soak test. */
import type { Client } from '../../src/client/client.ts';
import { memoryOf } from '../../test/support/processes/process-figures.ts';
import type { ClusterProcesses } from '../../test/support/processes/cluster-processes.ts';
import type { Workers } from './workers.ts';

export interface Sample {
  readonly minute: number;
  readonly term: number;
  readonly entries: number;
  readonly completed: number;
  /** Resident memory of each node, MiB. */
  readonly memory: readonly number[];
  /** Mean resident memory of the workers, MiB. */
  readonly worker: number;
  /** The estimated size of a node's tables, in MiB. */
  readonly rows: number;
}

const MIB = 2 ** 20;
const MINUTE_MS = 60_000;

export class Samples {
  readonly all: Sample[] = [];
  readonly #cluster: ClusterProcesses;
  readonly #workers: Workers;
  readonly #quorate: Client;
  readonly #say: (line: string) => void;
  readonly #start = performance.now();

  constructor(
    cluster: ClusterProcesses,
    workers: Workers,
    quorate: Client,
    say: (line: string) => void,
  ) {
    this.#cluster = cluster;
    this.#workers = workers;
    this.#quorate = quorate;
    this.#say = say;
  }

  async take(): Promise<void> {
    const [{ term, last }, { totals }, metrics] = await Promise.all([
      this.#quorate.log.stats(),
      this.#quorate.work.stats(),
      this.#quorate.reply({ method: 'GET', path: '/metrics' }),
    ]);
    const memory = await Promise.all(this.#cluster.nodes.map(({ pid }) => memoryOf(pid)));
    const sample = {
      minute: Math.round((performance.now() - this.#start) / MINUTE_MS),
      term,
      entries: last,
      completed: totals.completed,
      memory: memory.map(({ rss }) => Math.round(rss)),
      worker: await this.#workers.memory(),
      rows: rowsIn(Buffer.from(metrics.body).toString()),
    };
    this.all.push(sample);
    this.#say(lineOf(sample));
  }
}

function rowsIn(metrics: string): number {
  const [, bytes] = /^quorate_state_bytes(?:\{[^}]*\})? (\S+)$/m.exec(metrics) ?? [];
  if (bytes === undefined) throw new Error('the node does not tell quorate_state_bytes');
  return Number(bytes) / MIB;
}

function lineOf({ minute, term, entries, completed, memory, rows, worker }: Sample): string {
  const parts = [
    `${minute} min`,
    `term ${term}`,
    `${entries} entries`,
    `${completed} items completed`,
    `memory ${memory.join(', ')} MiB`,
    `of it rows ${rows.toFixed(1)} MiB`,
    `a worker ${Math.round(worker)} MiB`,
  ];
  return parts.join('  ');
}
