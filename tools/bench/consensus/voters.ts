/**
 * What more voters cost: writes and failover with 3, 5 and 10. All nodes share the processors and the disk of one
 * machine, so the figures overstate the cost for a cluster with a machine for each node.
 */
import { figure } from '../../table.ts';
import type { Benchmark, Settings } from '../harness/benchmark.ts';
import type { Figure, Report } from '../harness/report.ts';
import { series } from '../harness/series.ts';
import { type ClusterRound, clusterRound, type Side } from '../load/cluster-load.ts';
import { quorateOf } from '../systems/quorate.ts';
import { killLeaders } from './failover.ts';

const SIZES = [3, 5, 10];
const IN_FLIGHT = 64;
const WARM_UP_MS = 5000;

async function measureWrites(
  size: number,
  inFlight: number,
  settings: Settings,
): Promise<readonly ClusterRound[]> {
  const side: Side = {
    found: quorateOf(size),
    isOurs: true,
    program: 'stream-load',
    workload: 'lock',
    connections: 1,
    spread: 'leader',
  };
  const rounds: ClusterRound[] = [];
  while (rounds.length < settings.rounds) {
    const round = await clusterRound(
      side,
      { inFlight, rate: null, warmUpMs: WARM_UP_MS },
      settings,
    );
    rounds.push(round);
    settings.say(`${size} voters, ${inFlight} in flight: ${figure(Math.round(round.perSecond))}/s`);
  }
  return rounds;
}

async function measure(
  size: number,
  settings: Settings,
): Promise<Pick<Report, 'figures' | 'failures'>> {
  const many = await measureWrites(size, settings.inFlight ?? IN_FLIGHT, settings);
  const single = await measureWrites(size, 1, settings);
  const killed = await killLeaders(quorateOf(size), settings.times, settings);
  const figureOf = (what: string, unit: string, values: readonly number[]): Figure => ({
    label: `${size} voters, ${what}`,
    unit,
    series: series(values),
  });
  const perSecond = many.map((round) => round.perSecond);
  const cpu = many.map((round) => round.nodesCpu);
  const latency = single.map((round) => round.latencies.p50);
  return {
    figures: [
      figureOf('commands', 'per second', perSecond),
      figureOf('CPU of all nodes', 'µs per command', cpu),
      figureOf('one command alone, p50', 'ms', latency),
      figureOf('leader killed → next write', 'ms', killed.ms),
    ],
    failures: [...many, ...single, killed].flatMap(({ failures }) => failures),
  };
}

const ABOUT = {
  number: 'V1',
  name: 'voters',
  title: 'writes and failover with 3, 5 and 10 voters',
};

export const voters: Benchmark = {
  ...ABOUT,
  run: async (settings) => {
    const sizes = [];
    for (const size of SIZES) sizes.push(await measure(size, settings));
    return {
      ...ABOUT,
      figures: sizes.flatMap(({ figures }) => figures),
      notes: [
        `${settings.inFlight ?? IN_FLIGHT} in flight; ${settings.times} leaders killed for each size`,
      ],
      failures: sizes.flatMap(({ failures }) => failures),
    };
  },
};
