/**
 * Measures the write outage when a leader is killed, frozen or asked to transfer leadership. The outage ends when a write
 * sent after the fault is acknowledged in a later term. Afterwards, every write that Quorate acknowledged is looked up on
 * each node.
 *
 * Each round starts a new cluster, and the rounds share `--times`. The first result of each round is also a figure of its own.
 */
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { within } from '../../../test/support/condition.ts';
import { figure } from '../../table.ts';
import type { Benchmark, Settings } from '../harness/benchmark.ts';
import {
  type Cluster,
  type ClusterFactory,
  type Member,
  settled,
  withCluster,
} from '../systems/cluster.ts';
import { findLostOnAnyNode } from '../load/cluster-load.ts';
import { etcd, etcdVersion } from '../systems/etcd.ts';
import type { FailoverOrder, Strike } from '../load/failover-load.ts';
import type { Orders } from '../load/load.ts';
import { quiet } from '../harness/quiet.ts';
import { quorate } from '../systems/quorate.ts';
import type { Figure, Report } from '../harness/report.ts';
import { series } from '../harness/series.ts';
import { nextMessage, startLoad } from '../load/under-load.ts';

/**
 * Writes per second to all nodes together. The rate resolves milliseconds, but stays far below saturation, where the
 * backlog would dominate the result.
 */
const RATE = 400;
/** The limit for the first loss of a leader in a new cluster, whose code is not optimized yet. */
const FIRST_MS_MAX = 1_000;
/** The pause before each fault, in which the clients reconnect. */
const CALM_MS = 500;
const RECOVERED_MS_MAX = 30_000;

interface Outages {
  readonly ms: readonly number[];
  readonly gaps: readonly number[];
  readonly acknowledged: number;
  readonly failures: readonly string[];
}

/** A fault to inject into the leader, and its repair. */
interface LeaderFault {
  readonly strike: (leader: Member) => Strike;
  readonly undo: (leader: Member) => Promise<unknown>;
}

interface Side {
  readonly label: string;
  readonly found: ClusterFactory;
  readonly workload: string;
  readonly isOurs: boolean;
}

interface Trial {
  readonly number: string;
  readonly name: string;
  readonly title: string;
  readonly fault: LeaderFault;
  readonly theirs: readonly Side[];
  readonly must: number;
  readonly goal: number;
  /** The goal for the 99th percentile. */
  readonly p99Goal?: number;
}

const OURS: Side = {
  label: 'Quorate, 80/250–500 ms',
  found: quorate,
  workload: 'acquire_lock',
  isOurs: true,
};
const ETCD: Side = { label: 'etcd, its defaults', found: etcd(), workload: 'put', isOurs: false };
const QUICK_ETCD: Side = {
  ...ETCD,
  label: 'etcd, 50/300 ms',
  found: etcd({ heartbeatMs: 50, electionMs: 300 }),
};

const KILLED: LeaderFault = {
  strike: ({ pid }) => ({ kind: 'signal', pid, signal: 'SIGKILL' }),
  undo: async (member) => {
    // The load process sent the signal, so this process may not have seen the exit yet.
    while (member.isRunning) await pause(1);
    return member.start();
  },
};
const FROZEN: LeaderFault = {
  strike: ({ pid }) => ({ kind: 'signal', pid, signal: 'SIGSTOP' }),
  undo: async ({ pid }) => process.kill(pid, 'SIGCONT'),
};
const HANDED_OVER: LeaderFault = {
  strike: ({ url }) => ({ kind: 'ask', url: `${url}/v1/raft/transfer` }),
  undo: async () => undefined,
};

function tell(load: ChildProcess, order: FailoverOrder): void {
  load.send(order);
}

function urlsOf({ members }: Cluster): readonly string[] {
  return members.map(({ url }) => url);
}

function measureOutages(
  side: Side,
  fault: LeaderFault,
  count: number,
  settings: Settings,
): Promise<Outages> {
  return withCluster(side.found, settings, async (cluster, directory) => {
    const load = startLoad('failover-load');
    try {
      await nextMessage(load, 'ready');
      await quiet(settings.force);
      const orders: Orders = {
        urls: urlsOf(cluster),
        workload: side.workload,
        inFlight: 1,
        rate: RATE,
        warmUpMs: 2 * CALM_MS,
        measuredMs: 0,
        from: 0,
        commands: null,
        acknowledgements: join(directory, 'acknowledged'),
      };
      load.send(orders);
      await nextMessage(load, 'measured');
      const [ms, gaps]: [number[], number[]] = [[], []];
      for (let at = 0; at < count; at++) {
        const message = await measureOutage(cluster, load, fault);
        ms.push(message.ms);
        gaps.push(message.gapMs);
      }
      const ended = nextMessage(load, 'ended');
      tell(load, { kind: 'end' });
      const { acknowledged } = await ended;
      const failures = side.isOurs ? await findLostOnAnyNode(cluster, orders) : [];
      return { ms, gaps, acknowledged, failures };
    } finally {
      load.kill('SIGKILL');
    }
  });
}

