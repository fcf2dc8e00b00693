/**
 * Runs one campaign: starts a cluster, runs clients under faults, and heals the cluster. Then checks that the nodes agree,
 * that their logs hold all acknowledged operations, and that the history is linearizable.
 *
 * A check that fails or cannot be completed is reported as a breach.
 */
import { setMaxListeners } from 'node:events';
import { appendFileSync } from 'node:fs';
import { until } from '../../test/support/condition.ts';
import { type FaultReport, planOf, unleash } from '../../test/support/faults/nemesis.ts';
import type { Tally } from '../../test/support/linearizability/clients.ts';
import {
  microseconds,
  type Operation,
  readHistory,
} from '../../test/support/linearizability/history.ts';
import { seeded } from '../../test/support/random.ts';
import { audit, type Failover, failovers, type ReadLog, readLog } from './audit.ts';
import { ClientPool } from './client-pool.ts';
import { CampaignDirectory } from '../../test/support/faulty-cluster/directory.ts';
import { campaignFaults, faultsIn, Voters } from './faults.ts';
import { checkHistory } from './judging.ts';
import type { NetworkName } from '../../test/support/faulty-cluster/network.ts';
import { observeFaults } from './fault-listener.ts';
import { Series } from './series.ts';
import type {
  ClusterProcesses,
  NodeReport,
} from '../../test/support/processes/cluster-processes.ts';
import {
  startTestbed,
  stopTestbed,
  type Testbed,
} from '../../test/support/faulty-cluster/testbed.ts';

/** Long enough that most leases are released, and short enough that some expire. */
const LEASE_MS = 4_000;
const OBJECTS_PER_CLIENT = 3;
/** A healthy node gets this many times the requests of an unresponsive one. */
const HEALTHY_WEIGHT = 24;
/** How long to wait for the required number of responses on a busy machine. */
const ANSWERS_MS_MAX = 300_000;
/** The faults that make a node unresponsive. */
const SILENCING: ReadonlySet<string> = new Set([
  'freeze',
  'isolate',
  'unplug',
  'down',
  'fill',
  'remove',
  'lose',
]);

export interface CampaignOptions {
  readonly nodes: number;
  readonly network: NetworkName;
  readonly seed: number;
  readonly milliseconds: number;
  readonly clients: number;
  /** A client's pause between operations, in ms. It helps to stay below the limit on remembered idempotency keys. */
  readonly pace?: number;
  /** Names of faults. */
  readonly faults: readonly string[];
  /** An existing directory. If it holds an earlier campaign, that cluster is reused. */
  readonly directory: string;
  /** The built `quorate`. */
  readonly program: string;
  /** The minimum and maximum time between the starts of two faults. */
  readonly gapMs?: readonly [number, number];
  /** If set, the campaign runs all planned faults and waits for this many responses, even beyond its planned length. */
  readonly answers?: number;
  readonly onProgress?: (phase: string, tally: Readonly<Tally> | undefined) => void;
  readonly onFault?: (report: FaultReport) => void;
}

export interface CampaignResult {
  readonly operations: number;
  readonly tally: Readonly<Tally>;
  readonly reports: readonly FaultReport[];
  readonly failovers: readonly Failover[];
  readonly entries: number;
  readonly verdict: string;
  /** The violations found. Empty if all checks passed. */
  readonly breaches: readonly string[];
}

export async function campaign(options: CampaignOptions): Promise<CampaignResult> {
  const { onProgress = () => undefined } = options;
  const breaches: string[] = [];
  const place = await CampaignDirectory.open(options.directory);
  onProgress(place.foundation === undefined ? 'starting' : 'restarting', undefined);
  const testbed = await startTestbed({
    nodes: options.nodes,
    network: options.network,
    program: options.program,
    directory: place,
    hasDisks: options.faults.includes('fill'),
    onUnexpectedExit: (line) => breaches.push(line),
  });
  const { cluster, disks } = testbed;
  let isStopped = false;
  try {
    // An interrupted campaign may have left faults in effect.
    await (place.foundation === undefined ? cluster.healthy() : heal(testbed));
    const { reports, tally } = await runWithFaults(testbed, options, place, breaches);
    onProgress('healing', tally);
    const agreed = await attempt(breaches, () => heal(testbed));
    onProgress('reading the logs', tally);
    const operations = await readHistory(place.history);
    const logs = await readLogs(cluster, agreed?.index, breaches);
    const [log] = logs;
    isStopped = true;
    breaches.push(...(await stopTestbed(testbed)));
    breaches.push(...audit(await withEarlierOperations(place, operations), logs));
    onProgress('checking linearizability', tally);
    const { verdict, breaches: found } = checkHistory(operations);
    breaches.push(...found);
    return {
      operations: operations.length,
      tally,
      reports,
      failovers: log === undefined ? [] : failovers(operations, log),
      entries: log?.entries ?? 0,
      verdict,
      breaches,
    };
  } finally {
    if (!isStopped) await stopTestbed(testbed);
    // After a breach the disks stay mounted, so that they can be inspected.
    if (breaches.length === 0) for (const disk of disks.values()) await disk.remove();
    disks.clear();
  }
}

