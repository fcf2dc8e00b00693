/** Runs Quorate and its peers in alternating rounds on the same disk, and reports their figures and ratios. */
import { figure } from '../../table.ts';
import type { Benchmark, Settings } from '../harness/benchmark.ts';
import { clusterRound, type ClusterRound, type Pressure, type Side } from './cluster-load.ts';
import { Busy } from '../harness/quiet.ts';
import type { Figure, Report } from '../harness/report.ts';
import { ratios, type Series, series } from '../harness/series.ts';

export interface Contest extends Pressure {
  readonly number: string;
  readonly name: string;
  readonly title: string;
  readonly ours: Side;
  /** The peers, by label. */
  readonly theirs: Readonly<Record<string, Side>>;
  /** Returns the version of the peer. Throws if the peer is not installed. */
  readonly version: () => string;
  readonly compared: 'perSecond' | 'p50';
  readonly must: number;
  readonly goal: number;
}

/** Extracts the compared figure from a round: operations per second, or latency in ms. */
const COMPARED: Readonly<Record<Contest['compared'], (round: ClusterRound) => number>> = {
  perSecond: ({ perSecond }) => perSecond,
  p50: ({ latencies }) => latencies.p50,
};

const COLUMNS: readonly (readonly [
  label: string,
  unit: string,
  of: (one: ClusterRound) => number,
])[] = [
  ['operations', 'per second', (one) => one.perSecond],
  ['p50', 'ms', (one) => one.latencies.p50],
  ['p99', 'ms', (one) => one.latencies.p99],
  ['CPU of all nodes', 'µs per operation', (one) => one.nodesCpu],
  ['CPU of the load', 'µs per operation', (one) => one.loadCpu],
  ['fsyncs of all nodes', 'per 1 000 operations', (one) => one.syncs * 1000],
  ['disk flushes', 'per 1 000 operations', (one) => one.flushes * 1000],
  ['RSS of all nodes', 'MiB', (one) => one.rss],
];

function figuresOf(system: string, rounds: readonly ClusterRound[]): Figure[] {
  return COLUMNS.map(([label, unit, of]) => ({
    label: `${system}, ${label}`,
    unit,
    series: series(rounds.map(of)),
  }));
}

/** Returns the ratio of Quorate's figure to a peer's, with its targets. */
function ratioOf(
  { compared, must, goal }: Contest,
  system: string,
  rounds: readonly (readonly ClusterRound[])[],
): Figure {
  const [ours = [], theirs = []] = rounds.map((side) => side.map(COMPARED[compared]));
  const values: Series = ratios(ours, theirs);
  const best = compared === 'perSecond' ? 'high' : 'low';
  return { label: `ratio to ${system}, ${compared}`, unit: '', series: values, must, goal, best };
}

function reportOf(contest: Contest, rounds: Readonly<Record<string, ClusterRound[]>>): Report {
  const { number, name, title, inFlight } = contest;
  const { Quorate: ours = [], ...theirs } = rounds;
  const all = Object.values(rounds).flat();
  const acknowledged = ours.reduce((sum, one) => sum + one.acknowledged, 0);
  const others = series(all.map((one) => one.others)).median;
  return {
    number,
    name,
    title,
    figures: [
      ...Object.entries(theirs).map(([system, side]) => ratioOf(contest, system, [ours, side])),
      ...Object.entries(rounds).flatMap(([system, side]) => figuresOf(system, side)),
    ],
    notes: [
      `${contest.version()}; ${inFlight} in flight; others used ${figure(others)} of a core`,
      contest.ours.before === undefined
        ? `${figure(acknowledged)} acknowledged commands were looked up after ${ours.length} kills of the leader`
        : 'reads are spread over all nodes',
    ],
    failures: all.flatMap(({ failures }) => failures),
  };
}

/** Applies the command-line options to the defaults of a comparison. */
function applyOptions(contest: Contest, { command, inFlight, against = '' }: Settings): Contest {
  const { ours } = contest;
  const theirs = Object.entries(contest.theirs).filter(([system]) => system.includes(against));
  return {
    ...contest,
    inFlight: inFlight ?? contest.inFlight,
    ours: { ...ours, workload: command ?? ours.workload },
    theirs: Object.fromEntries(theirs),
  };
}

export function against(defaults: Contest): Benchmark {
  return {
    ...defaults,
    run: async (settings) => {
      defaults.version();
      const contest = applyOptions(defaults, settings);
      const rounds: Record<string, ClusterRound[]> = {};
      const failures: string[] = [];
      for (let at = 0; at < settings.rounds; at++)
        try {
          // Keep a round only if every system finished it, because ratios are computed round by round.
          const all = await runRound(contest, settings);
          for (const [system, one] of all) (rounds[system] ??= []).push(one);
          for (const [system, one] of all) settings.say(`round ${at + 1}: ${lineOf(system, one)}`);
        } catch (error) {
          if (error instanceof Busy) throw error;
          failures.push(`round ${at + 1} failed: ${(error as Error).message}`);
        }
      const report = reportOf(contest, rounds);
      return { ...report, failures: [...report.failures, ...failures] };
    },
  };
}

/** Runs one round of Quorate, and then one of each peer. */
async function runRound(contest: Contest, settings: Settings) {
  const all: (readonly [system: string, round: ClusterRound])[] = [];
  for (const [system, side] of Object.entries({ Quorate: contest.ours, ...contest.theirs }))
    all.push([system, await clusterRound(side, contest, settings)]);
  return all;
}

function lineOf(system: string, { perSecond, latencies: { p50, p99 } }: ClusterRound): string {
  return `${system} ${figure(Math.round(perSecond))}/s, p50 ${figure(p50)} ms, p99 ${figure(p99)} ms`;
}
