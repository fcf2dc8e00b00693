/**
 * Real workers run real jobs on three nodes, while links are cut and workers and leaders are killed. Then the faults
 * end, all items finish, and `night-audit.ts` judges the night. docs/benchmarks.md describes the method.
 */
import { setMaxListeners } from 'node:events';
import { cp, mkdir, realpath } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, connect } from '../../../src/client/client.ts';
import { until } from '../../../test/support/condition.ts';
import { between, type Random, seeded } from '../../../test/support/random.ts';
import type { Benchmark, Settings } from '../harness/benchmark.ts';
import type { Report } from '../harness/report.ts';
import { series } from '../harness/series.ts';
import { type Cluster, settled, withCluster } from '../systems/cluster.ts';
import { quorateOnFixedPorts } from '../systems/quorate.ts';
import { type Audit, audit, type Evidence } from './night-audit.ts';
import { evidenceInLog, parseWithheld, readLog, readRuns } from './night-evidence.ts';
import { FAULTS, LEASE_SECONDS, Machine, waitingBy } from './night-machine.ts';
import { processesIn } from './night-processes.ts';

const NAMES = {
  number: 'W1',
  name: 'rough-night',
  title: 'real workers and jobs, 3 nodes, with cut links, killed workers and killed leaders',
};
/** Items that are open at a time, for each worker. */
const BACKLOG = 1.5;
/** Every fourth item names its machine. Nobody else is granted such an item, so its result may come late. */
const PINNED_EVERY = 4;
const PROGRESS_MS = 15_000;
const FINISH_MS_MAX = 10 * 60_000;
/** Longer than the default `--grace`. */
const EXIT_MS_MAX = 15_000;

class Night {
  readonly #cluster: Cluster;
  readonly #settings: Settings;
  readonly #client: Client;
  readonly #folder: string;
  readonly #records: string;
  readonly #machines: Machine[] = [];
  readonly #items: string[] = [];
  readonly #faults = new Map<string, number>();
  readonly #closed = new AbortController();
  #begunAt = performance.now();
  #completed = 0;

  constructor(cluster: Cluster, directory: string, settings: Settings) {
    this.#cluster = cluster;
    this.#settings = settings;
    this.#client = connect(
      cluster.members.map(({ url }) => url),
      { timeoutMs: 120_000 },
    );
    this.#folder = join(directory, 'workers');
    this.#records = join(this.#folder, 'records');
    // Every machine waits on this signal.
    setMaxListeners(0, this.#closed.signal);
  }

