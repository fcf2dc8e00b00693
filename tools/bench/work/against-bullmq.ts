/**
 * Compares the work queue with BullMQ on Redis, each through its own client with default options. The load is one process:
 * either a worker with 64 slots on a filled queue, or 64 concurrent calls that add jobs.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { Queue } from 'bullmq';
import type { SnapshotsStatus } from '../../../src/protocols/group/snapshots.ts';
import { until } from '../../../test/support/condition.ts';
import type { Benchmark } from '../harness/benchmark.ts';
import { BULLMQ_QUEUE } from '../load/bullmq-queue.ts';
import { tryFetch, type Cluster, cpuOf, type Member } from '../systems/cluster.ts';
import type { Side } from '../load/cluster-load.ts';
import { against } from '../load/contest.ts';
import { quorate, quorateAlone } from '../systems/quorate.ts';
import { redis, redisVersion } from '../systems/redis.ts';
import { BENCH_QUEUE, jobId, OPENING } from '../load/workload.ts';

const WORKERS = 64;
const WARM_UP_MS = 8_000;
const AT_ONCE = 1_000;
/** The timeout for adding one batch, which allows for a busy disk. */
const ADDED_MS_MAX = 30_000;
const SNAPSHOT_MS_MAX = 300_000;
/** A snapshot covers all jobs if less log than this follows it. One batch of jobs is larger. */
const LEFT_BYTES_MAX = 100_000;
/** The cluster is idle if all nodes together use less than this share of a core. */
const IDLE_SHARE = 0.15;

/** Calls `add` with the job numbers, in batches of `AT_ONCE`. */
async function addJobs(
  count: number,
  add: (numbers: readonly number[]) => Promise<unknown>,
): Promise<void> {
  for (let first = 0; first < count; first += AT_ONCE)
    await add(Array.from({ length: AT_ONCE }, (_, at) => first + at));
}

async function post(url: string, body: object): Promise<void> {
  const answer = await tryFetch(url, body, ADDED_MS_MAX);
  if (answer?.status !== 200) throw new Error(`jobs could not be added: ${answer?.text}`);
}

/** Adds the jobs 1 to `count` to the queue of the benchmarks, and waits until the cluster is idle. */
export async function addToQuorate(
  { url }: Member,
  count: number,
  cluster: Cluster,
): Promise<void> {
  await post(`${url}/v1/commands`, OPENING);
  await addJobs(count, (numbers) =>
    post(`${url}/v1/work/batch?timeout=30s`, {
      items: numbers.map((number) => ({ work_id: jobId(number + 1), queue: BENCH_QUEUE })),
    }),
  );
  // The snapshot of the added jobs is a cost of adding. Snapshots that the workers cause are part of the round.
  await Promise.all(
    cluster.members.map((member) =>
      until('the added jobs are in a snapshot', () => tookSnapshot(member), SNAPSHOT_MS_MAX),
    ),
  );
  await until('the followers have checked its roots', () => isIdle(cluster), SNAPSHOT_MS_MAX);
}

/** A request joins a snapshot that is under way, and that may lack the last jobs. */
async function tookSnapshot({ url }: Member): Promise<boolean> {
  const answer = await tryFetch(`${url}/v1/raft/snapshot?timeout=30s`, {}, ADDED_MS_MAX);
  if (answer?.status !== 200) return false;
  const { snapshots } = JSON.parse(answer.text) as { snapshots: SnapshotsStatus };
  return snapshots.log_bytes_since < LEFT_BYTES_MAX;
}

async function isIdle(cluster: Cluster): Promise<boolean> {
  const before = await cpuOf(cluster);
  await pause(1000);
  return (await cpuOf(cluster)) - before < IDLE_SHARE;
}

async function addToBullmq({ url }: Member, count: number): Promise<void> {
  const queue = new Queue(BULLMQ_QUEUE, { connection: { url } });
  await addJobs(count, (numbers) =>
    queue.addBulk(numbers.map((number) => ({ name: 'job', data: { number } }))),
  );
  await queue.close();
}

const OURS: Side = {
  found: quorate,
  isOurs: true,
  program: 'client-load',
  workload: 'complete_work',
  connections: 1,
  spread: 'leader',
  jobs: addToQuorate,
};
const BULLMQ: Side = {
  ...OURS,
  found: redis,
  isOurs: false,
  program: 'bullmq-load',
  jobs: addToBullmq,
};

const USUAL = {
  number: 'P12',
  inFlight: WORKERS,
  rate: null,
  warmUpMs: WARM_UP_MS,
  theirs: { BullMQ: BULLMQ },
  version: () => `BullMQ on ${redisVersion()}, appendfsync always`,
  compared: 'perSecond',
} as const;

export const AGAINST_BULLMQ: readonly Benchmark[] = [
  against({
    ...USUAL,
    name: 'workers',
    title: 'jobs claimed and completed per second, one node, 64 slots, against BullMQ',
    ours: { ...OURS, found: quorateAlone },
    must: 1,
    goal: 2,
  }),
  against({
    ...USUAL,
    name: 'workers-3',
    title: 'jobs claimed and completed per second, 3 nodes, 64 slots, against BullMQ on one',
    ours: OURS,
    must: 0.5,
    goal: 1.2,
  }),
  against({
    ...USUAL,
    name: 'adding',
    title: 'jobs added per second, one node, 64 calls in flight, against BullMQ',
    ours: {
      ...OURS,
      found: quorateAlone,
      workload: 'add_work',
      jobs: ({ url }) => post(`${url}/v1/commands`, OPENING),
    },
    theirs: { BullMQ: { ...BULLMQ, workload: 'add_work', jobs: () => Promise.resolve() } },
    must: 0.7,
    goal: 1,
  }),
];
