/**
 * Checks that stalled followers cause no election. At 80 % of the cluster's maximum load, the followers take turns being
 * stopped with SIGSTOP for a second. The term must not change.
 */
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { figure } from '../../table.ts';
import type { Benchmark, Settings } from '../harness/benchmark.ts';
import { clusterRound } from '../load/cluster-load.ts';
import { fetchText, type Cluster, type Member, settled, withCluster } from '../systems/cluster.ts';
import type { Orders } from '../load/load.ts';
import { OthersLoad, quiet } from '../harness/quiet.ts';
import { quorate, quorateWith } from '../systems/quorate.ts';
import { series } from '../harness/series.ts';
import { nextMessage, startLoad } from '../load/under-load.ts';

const SHARE = 0.8;
const IN_FLIGHT = 256;
const STALL_MS = 1_000;
/** The pause between stalls, in which the follower catches up. */
const BETWEEN_MS = 2_000;
/** These commands are independent, so the load can continue if an election refuses some. */
const WORKLOAD = 'acquire_lock';
const WARM_UP_MS = 2_000;
const MINUTE_MS = 60_000;

/** Limits retention, because an hour of this load would fill the disk. */
const found = quorateWith({ LOG_RETENTION: '500000 entries' });
/** The short round that measures maximum throughput. It keeps the entire log, to look up acknowledged commands. */
const SIDE = {
  found: quorate,
  program: 'stream-load',
  workload: WORKLOAD,
  connections: 1,
  spread: 'leader',
  isOurs: true,
} as const;

/** Simulates a blocked event loop: the process stops, but its sockets stay open. */
async function stall({ pid }: Member): Promise<void> {
  process.kill(pid, 'SIGSTOP');
  await pause(STALL_MS);
  process.kill(pid, 'SIGCONT');
}

interface Leadership {
  readonly leader: Member;
  readonly term: number;
}

async function leadershipOf(cluster: Cluster): Promise<Leadership> {
  const leader = await settled(cluster);
  return { leader, term: (await leader.status())?.term ?? 0 };
}

/** Returns the current leader and term. Queries the other nodes only if the previous leader reports a change. */
async function currentLeadership(cluster: Cluster, before: Leadership): Promise<Leadership> {
  const said = await before.leader.status();
  const isSame = said?.term === before.term && said.leader === before.leader.id;
  return isSame ? before : leadershipOf(cluster);
}

/** The fields of `/raft/status` that explain an election. */
interface RaftStatus {
  readonly last_election?: { readonly why: string; readonly term: number };
  readonly ticks?: { readonly max_late_ms: number };
}

async function raftStatusOf({ url }: Member): Promise<RaftStatus> {
  return JSON.parse((await fetchText(`${url}/raft/status`)) ?? '{}') as RaftStatus;
}

/** Returns the longest delay of a node's Raft tick, in ms. A late tick delays its heartbeats. */
async function latenessOf(member: Member): Promise<number> {
  return (await raftStatusOf(member)).ticks?.max_late_ms ?? Number.NaN;
}

/** Describes the reported cause of an election, and the previous leader's longest tick delay. */
async function reasonOf({ leader, term }: Leadership, before: Member): Promise<string> {
  const { last_election: last } = await raftStatusOf(leader);
  const why = last?.term === term ? last.why : 'it does not say why';
  return `${why}; ${before.id} was at most ${await latenessOf(before)} ms late`;
}

interface Stalling {
  readonly stalls: number;
  /** The number of terms that began during the run. */
  readonly elections: number;
  /** One line for each observed election, with its time, term and cause. */
  readonly notes: readonly string[];
  /** The longest tick delay of the final leader, in ms. */
  readonly lateness: number;
}

/** Stalls the followers of the current leader in turn. */
async function stallInTurn(cluster: Cluster, minutes: number): Promise<Stalling> {
  const first = await leadershipOf(cluster);
  const [began, notes]: [number, string[]] = [performance.now(), []];
  let leadership = first;
  let stalls = 0;
  while (performance.now() < began + minutes * MINUTE_MS) {
    const followers = cluster.members.filter((member) => member !== leadership.leader);
    await stall(followers[stalls % followers.length]!);
    stalls += 1;
    await pause(BETWEEN_MS);
    const now = await currentLeadership(cluster, leadership);
    if (now.term !== leadership.term)
      notes.push(
        `after ${Math.round((performance.now() - began) / 1_000)} s ${now.leader.id} leads term ${now.term}: ${await reasonOf(now, leadership.leader)}`,
      );
    leadership = now;
  }
  const lateness = await latenessOf(leadership.leader);
  return { stalls, elections: leadership.term - first.term, notes, lateness };
}

async function measure(settings: Settings, rate: number) {
  return withCluster(found, settings, async (cluster, directory) => {
    const load = startLoad('stream-load');
    try {
      await nextMessage(load, 'ready');
      await quiet(settings.force);
      const orders: Orders = {
        urls: [(await settled(cluster)).url],
        workload: WORKLOAD,
        inFlight: 1,
        rate,
        warmUpMs: WARM_UP_MS,
        measuredMs: settings.minutes * MINUTE_MS,
        from: 0,
        commands: null,
        acknowledgements: join(directory, 'acknowledged'),
      };
      load.send(orders);
      await nextMessage(load, 'measuring');
      const own = [...cluster.members.map(({ pid }) => pid), load.pid!];
      const others = await OthersLoad.start(own);
      const said = nextMessage(load, 'measured');
      const stalling = await stallInTurn(cluster, settings.minutes);
      const { done, elapsedMs, latencies } = await said;
      const share = await others.share(own);
      return { ...stalling, share, perSecond: (done / elapsedMs) * 1000, latencies };
    } finally {
      load.kill('SIGKILL');
    }
  });
}

export const elections: Benchmark = {
  number: 'P11',
  name: 'elections',
  title: 'elections while followers stand still for a second each, at 80 % of the load',
  run: async (settings) => {
    const { perSecond: most, failures } = await clusterRound(
      SIDE,
      { inFlight: IN_FLIGHT, rate: null },
      settings,
    );
    settings.say(`takes ${figure(Math.round(most))}/s`);
    const said = await measure(settings, most * SHARE);
    return {
      number: elections.number,
      name: elections.name,
      title: elections.title,
      figures: [
        {
          label: 'elections',
          unit: '',
          series: series([said.elections]),
          must: 0,
          goal: 0,
          best: 'low',
        },
        { label: 'stalls of a second', unit: '', series: series([said.stalls]) },
        { label: "the leader's timer, at most late", unit: 'ms', series: series([said.lateness]) },
        { label: 'commands', unit: 'per second', series: series([said.perSecond]) },
        { label: 'p99 meanwhile', unit: 'ms', series: series([said.latencies.p99]) },
        { label: 'longest', unit: 'ms', series: series([said.latencies.max]) },
      ],
      notes: [
        `${settings.minutes} minutes at ${figure(Math.round(most * SHARE))} commands a second; others used ${figure(said.share)} of a core`,
        ...said.notes,
      ],
      failures,
    };
  },
};