/** Kills the leader of a Quorate cluster `count` times. */
export function killLeaders(
  found: ClusterFactory,
  count: number,
  settings: Settings,
): Promise<Outages> {
  return measureOutages({ ...OURS, found }, KILLED, count, settings);
}

async function measureOutage(cluster: Cluster, load: ChildProcess, fault: LeaderFault) {
  const leader = await settled(cluster);
  tell(load, { kind: 'urls', urls: urlsOf(cluster) });
  await pause(CALM_MS);
  const recovered = nextMessage(load, 'recovered');
  tell(load, { kind: 'strike', strike: fault.strike(leader) });
  const message = await within('a write is acknowledged', recovered, RECOVERED_MS_MAX);
  await fault.undo(leader);
  return message;
}

function quantile(values: readonly number[], share: number): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? Number.NaN;
}

function firstFigureOf({ label, isOurs }: Pick<Side, 'label' | 'isOurs'>, all: Outages[]): Figure {
  const firsts = series(all.flatMap(({ ms }) => ms.slice(0, 1)));
  const first: Figure = { label: `${label}, first in a new cluster`, unit: 'ms', series: firsts };
  return isOurs ? { ...first, must: FIRST_MS_MAX, best: 'low' } : first;
}

/** Returns the number of strikes in each round. */
function strikesOf({ times, rounds }: Settings): readonly number[] {
  const length = Math.ceil(Math.min(times, rounds));
  return Array.from({ length }, (_, round) => Math.ceil((times - round) / length));
}

function figuresOf(
  { must, goal, p99Goal }: Trial,
  { label, isOurs }: Side,
  all: Outages[],
): Figure[] {
  const ms = all.flatMap((one) => one.ms);
  const most: Figure = { label: `${label}, p99`, unit: 'ms', series: series([quantile(ms, 0.99)]) };
  const half: Figure = { label, unit: 'ms', series: series(ms) };
  const gaps = series(all.flatMap((one) => one.gaps));
  return [
    isOurs ? { ...half, must, goal, best: 'low' } : half,
    isOurs && p99Goal !== undefined ? { ...most, goal: p99Goal, best: 'low' } : most,
    firstFigureOf({ label, isOurs }, all),
    { label: `${label}, longest time without an acknowledgement`, unit: 'ms', series: gaps },
  ];
}

function trial(one: Trial): Benchmark {
  const { number, name, title, fault } = one;
  const run = async (settings: Settings): Promise<Report> => {
    const theirs = one.theirs.filter(({ label }) => label.includes(settings.against ?? ''));
    const sides = [OURS, ...theirs];
    const peers = theirs.length > 0 ? [etcdVersion()] : [];
    const all = new Map<Side, Outages[]>(sides.map((side) => [side, []]));
    for (const count of strikesOf(settings))
      for (const side of sides) {
        const round = await measureOutages(side, fault, count, settings);
        all.get(side)?.push(round);
        settings.say(`${side.label}: ${round.ms.map((value) => Math.round(value)).join(', ')} ms`);
      }
    const rounds = [...all.values()].flat();
    const acknowledged = (all.get(OURS) ?? []).reduce((sum, round) => sum + round.acknowledged, 0);
    return {
      number,
      name,
      title,
      figures: [...all].flatMap(([side, said]) => figuresOf(one, side, said)),
      notes: [
        [...peers, `${settings.times} times each, ${RATE} writes a second to all nodes`].join('; '),
        `${figure(acknowledged)} acknowledged writes were looked up in the logs of all nodes`,
      ],
      failures: rounds.flatMap(({ failures }) => failures),
    };
  };
  return { number, name, title, run };
}

export const FAILOVER: readonly Benchmark[] = [
  trial({
    number: 'P9',
    name: 'failover',
    title: 'leader killed with SIGKILL → next acknowledged write, against etcd',
    fault: KILLED,
    theirs: [ETCD, QUICK_ETCD],
    must: 300,
    goal: 100,
    p99Goal: 300,
  }),
  trial({
    number: 'P10',
    name: 'frozen',
    title: 'leader stopped with SIGSTOP → next acknowledged write',
    fault: FROZEN,
    theirs: [QUICK_ETCD],
    must: 600,
    goal: 450,
  }),
  trial({
    number: 'P10',
    name: 'transfer',
    title: 'leader asked to hand over → next acknowledged write, by another leader',
    fault: HANDED_OVER,
    theirs: [],
    must: 100,
    goal: 30,
  }),
];
