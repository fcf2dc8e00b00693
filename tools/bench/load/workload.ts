/** A workload maps a sequence number to a command. It is deterministic, so acknowledged commands can be looked up later. */

export interface BenchCommand {
  readonly type: string;
  readonly data: Readonly<Record<string, unknown>>;
}

/** Returns the log index of an acknowledged command. */
export type IndexOf = (number: number) => number;

export type Workload = (number: number, indexOf: IndexOf) => BenchCommand;

/** The default for callers that do not track log indices. */
const NO_INDICES: IndexOf = (number) => {
  throw new Error(`the index of command ${number} is not tracked`);
};

export const BENCH_QUEUE = 'bench';
/** Queue limits that are high enough for all items of a run. */
const QUEUE_LIMITS = { soft: 900_000, hard: 1_000_000, recovery: 800_000 };

/** Configures the queue. Propose this before the first command of a workload. */
export const OPENING: BenchCommand = {
  type: 'set_queue',
  data: { queue: BENCH_QUEUE, ...QUEUE_LIMITS },
};

/** Jobs that wait for workers are numbered from 1. */
export function jobId(number: number): string {
  return `job-${number}`;
}

export function jobNumber(work_id: string): number {
  return Number(work_id.slice('job-'.length));
}

function workId(number: number): string {
  return `bench-${number}`;
}

const addWork: Workload = (number) => ({
  type: 'add_work',
  data: { work_id: workId(number), queue: BENCH_QUEUE, priority: number % 100 },
});

/** The number of queues of the workload `spread_work`. */
export const SPREAD_QUEUES = 100;

export function spreadQueue(number: number): string {
  return `spread-${number % SPREAD_QUEUES}`;
}

/** Adds items to `SPREAD_QUEUES` queues in turn. */
const spreadWork: Workload = (number) => ({
  type: 'add_work',
  data: { work_id: jobId(number), queue: spreadQueue(number) },
});

/** One item after another is added, claimed by its name and completed: three commands each. */
const CYCLE: readonly Workload[] = [
  addWork,
  (number) => ({
    type: 'claim_work',
    data: { node_id: `worker-${number % 64}`, work_id: workId(number) },
  }),
  // No token is needed, because the item is claimed only once.
  (number) => ({
    type: 'complete_work',
    data: { work_id: workId(number), token: null, result: { score: number } },
  }),
];

export const CYCLE_COMMANDS: number = CYCLE.length;

const cycle: Workload = (number, indexOf) =>
  CYCLE[number % CYCLE.length]!(Math.floor(number / CYCLE.length), indexOf);

const acquireLock: Workload = (number) => ({
  type: 'acquire_lock',
  data: { name: `lock-${number % 50_000}`, owner: `owner-${number % 50_000}`, ttl_seconds: 3600 },
});

/** The number of locks in the workload `lock`. Must exceed the concurrency, so that a lock is held before its renewal. */
export const RENEWED = 1_000;

/** Acquires a fixed set of locks, then renews them in turn. Like a small put, each command changes one row. */
const lock: Workload = (number, indexOf) => {
  const [name, owner] = [`lock-${number % RENEWED}`, `owner-${number % RENEWED}`];
  return number < RENEWED
    ? { type: 'acquire_lock', data: { name, owner, ttl_seconds: 3600 } }
    : { type: 'renew_lock', data: { name, owner, token: indexOf(number % RENEWED) } };
};

/** Reads of the locks that the load `lock` takes first. */
const getLock: Workload = (number) => ({
  type: 'get_lock',
  data: { name: `lock-${number % RENEWED}` },
});

/** The etcd counterparts of `lock` and `get_lock`. */
const put: Workload = (number) => ({ type: 'put', data: { number, key: number % RENEWED } });
const range: Workload = (number) => ({ type: 'range', data: { key: number % RENEWED } });

/** A placeholder that lets worker loads count their completions. It is never sent. */
const complete: Workload = () => ({ type: 'complete_work', data: {} });

const assign: Workload = (number) => ({
  type: 'assign_job',
  data: { job_id: `job-${number}`, node_id: `node-${number % 100}` },
});

const WORKLOADS: Readonly<Record<string, Workload>> = {
  add_work: addWork,
  spread_work: spreadWork,
  cycle,
  lock,
  acquire_lock: acquireLock,
  get_lock: getLock,
  put,
  range,
  assign_job: assign,
  complete_work: complete,
};

export const WORKLOAD_NAMES: readonly string[] = Object.keys(WORKLOADS);

export function workload(
  name: string,
  indexOf: IndexOf = NO_INDICES,
): (number: number) => BenchCommand {
  const found = WORKLOADS[name];
  if (found !== undefined) return (number) => found(number, indexOf);
  throw new Error(`there is no load of ${name}; there are ${WORKLOAD_NAMES.join(', ')}`);
}