/** Prepends the operations of earlier campaigns in this directory. */
async function withEarlierOperations(
  place: CampaignDirectory,
  operations: readonly Operation[],
): Promise<readonly Operation[]> {
  const earlier: Operation[] = [];
  for (const history of place.histories) earlier.push(...(await readHistory(history)));
  return [...earlier, ...operations];
}

/** Runs the clients while the planned faults are injected. */
async function runWithFaults(
  testbed: Testbed,
  options: CampaignOptions,
  place: CampaignDirectory,
  breaches: string[],
): Promise<{ readonly reports: readonly FaultReport[]; readonly tally: Readonly<Tally> }> {
  const { seed, onProgress = () => undefined, onFault = () => undefined } = options;
  const { cluster } = testbed;
  const silent = new Set<string>();
  const clients = new ClientPool(
    {
      seed,
      clients: options.clients,
      paceMs: options.pace ?? 0,
      objects: options.clients * OBJECTS_PER_CLIENT,
      round: place.round,
      leaseMs: LEASE_MS,
      history: place.history,
    },
    () => urlsOf(cluster, silent),
  );
  const shown = setInterval(() => onProgress('injecting faults', clients.tally), 250);
  const underWay = new Set<string>();
  const faults = observeFaults(campaignFaults(testbed, seeded(seed + 1)), (name, nodes) => {
    const told = [name, ...nodes].join(' ');
    const silenced = SILENCING.has(name) ? nodes : [];
    for (const node of silenced) silent.add(node);
    underWay.add(told);
    return () => {
      for (const node of silenced) silent.delete(node);
      underWay.delete(told);
    };
  });
  let ended = 0;
  const series = new Series({
    file: place.file('series.ndjson'),
    round: place.round,
    nodes: cluster.nodes,
    told: () => ({
      answered: clients.tally.answered,
      open: clients.tally.open,
      faults: ended,
      under_way: [...underWay],
    }),
  });
  const plan = planOf(planFor(cluster, options));
  const startedAt = microseconds();
  const onReport = (report: FaultReport): void => {
    const line = { round: place.round, startedAt, ...report };
    appendFileSync(place.file('faults.ndjson'), `${JSON.stringify(line)}\n`);
    ended += 1;
    onFault(report);
  };
  const reports = await unleash(plan, { faults, onReport, ...limitOf(options) });
  breaches.push(
    ...reports.flatMap(({ kind, nodes, failure }) =>
      failure === undefined ? [] : [`${kind} of ${nodes.join(', ')}: ${failure}`],
    ),
  );
  await attempt(breaches, () => waitForResponses(clients, options));
  clearInterval(shown);
  onProgress('stopping the clients', clients.tally);
  await attempt(breaches, () => clients.stop());
  await attempt(breaches, () => series.stop());
  return { reports, tally: clients.tally };
}

/** Cancels the faults that are delayed beyond the planned length, unless `answers` is set. */
function limitOf({ milliseconds, answers }: CampaignOptions): { readonly signal?: AbortSignal } {
  if (answers !== undefined) return {};
  const signal = AbortSignal.timeout(milliseconds);
  // Every planned fault adds a listener.
  setMaxListeners(0, signal);
  return { signal };
}

async function waitForResponses(
  clients: ClientPool,
  { answers = 0 }: CampaignOptions,
): Promise<void> {
  await until(`${answers} answers`, () => clients.tally.answered >= answers, ANSWERS_MS_MAX);
}

function urlsOf(cluster: ClusterProcesses, silent: ReadonlySet<string>): readonly string[] {
  return cluster.nodes
    .filter(({ isRunning }) => isRunning)
    .flatMap(({ id, url }) =>
      silent.has(id) ? [url] : Array.from({ length: HEALTHY_WEIGHT }, () => url),
    );
}

function planFor(
  { ids }: ClusterProcesses,
  { network, seed, milliseconds, faults, gapMs = [600, 2_600] }: CampaignOptions,
): Parameters<typeof planOf>[0] {
  return {
    seed,
    milliseconds,
    nodes: ids,
    kinds: faultsIn(network).filter(({ name }) => faults.includes(name)),
    gapMs,
    lastsMs: [200, 2_500],
    // Enough concurrent faults to lose the quorum briefly.
    troubledMax: Math.ceil(ids.length / 2),
  };
}

/** Undoes all faults and restores all voters. Throws if the nodes do not converge. */
async function heal({ cluster, network }: Testbed): Promise<NodeReport> {
  await network.ways.heal();
  for (const node of cluster.nodes) {
    if (node.isRunning) node.thaw();
    else await node.start();
  }
  const voters = new Voters(cluster);
  for (const { id } of cluster.nodes) await voters.restore(id);
  return cluster.healthy();
}

async function attempt<Value>(
  breaches: string[],
  act: () => Promise<Value>,
): Promise<Value | undefined> {
  try {
    return await act();
  } catch (error) {
    breaches.push((error as Error).message);
    return undefined;
  }
}

/** Reads the logs one at a time, to keep the load low. */
async function readLogs(
  { nodes }: ClusterProcesses,
  upTo: number | undefined,
  breaches: string[],
): Promise<readonly ReadLog[]> {
  const logs: ReadLog[] = [];
  for (const node of nodes) {
    const log = await attempt(breaches, () => readLog(node, upTo));
    if (log !== undefined) logs.push(log);
  }
  return logs;
}
