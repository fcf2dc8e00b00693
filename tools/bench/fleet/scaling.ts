/** What a fleet of workers costs three nodes, and how it recovers. docs/scaling.md has the figures. */
import { execFileSync } from 'node:child_process';
import type { Benchmark, Settings } from '../harness/benchmark.ts';
import { compiled } from '../harness/compiled.ts';
import { quiet } from '../harness/quiet.ts';
import type { Figure, Report } from '../harness/report.ts';
import { series } from '../harness/series.ts';
import type { TrialOrder } from './scaling-run.ts';
import type { Phase, Trial } from './worker-trial.ts';
import { ITEM_SECONDS } from './workforce.ts';

/** Several times the length of an item, so that the fleet is measured in its steady state. */
const BUSY_MINUTES = 2;
const IDLE_SECONDS = 10;
/** Virtual time has no noise, so short phases suffice. Each spans whole rounds of the stream's heartbeat. */
const SIMULATED_SECONDS = { idleSeconds: 5, busySeconds: 5 };
/** Ten thousand workers and three nodes do not fit into the default heap. */
const HEAP = '--max-old-space-size=8192';

type Findings = Pick<Report, 'figures' | 'notes' | 'failures'>;

function figure(label: string, unit: string, value: number): Figure {
  return { label, unit, series: series([value]), best: 'low' };
}

function runTrial(order: TrialOrder): Trial {
  const { profile } = order.settings;
  const profiling = profile === undefined ? [] : ['--cpu-prof', '--cpu-prof-dir', profile];
  const words = [...profiling, HEAP, compiled('fleet/scaling-run'), JSON.stringify(order)];
  const text = execFileSync(process.execPath, words, {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  return JSON.parse(text) as Trial;
}

function costs({ empty, idle, busy }: Trial, workers: number): readonly Figure[] {
  const each = (phase: Phase, name: keyof Phase): number => (phase[name] - empty[name]) / workers;
  return [
    figure('CPU of the three nodes without workers', 'ms/s', empty.cpuMsPerSecond),
    figure('  more for each worker, all idle', 'ms/s', each(idle, 'cpuMsPerSecond')),
    figure('  more for each worker, half busy', 'ms/s', each(busy, 'cpuMsPerSecond')),
    figure('memory of the three nodes without workers', 'MiB', empty.memoryMib),
    figure('  more for each worker, all idle', 'KiB', 1024 * each(idle, 'memoryMib')),
    figure('  more for each worker, half busy', 'KiB', 1024 * each(busy, 'memoryMib')),
  ];
}

function behaviour(trial: Trial): readonly Figure[] {
  const { idle, busy, failover, restart, itemsPerSecond } = trial;
  const { median, most } = series(busy.waitsMs);
  return [
    figure('items added', '1/s', itemsPerSecond),
    figure('entries for each item', '', busy.entriesPerSecond / itemsPerSecond),
    figure('add to start, median', 'ms', median),
    figure('add to start, longest', 'ms', most),
    { ...figure('elections without a fault', '', idle.elections + busy.elections), must: 0 },
    figure('all start at once, until all are connected', 's', trial.connectedMs / 1000),
    figure('leader killed, until all are connected again', 's', failover.reconnectedMs / 1000),
    figure('  longest add to start', 's', failover.longestWaitMs / 1000),
    figure(
      'all nodes killed and restarted, until all are connected again',
      's',
      restart.reconnectedMs / 1000,
    ),
    figure('  longest add to start', 's', restart.longestWaitMs / 1000),
  ];
}

async function measure(workers: number, settings: Settings): Promise<Findings> {
  await quiet(settings.force);
  const busySeconds = Math.round(settings.minutes * 60);
  const plan = { workers, idleSeconds: IDLE_SECONDS, busySeconds };
  const trial = runTrial({ nodes: 'real', plan, settings });
  return {
    figures: [...costs(trial, workers), ...behaviour(trial)],
    failures: trial.failures,
    notes: [`one run, busy for ${busySeconds} s with items of about ${ITEM_SECONDS} s`],
  };
}

function simulate(workers: number, settings: Settings): Findings {
  const trial = runTrial({ nodes: 'simulated', plan: { workers, ...SIMULATED_SECONDS }, settings });
  const cpu = (trial.busy.cpuMsPerSecond - trial.empty.cpuMsPerSecond) / workers;
  return {
    figures: [
      figure('CPU of the whole simulation for each worker, half busy', 'ms/s', cpu),
      ...behaviour(trial),
    ],
    failures: trial.failures,
    notes: ['virtual time, in which computing takes none; an fsync takes 1 to 3 ms'],
  };
}

function benchmark(
  head: Omit<Benchmark, 'run'>,
  find: (settings: Settings) => Findings | Promise<Findings>,
): Benchmark {
  return {
    ...head,
    minutes: BUSY_MINUTES,
    run: async (settings) => ({ ...head, ...(await find(settings)) }),
  };
}

/** The name `scaling` runs all of them, and a number runs one. */
export const SCALING: readonly Benchmark[] = [
  ...[100, 1000].map((workers, place) =>
    benchmark(
      { number: `W${place + 2}`, name: 'scaling', title: `${workers} workers on three nodes` },
      (settings) => measure(workers, settings),
    ),
  ),
  benchmark({ number: 'W5', name: 'scaling', title: '10000 simulated workers' }, (settings) =>
    simulate(10_000, settings),
  ),
];