  async run(): Promise<Report> {
    await this.#startMachines();
    this.#begunAt = performance.now();
    const progress = setInterval(() => this.#sayProgress(), PROGRESS_MS);
    this.#closed.signal.addEventListener('abort', () => clearInterval(progress));
    await this.#runWithFaults();
    this.#settings.say('the faults are over; the remaining items finish');
    await this.#finish();
    const evidence = await this.#stopAndCollect();
    return this.#report(evidence, audit(evidence));
  }

  /** Ends every process of the night, also after a failure. */
  async close(): Promise<void> {
    this.#closed.abort();
    await Promise.all(this.#machines.map((machine) => machine.close()));
    for (const { pid } of await this.#processesIn(this.#folder)) killUnlessGone(pid);
  }

  get #seconds(): number {
    return (performance.now() - this.#begunAt) / 1000;
  }

  get #isNight(): boolean {
    return this.#seconds < this.#settings.minutes * 60;
  }

  async #startMachines(): Promise<void> {
    const { workers, program } = this.#settings;
    const ports = this.#cluster.members.map(({ url }) => Number(new URL(url).port));
    await mkdir(this.#records, { recursive: true });
    for (let at = 0; at < workers; at += 1) {
      const first = at % ports.length;
      const machine = await Machine.start({
        name: `worker-${at + 1}`,
        hasLease: at % 2 === 0,
        program: resolve(program),
        nodePorts: [...ports.slice(first), ...ports.slice(0, first)],
        folder: this.#folder,
        records: this.#records,
      });
      this.#machines.push(machine);
    }
    for (const { name } of this.#machines)
      await until(`${name} registers`, () => this.#client.nodes.get(name));
  }

  /** Runs the load and the faults. Each loop has its own random generator, so that timing does not affect its choices. */
  async #runWithFaults(): Promise<void> {
    const seeds = seeded(this.#settings.seed);
    const fork = (): Random => seeded(seeds() * 2 ** 32);
    await Promise.all([
      this.#addItems(fork()),
      this.#killLeaders(fork()),
      ...this.#machines.map((machine, at) => this.#injectFaults(machine, at, fork())),
    ]);
  }

  async #addItems(random: Random): Promise<void> {
    const { length } = this.#machines;
    while (this.#isNight) {
      while (this.#items.length - this.#completed < length * BACKLOG) {
        const number = this.#items.length + 1;
        const work_id = `job-${number}-${between(random, 5, 60)}`;
        const { name } = this.#machines[between(random, 0, length - 1)]!;
        const pin = number % PINNED_EVERY === 0 ? { target_node: name } : {};
        await this.#client.work.add({ work_id, max_attempts: 100, ...pin });
        this.#items.push(work_id);
      }
      await this.#countCompleted();
    }
  }

  async #countCompleted(): Promise<void> {
    await sleep(1_000, undefined, { signal: this.#closed.signal });
    this.#completed = (await this.#client.queues.get('default'))?.totals.completed ?? 0;
  }

  async #killLeaders(random: Random): Promise<void> {
    const wait = waitingBy(random, this.#closed.signal);
    while (await this.#calm(between(random, 20, 55))) {
      const leader = await settled(this.#cluster);
      this.#count('leaders killed');
      await leader.kill();
      await wait(2, 10);
      await leader.start();
    }
  }

  /** Injects each kind of fault into a machine in turn. A started fault runs its full length, even past the deadline. */
  async #injectFaults(machine: Machine, at: number, random: Random): Promise<void> {
    const kinds = Object.entries(FAULTS);
    const wait = waitingBy(random, this.#closed.signal);
    let calm = between(random, 5, 50);
    for (let turn = at; await this.#calm(calm); turn += 1) {
      const [kind, inflict] = kinds[turn % kinds.length]!;
      this.#count(kind);
      await inflict(machine, wait);
      calm = between(random, 30, 120);
    }
  }

  /** Waits for `seconds`, or until the night ends. Returns whether it is still night. */
  async #calm(seconds: number): Promise<boolean> {
    const left = this.#settings.minutes * 60 - this.#seconds;
    const { signal } = this.#closed;
    await sleep(Math.max(0, Math.min(seconds, left)) * 1000, undefined, { signal });
    return seconds < left;
  }

  /** The audit reports the items that do not complete in time. */
  async #finish(): Promise<void> {
    const end = performance.now() + FINISH_MS_MAX;
    while (this.#completed < this.#items.length && performance.now() < end)
      await this.#countCompleted();
  }

  /** Jobs are looked for before the workers stop, so that a worker's exit cannot hide what outlived an item. */
  async #stopAndCollect(): Promise<Evidence> {
    const ofJobs = await this.#leftIn(this.#records);
    await Promise.all(this.#machines.map((machine) => machine.stop()));
    const leftovers = [...new Set([...ofJobs, ...(await this.#leftIn(this.#folder))])];
    return {
      ...evidenceInLog(await readLog(connect((await settled(this.#cluster)).url))),
      items: this.#items,
      runs: await readRuns(this.#records),
      withheld: this.#machines.flatMap(({ name, output }) => parseWithheld(name, output)),
      kills: this.#machines.flatMap(({ name, kills }) => kills.map((at) => ({ worker: name, at }))),
      leftovers,
    };
  }

  /** Describes the processes that do not end in time. */
  async #leftIn(folder: string): Promise<string[]> {
    const end = performance.now() + EXIT_MS_MAX;
    while ((await this.#processesIn(folder)).length > 0 && performance.now() < end)
      await sleep(250);
    return (await this.#processesIn(folder)).map(({ pid, name }) => `${pid} (${name})`);
  }

  #processesIn(folder: string) {
    return processesIn(
      folder,
      this.#machines.flatMap(({ children }) => children),
    );
  }

  #count(kind: string): void {
    this.#faults.set(kind, (this.#faults.get(kind) ?? 0) + 1);
  }

  get #faultsLine(): string {
    return [...this.#faults].map(([kind, count]) => `${kind}: ${count}`).join(', ') || 'no fault';
  }

  #sayProgress(): void {
    const done = `${this.#completed} of ${this.#items.length} items completed`;
    this.#settings.say(`${Math.round(this.#seconds)} s: ${done}; ${this.#faultsLine}`);
  }

  #report({ items, runs, leftovers }: Evidence, found: Audit): Report {
    const { fates, jobSeconds, repeatedSeconds } = found;
    const { minutes, workers, seed } = this.#settings;
    const figures: readonly (readonly [label: string, value: number, unit?: string])[] = [
      ['items', items.length],
      ['runs started', runs.length],
      ['runs finished', runs.filter(({ isFinished }) => isFinished).length],
      ['results accepted in time', fates.accepted],
      ['results accepted late', fates.acceptedLate],
      ['results refused, as the item was granted again', fates.superseded],
      ['results finished as their worker was killed', fates.killedAtFinish],
      ['results lost', fates.lost],
      ['items accepted twice', found.acceptedTwice],
      ['processes left', leftovers.length],
      ['job time', jobSeconds, 's'],
      ['job time that was repeated', (100 * repeatedSeconds) / jobSeconds, '%'],
    ];
    return {
      ...NAMES,
      figures: figures.map(([label, value, unit = '']) => ({
        label,
        unit,
        series: series([value]),
      })),
      notes: [
        `${minutes} min, seed ${seed}, ${workers} workers, every second one with --lease ${LEASE_SECONDS}s`,
        this.#faultsLine,
      ],
      failures: [...found.failures, ...this.#machines.flatMap(({ failures }) => failures)],
    };
  }
}

function killUnlessGone(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

async function run(cluster: Cluster, directory: string, settings: Settings): Promise<Report> {
  const night = new Night(cluster, await realpath(directory), settings);
  try {
    const report = await night.run();
    return report.failures.length === 0 ? report : await keepFiles(cluster, directory, report);
  } finally {
    await night.close();
  }
}

async function keepFiles(cluster: Cluster, directory: string, report: Report): Promise<Report> {
  await Promise.all(cluster.members.map((member) => member.stop()));
  const kept = `${directory}-failed`;
  await cp(directory, kept, { recursive: true });
  return { ...report, notes: [...report.notes, `logs, records and data are kept in ${kept}`] };
}

export const roughNight: Benchmark = {
  ...NAMES,
  minutes: 10,
  run: (settings) =>
    withCluster(quorateOnFixedPorts, settings, (cluster, directory) =>
      run(cluster, directory, settings),
    ),
};
