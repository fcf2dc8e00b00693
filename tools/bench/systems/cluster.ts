/** One interface for local clusters of Quorate and of its peers. */
import { until } from '../../../test/support/condition.ts';
import { cpuSeconds, memoryOf } from '../../../test/support/processes/process-figures.ts';
import { type Settings, withDirectory } from '../harness/benchmark.ts';

const REQUEST_MS_MAX = 2_000;
const SETTLED_MS_MAX = 120_000;
/** Entries by which a node may be behind while there is load. */
const LAG_MAX = 2_000;

/** The consensus status that a node reports. */
export interface NodeReport {
  /** The id of the leader, or empty if unknown. */
  readonly leader: string;
  readonly term: number;
  readonly index: number;
}

export interface Member {
  /** The id by which status reports name this member as leader. */
  readonly id: string;
  readonly directory: string;
  readonly url: string;
  readonly pid: number;
  readonly isRunning: boolean;
  start(): Promise<unknown>;
  kill(): Promise<unknown>;
  /** Stops the member gracefully. */
  stop(): Promise<unknown>;
  status(): Promise<NodeReport | undefined>;
  /** Returns the number of fsyncs since the member started. */
  fsyncs(): Promise<number>;
  /** Transfers leadership to another member. */
  transfer(): Promise<unknown>;
}

export interface Cluster {
  readonly label: string;
  readonly members: readonly Member[];
  /** A store that the members need. It starts before them, and its costs count as theirs. */
  readonly store?: Cluster;
}

/** Creates a cluster without starting its members. */
export type ClusterFactory = (directory: string, settings: Settings) => Promise<Cluster>;

/** Starts a cluster and runs `use`. Afterwards stops the members and removes their data. */
export function withCluster<Result>(
  found: ClusterFactory,
  settings: Settings,
  use: (cluster: Cluster, directory: string) => Promise<Result>,
): Promise<Result> {
  return withDirectory(settings, async (directory) => {
    const cluster = await found(directory, settings);
    try {
      await start(cluster);
      return await use(cluster, directory);
    } finally {
      for (const { pid } of running(cluster)) process.kill(pid, 'SIGCONT');
      const end = settings.profile === undefined ? 'kill' : 'stop';
      await Promise.all(running(cluster).map((member) => member[end]()));
      await Promise.all(allRunning(cluster).map((member) => member.kill()));
    }
  });
}

async function start(cluster: Cluster): Promise<void> {
  if (cluster.store !== undefined) await start(cluster.store);
  await Promise.all(cluster.members.map((member) => member.start()));
  await settled(cluster);
}

/** The running members, with those of the store. */
export function allRunning(cluster: Cluster): readonly Member[] {
  return [...running(cluster), ...(cluster.store === undefined ? [] : running(cluster.store))];
}

export function running({ members }: Cluster): readonly Member[] {
  return members.filter(({ isRunning }) => isRunning);
}

/** Returns the leader, once all running members agree on it and none lags far behind. */
export async function settled(cluster: Cluster): Promise<Member> {
  return until(
    `the nodes of ${cluster.label} agree on who leads`,
    async () => {
      const statuses = await Promise.all(running(cluster).map((member) => member.status()));
      const [first] = statuses;
      if (first === undefined || !statuses.every((one) => agree(first, one))) return false;
      return running(cluster).find(({ id }) => id === first.leader);
    },
    SETTLED_MS_MAX,
  );
}

function agree(first: NodeReport, other: NodeReport | undefined): boolean {
  if (other === undefined || first.leader !== other.leader || first.term !== other.term)
    return false;
  return Math.abs(first.index - other.index) <= LAG_MAX;
}

/** Returns the total CPU seconds of the running members. */
export async function cpuOf(cluster: Cluster): Promise<number> {
  return sum(await Promise.all(allRunning(cluster).map(({ pid }) => cpuSeconds(pid))));
}

/** Returns the total resident memory of the running members, in MiB. */
export async function rssOf(cluster: Cluster): Promise<number> {
  const each = await Promise.all(allRunning(cluster).map(({ pid }) => memoryOf(pid)));
  return sum(each.map(({ rss }) => rss));
}

export async function fsyncsIn(cluster: Cluster): Promise<number> {
  return sum(await Promise.all(allRunning(cluster).map((member) => member.fsyncs())));
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

/** Returns the response body, or undefined unless the status is 200. */
export async function fetchText(url: string, sent?: object): Promise<string | undefined> {
  const answer = await tryFetch(url, sent);
  return answer?.status === 200 ? answer.text : undefined;
}

export interface TextResponse {
  readonly status: number;
  readonly text: string;
}

/** Sends a GET, or a POST if there is a body. Returns undefined after a timeout or a network error. */
export async function tryFetch(
  url: string,
  sent?: object,
  withinMs = REQUEST_MS_MAX,
): Promise<TextResponse | undefined> {
  const headers = { 'content-type': 'application/json' };
  const posted = sent === undefined ? {} : { method: 'POST', headers, body: JSON.stringify(sent) };
  try {
    const response = await fetch(url, { ...posted, signal: AbortSignal.timeout(withinMs) });
    return { status: response.status, text: await response.text() };
  } catch {
    return undefined;
  }
}
