/** The time from a write to its change at 1 000 watches, beside that at 1 000 subscriptions with the same filters. */
import { figure } from '../../table.ts';
import type { Settings } from '../harness/benchmark.ts';
import type { Figure } from '../harness/report.ts';
import { ratios, series } from '../harness/series.ts';
import type { Follower } from '../load/watch-load.ts';
import { withCluster } from '../systems/cluster.ts';
import { quorateAlone } from '../systems/quorate.ts';
import { type Measured, writeSteadily } from './steady-writes.ts';

export const CONNECTIONS = 1_000;
const WARM_UP_MS = 4_000;
const TARGET = { must: 100, best: 'low' } as const;

async function runRound(workload: Follower, settings: Settings): Promise<Measured> {
  const writes = { workload, inFlight: CONNECTIONS, warmUpMs: WARM_UP_MS, from: 0 };
  const round = await withCluster(quorateAlone, settings, ({ members }) =>
    writeSteadily(members[0]!, { program: 'watch-load', ...writes }, settings),
  );
  const { count, p99 } = round.latencies;
  settings.say(`${workload}: ${figure(count)} changes, p99 ${figure(p99)} ms`);
  return round;
}

function figuresOf(name: string, rounds: readonly Measured[], target = {}): Figure[] {
  const each = (label: string, unit: string, of: (round: Measured) => number): Figure => ({
    label: `${name}, ${label}`,
    unit,
    series: series(rounds.map(of)),
  });
  return [
    each('p50 from write to change', 'ms', ({ latencies }) => latencies.p50),
    { ...each('p99 from write to change', 'ms', p99Of), ...target },
    each('entries delivered', 'per second', ({ perSecond }) => perSecond),
    each('CPU of the node', '% of a core', ({ nodeCpu }) => nodeCpu * 100),
    each('CPU of the load', '% of a core', ({ loadCpu }) => loadCpu * 100),
  ];
}

function p99Of({ latencies }: Measured): number {
  return latencies.p99;
}

export async function measureFanOut(settings: Settings): Promise<Figure[]> {
  const [watches, subscriptions]: [Measured[], Measured[]] = [[], []];
  for (let round = 0; round < settings.rounds; round++) {
    watches.push(await runRound('watch', settings));
    subscriptions.push(await runRound('subscription', settings));
  }
  const ratio = ratios(watches.map(p99Of), subscriptions.map(p99Of));
  return [
    ...figuresOf('watches', watches, TARGET),
    ...figuresOf('subscriptions', subscriptions),
    { label: 'ratio to subscriptions, p99', unit: '', series: ratio },
  ];
}
