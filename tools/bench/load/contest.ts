/**
 * Ours against a peer, or several, in alternating rounds on the same disk: what each reaches, what it costs, and the ratio of
 * what was measured side by side.
 */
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
  /** Whoever we are compared with; the first is the one that counts. */
  readonly theirs: Readonly<Record<string, Side>>;
  /** What they are. @throws where one of them is not installed */
  readonly version: () => string;
  readonly compared: 'perSecond' | 'p50';
  readonly must: number;
  readonly goal: number;
}

/** What is compared of a round: operations a second, or how long one takes, ms. */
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

function figuresOf(who: string, rounds: readonly ClusterRound[]): Figure[] {
  return COLUMNS.map(([label, unit, of]) => ({
    label: `${who}, ${label}`,
    unit,
    series: series(rounds.map(of)),
  }));
}

/** Ours to theirs, and what it has to be of the one that counts. */
function ratioOf(
  { compared, must, goal }: Contest,
  who: string,
  rounds: readonly (readonly ClusterRound[])[],
): Figure {
  const [ours = [], theirs = []] = rounds.map((side) => side.map(COMPARED[compared]));
  const values: Series = ratios(ours, theirs);
  const best = compared === 'perSecond' ? 'high' : 'low';
  return { label: `ratio to ${who}, ${compared}`, unit: '', series: values, must, goal, best };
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
      ...Object.entries(theirs).map(([who, side]) => ratioOf(contest, who, [ours, side])),
      ...Object.entries(rounds).flatMap(([who, side]) => figuresOf(who, side)),
    ],
    notes: [
      `${contest.version()}; ${inFlight} in flight; others used ${figure(others)} of a core`,
      contest.ours.before === undefined
        ? `${figure(acknowledged)} acknowledged commands were looked up after ${ours.length} kills of the leader`
        : 'reads at all nodes alike',
    ],
    failures: all.flatMap(({ failures }) => failures),
  };
}

/** With what was asked for instead of what is usual. */
function askedOf(contest: Contest, { command, inFlight, against = '' }: Settings): Contest {
  const { ours } = contest;
  const theirs = Object.entries(contest.theirs).filter(([who]) => who.includes(against));
  return {
    ...contest,
    inFlight: inFlight ?? contest.inFlight,
    ours: { ...ours, workload: command ?? ours.workload },
    theirs: Object.fromEntries(theirs),
  };
}

export function against(usual: Contest): Benchmark {
  return {
    ...usual,
    run: async (settings) => {
      usual.version();
      const contest = askedOf(usual, settings);
      const rounds: Record<string, ClusterRound[]> = {};
      const failures: string[] = [];
      for (let at = 0; at < settings.rounds; at++)
        try {
          // A round counts when all have been through it: figures are compared with what was beside them.
          const all = await roundOf(contest, settings);
          for (const [who, one] of all) (rounds[who] ??= []).push(one);
          for (const [who, one] of all) settings.say(`round ${at + 1}: ${lineOf(who, one)}`);
        } catch (fault) {
          if (fault instanceof Busy) throw fault;
          failures.push(`round ${at + 1} broke off: ${(fault as Error).message}`);
        }
      const report = reportOf(contest, rounds);
      return { ...report, failures: [...report.failures, ...failures] };
    },
  };
}

/** Ours and all of theirs, one after the other. */
async function roundOf(contest: Contest, settings: Settings) {
  const all: (readonly [who: string, round: ClusterRound])[] = [];
  for (const [who, side] of Object.entries({ Quorate: contest.ours, ...contest.theirs }))
    all.push([who, await clusterRound(side, contest, settings)]);
  return all;
}

function lineOf(who: string, { perSecond, latencies: { p50, p99 } }: ClusterRound): string {
  return `${who} ${figure(Math.round(perSecond))}/s, p50 ${figure(p50)} ms, p99 ${figure(p99)} ms`;
}
