/**
 * Runs one round against a cluster: starts it, measures it under load, and kills the leader during writes. A killed
 * Quorate node is restarted, and every acknowledged command is looked up in its log.
 */
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { until } from '../../../test/support/condition.ts';
import { diskFlushes } from '../../../test/support/processes/process-figures.ts';
import type { Settings } from '../harness/benchmark.ts';
import {
  allRunning,
  fetchText,
  type Cluster,
  cpuOf,
  type ClusterFactory,
  fsyncsIn,
  type Member,
  rssOf,
  running,
  settled,
  withCluster,
} from '../systems/cluster.ts';
import type { Orders } from './load.ts';
import { OthersLoad, quiet } from '../harness/quiet.ts';
import { type Counters, type Rates, ratesOf } from './rates.ts';
import {
  nextMessage,
  type LoadProgram,
  findLostJobs,
  findLostCommands,
  startLoad,
} from './under-load.ts';
import { jobId, RENEWED } from './workload.ts';

/** Lets V8 optimize the node first. At 5 000 commands a second, compiling takes a seventh of the CPU for 15 seconds. */
const WARM_UP_MS = 20_000;
const AT_ONCE = 50;
const SAME_MS_MAX = 120_000;

/** A system under test, and the load to put on it. */
export interface Side {
  readonly found: ClusterFactory;
  readonly program: LoadProgram;
  readonly workload: string;
  /** Connections to the leader, or to all in turn. */
  readonly connections: number;
  readonly spread: 'leader' | 'all';
  /** For read workloads, the request that creates each lock or key beforehand. */
  readonly before?: { readonly path: string; readonly body: (number: number) => object };
  /** Fills the queue before the load starts. */
  readonly jobs?: (leader: Member, count: number, cluster: Cluster) => Promise<void>;
  /** True for Quorate, whose log is checked for the acknowledged commands. */
  readonly isOurs: boolean;
  /** Replaces the warm-up of the benchmark for this side. */
  readonly warmUpMs?: number;
}

export interface Pressure {
  readonly inFlight: number;
  readonly rate: number | null;
  /** Overrides the default warm-up. */
  readonly warmUpMs?: number;
}

export interface ClusterRound extends Rates {
  /** All nodes together, MiB. */
  readonly rss: number;
  readonly others: number;
  readonly acknowledged: number;
  readonly failures: readonly string[];
}

interface Running {
  readonly side: Side;
  readonly pressure: Pressure;
  readonly cluster: Cluster;
  readonly directory: string;
  readonly settings: Settings;
  readonly load: ChildProcess;
}

export function clusterRound(
  side: Side,
  pressure: Pressure,
  settings: Settings,
): Promise<ClusterRound> {
  return withCluster(side.found, settings, async (cluster, directory) => {
    const load = startLoad(side.program);
    try {
      await nextMessage(load, 'ready');
      const leader = await settled(cluster);
      await createKeys(side, leader);
      await side.jobs?.(leader, settings.jobs, cluster);
      await quiet(settings.force);
      return await measure({ side, pressure, cluster, directory, settings, load });
    } finally {
      load.kill('SIGKILL');
    }
  });
}

async function createKeys({ before }: Side, leader: Member): Promise<void> {
  if (before === undefined) return;
  for (let first = 0; first < RENEWED; first += AT_ONCE) {
    const numbers = Array.from({ length: AT_ONCE }, (_, at) => first + at);
    const answers = await Promise.all(
      numbers.map((number) => fetchText(`${leader.url}${before.path}`, before.body(number))),
    );
    if (answers.includes(undefined)) throw new Error('what is to be read could not be written');
  }
}

async function ordersFor({ side, pressure, cluster, directory, settings }: Running) {
  const leader = await settled(cluster);
  const urls = side.spread === 'all' ? cluster.members.map(({ url }) => url) : [leader.url];
  const connections = Math.max(side.connections, urls.length);
  const orders: Orders = {
    urls: Array.from({ length: connections }, (_, at) => urls[at % urls.length]!),
    workload: side.workload,
    inFlight: pressure.inFlight,
    rate: pressure.rate,
    warmUpMs: side.warmUpMs ?? pressure.warmUpMs ?? WARM_UP_MS,
    measuredMs: settings.seconds * 1000,
    from: 0,
    commands: null,
    acknowledgements: join(directory, 'acknowledged'),
    lastJob: jobId(settings.jobs),
  };
  return { orders, leader };
}

async function sample(cluster: Cluster): Promise<Counters> {
  const [cpu, syncs] = await Promise.all([cpuOf(cluster), fsyncsIn(cluster)]);
  return { cpu, syncs, flushes: diskFlushes() };
}

async function measure(running: Running): Promise<ClusterRound> {
  const { cluster, load, settings } = running;
  const { orders, leader } = await ordersFor(running);
  load.send(orders);
  await nextMessage(load, 'measuring');
  const own = [...allRunning(cluster).map(({ pid }) => pid), load.pid!];
  const [before, others] = [await sample(cluster), await OthersLoad.start(own)];
  const measurement = await nextMessage(load, 'measured');
  const [after, share] = [await sample(cluster), await others.share(own)];
  const rss = await rssOf(cluster);
  const ended = nextMessage(load, 'ended');
  await endLoad(running, leader, settings);
  const { acknowledged, refused, firstRefusal } = await ended;
  const failures = await findLost(running, orders, leader);
  if (refused > 0) failures.push(`${refused} operations were refused, the first: ${firstRefusal}`);
  return {
    ...ratesOf(before, after, measurement),
    rss,
    others: share,
    acknowledged,
    failures,
  };
}

/** Ends the load by killing its nodes. With `--profile` they stop gracefully, so that they write their profiles. */
async function endLoad(
  { side, cluster }: Running,
  leader: Member,
  settings: Settings,
): Promise<void> {
  const victims = side.spread === 'all' || !side.isOurs ? cluster.members : [leader];
  const end = side.isOurs && settings.profile !== undefined ? 'stop' : 'kill';
  await Promise.all(victims.map((member) => member[end]()));
}

/** Restarts the killed node, and reports acknowledged commands that are missing from its log. */
async function findLost(
  { side, cluster }: Running,
  orders: Orders,
  victim: Member,
): Promise<string[]> {
  if (!side.isOurs || side.before !== undefined) return [];
  await victim.start();
  await stopWhenEqual(cluster);
  const lookUp = orders.workload === 'complete_work' ? findLostJobs : findLostCommands;
  return lookUp(orders, victim.directory, victim.id);
}

/** Stops a Quorate cluster, and reports acknowledged commands that are missing from any log. */
export async function findLostOnAnyNode(cluster: Cluster, orders: Orders): Promise<string[]> {
  await stopWhenEqual(cluster);
  const failures: string[] = [];
  for (const { directory, id } of cluster.members)
    failures.push(...(await findLostCommands(orders, directory, id)));
  return failures;
}

/** Waits until all nodes are at the same index, and stops them gracefully. */
async function stopWhenEqual(cluster: Cluster): Promise<void> {
  await until('all hold the same', () => areSame(cluster), SAME_MS_MAX);
  await Promise.all(running(cluster).map((member) => member.stop()));
}

async function areSame(cluster: Cluster): Promise<boolean> {
  const statuses = await Promise.all(cluster.members.map((member) => member.status()));
  const said = new Set(statuses.map((one) => `${one?.leader} ${one?.term} ${one?.index}`));
  return said.size === 1 && statuses[0] !== undefined && statuses[0].leader !== '';
}
