/**
 * What the measurements of 1 000 jobs cost three nodes. Collectors of the client gather them and write a window every five
 * seconds; afterwards the counts of some jobs are read back.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { connect } from '../../../src/client/client.ts';
import { cpuSeconds } from '../../../test/support/processes/process-figures.ts';
import { seeded } from '../../../test/support/random.ts';
import type { Benchmark, Settings } from '../harness/benchmark.ts';
import { answered, type Cluster, settled, withCluster } from '../systems/cluster.ts';
import { quiet } from '../harness/quiet.ts';
import { quorate } from '../systems/quorate.ts';
import type { Report } from '../harness/report.ts';
import { series } from '../harness/series.ts';

const JOBS = Array.from({ length: 1000 }, (_, at) => `job-${at}`);
const COLLECTORS = 4;
/** Of each job. */
const PER_SECOND = 100;
/** Six windows. */
const ROUND_SECONDS = 30;
/** After 100 s the table of windows is full: from then on it is trimmed, and its snapshots have their final size. */
const WARM_UP_SECONDS = 100;

class Load {
  readonly #collectors;
  readonly #random = seeded(1);

  constructor(client: ReturnType<typeof connect>) {
    this.#collectors = Array.from({ length: COLLECTORS }, (_, at) =>
      client.measure(`collector-${at}`),
    );
  }

  async run(seconds: number): Promise<void> {
    const started = performance.now();
    for (let second = 1; second <= seconds; second++) {
      for (const [place, job] of JOBS.entries()) this.#measure(place, job);
      await pause(Math.max(0, started + second * 1000 - performance.now()));
    }
  }

  async flush(): Promise<void> {
    await Promise.all(this.#collectors.map((collector) => collector.flush()));
  }

  /** @returns how many measurements were given up */
  async stop(): Promise<number> {
    await Promise.all(this.#collectors.map((collector) => collector.stop()));
    return this.#collectors.reduce((sum, { lost }) => sum + lost, 0);
  }

  /** Latencies from 10 to 100 ms: about 115 buckets in each window. */
  #measure(place: number, job: string): void {
    for (let at = 0; at < PER_SECOND; at++)
      this.#collectors[place % COLLECTORS]!.add(job, 10 ** (1 + this.#random()));
  }
}

/** @returns percent of a core, of each node */
async function round({ members }: Cluster, load: Load): Promise<readonly number[]> {
  const spent = () => Promise.all(members.map(({ pid }) => cpuSeconds(pid)));
  const before = await spent();
  await load.run(ROUND_SECONDS);
  return (await spent()).map((cpu, at) => (100 * (cpu - before[at]!)) / ROUND_SECONDS);
}

/** One more second of load, which must be found again. */
async function missed(url: string, load: Load): Promise<readonly string[]> {
  const from = Date.now();
  await load.flush();
  await load.run(1);
  const lost = await load.stop();
  const failures = lost === 0 ? [] : [`the collectors gave up ${lost} measurements`];
  for (const job of JOBS.slice(-COLLECTORS)) {
    const count = await countOf(
      `${url}/v1/stats/windows?job=${job}&from=${from}&consistency=linearizable`,
    );
    if (count !== PER_SECOND)
      failures.push(`${job} has ${count} of its last ${PER_SECOND} measurements`);
  }
  return failures;
}

async function countOf(url: string): Promise<number> {
  const answer = await answered(url, undefined, 30_000);
  const { items } = JSON.parse(answer!.text) as { readonly items: readonly { count: number }[] };
  return items.reduce((sum, { count }) => sum + count, 0);
}

async function measured(cluster: Cluster, settings: Settings): Promise<Report> {
  const { url } = await settled(cluster);
  await quiet(settings.force);
  const load = new Load(connect(url));
  settings.say(`warming up for ${WARM_UP_SECONDS} s`);
  await load.run(WARM_UP_SECONDS);
  const rounds: (readonly number[])[] = [];
  for (let at = 1; at <= settings.rounds; at++) {
    const shares = await round(cluster, load);
    rounds.push(shares);
    settings.say(`round ${at}: ${shares.map((share) => share.toFixed(1)).join(', ')} % of a core`);
  }
  const { number, name, title } = stats;
  const unit = '% of a core';
  const busiest = series(rounds.map((shares) => Math.max(...shares)));
  return {
    number,
    name,
    title,
    figures: [
      { label: 'CPU of the busiest node', unit, series: busiest, must: 10, goal: 5, best: 'low' },
      { label: 'CPU of each node', unit, series: series(rounds.flat()) },
    ],
    notes: [
      `${PER_SECOND} measurements a second for each job; ${COLLECTORS} collectors, all at one node; rounds of ${ROUND_SECONDS} s`,
    ],
    failures: await missed(url, load),
  };
}

export const stats: Benchmark = {
  number: 'P24',
  name: 'stats',
  title: 'CPU of three nodes for the measurements of 1 000 jobs',
  run: (settings) => withCluster(quorate, settings, (cluster) => measured(cluster, settings)),
};
