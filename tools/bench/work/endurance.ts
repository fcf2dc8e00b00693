/**
 * The exported client at full rate on three nodes, while the leader is killed up to twice a minute. Every job must be added once
 * and done once. One node is never killed, so that a restart cannot hide growth of its memory.
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../../src/client/client.ts';
import { until } from '../../../test/support/condition.ts';
import { memoryOf } from '../../../test/support/processes/process-figures.ts';
import { figure } from '../../table.ts';
import type { Benchmark, Settings } from '../harness/benchmark.ts';
import { type Cluster, type Member, withCluster } from '../systems/cluster.ts';
import type { Tally } from '../load/endurance-load.ts';
import { quorate } from '../systems/quorate.ts';
import type { Figure, Report } from '../harness/report.ts';
import { series } from '../harness/series.ts';
import { startLoad } from '../load/under-load.ts';
import { BENCH_QUEUE } from '../load/workload.ts';

const NAMES = {
  number: 'P12+',
  name: 'endurance',
  title: 'jobs added and done through the client, 3 nodes, while leaders are killed',
};
const KILL_MS = 30_000;
const SAMPLE_MS = 2_000;
const LEADER_MS_MAX = 60_000;

/** Resident memory in MiB. */
interface Sample {
  readonly node: number;
  readonly client: number;
}

async function leaderBesides(spared: Member, { members }: Cluster): Promise<Member | undefined> {
  const leader = (await spared.status())?.leader;
  if (leader !== spared.id) return members.find(({ id }) => id === leader);
  await spared.transfer();
  return undefined;
}

async function killLeaders(cluster: Cluster, spared: Member, settings: Settings): Promise<number> {
  const end = performance.now() + settings.minutes * 60_000;
  let kills = 0;
  while (performance.now() + KILL_MS < end) {
    const next = sleep(KILL_MS);
    await sleep(KILL_MS / 2);
    const leader = await until('a node leads', () => leaderBesides(spared, cluster), LEADER_MS_MAX);
    await leader.kill();
    await leader.start();
    kills += 1;
    settings.say(
      `killed ${leader.id}; ${figure((await memoryOf(spared.pid)).rss)} MiB on ${spared.id}`,
    );
    await next;
  }
  await sleep(Math.max(0, end - performance.now()));
  return kills;
}

async function sample(spared: Member, load: ChildProcess, signal: AbortSignal): Promise<Sample[]> {
  const samples: Sample[] = [];
  while (!signal.aborted) {
    const [node, client] = await Promise.all([memoryOf(spared.pid), memoryOf(load.pid!)]);
    samples.push({ node: node.rss, client: client.rss });
    await sleep(SAMPLE_MS);
  }
  return samples;
}

function memoryByThirds(label: string, values: readonly number[]): Figure[] {
  const third = Math.ceil(values.length / 3);
  return ['first', 'second', 'last'].map((part, at) => ({
    label: `RSS of ${label}, ${part} third`,
    unit: 'MiB',
    series: series(values.slice(at * third, (at + 1) * third)),
  }));
}

/** Compares what the load counted with what the service counted. */
async function failuresOf(tally: Tally, urls: readonly string[]): Promise<string[]> {
  const { totals } = (await connect(urls).queues.get(BENCH_QUEUE))!;
  const counts = {
    'completions acknowledged': tally.completed,
    'jobs added in the log': totals.added,
    'claims in the log': totals.claimed,
    'completions in the log': totals.completed,
  };
  return [
    ...tally.errors,
    ...(tally.notOnce === 0 ? [] : [`${tally.notOnce} jobs did not run exactly once`]),
    ...Object.entries(counts)
      .filter(([, count]) => count !== tally.added)
      .map(([what, count]) => `${tally.added} jobs were added, but there are ${count} ${what}`),
  ];
}

async function run(cluster: Cluster, load: ChildProcess, settings: Settings): Promise<Report> {
  const urls = cluster.members.map(({ url }) => url);
  const spared = cluster.members.at(-1)!;
  const sampling = new AbortController();
  load.send(urls);
  const sampled = sample(spared, load, sampling.signal);
  const kills = await killLeaders(cluster, spared, settings).finally(() => sampling.abort());
  const samples = await sampled;
  load.send('end');
  const [tally] = (await once(load, 'message')) as [Tally];
  const rate = series([tally.completed / (settings.minutes * 60)]);
  return {
    ...NAMES,
    figures: [
      { label: 'jobs added and done', unit: 'per second', series: rate },
      ...memoryByThirds(
        'the spared node',
        samples.map(({ node }) => node),
      ),
      ...memoryByThirds(
        'the client',
        samples.map(({ client }) => client),
      ),
    ],
    notes: [
      `${settings.minutes} minutes, ${kills} leaders killed, ${figure(tally.added)} jobs added, ${figure(tally.completed)} completed, ${tally.notOnce} not run exactly once`,
      `${tally.locks} locks were taken with keys of the caller; the client's memory includes one byte for each job`,
    ],
    failures: await failuresOf(tally, urls),
  };
}

export const endurance: Benchmark = {
  ...NAMES,
  run: (settings) =>
    withCluster(quorate, settings, (cluster) => {
      const load = startLoad('endurance-load');
      return run(cluster, load, settings).finally(() => load.kill('SIGKILL'));
    }),
};
