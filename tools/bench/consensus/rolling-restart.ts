/** How long writes take while `quorate rolling-restart` restarts five nodes with default settings. */
import {
  findFailures,
  planSupervised,
  runRollingRestart,
  writeDuring,
} from '../../../test/support/processes/rolling-restart.ts';
import { figure } from '../../table.ts';
import { type Benchmark, type Settings, withDirectory } from '../harness/benchmark.ts';
import { quiet } from '../harness/quiet.ts';
import type { Report } from '../harness/report.ts';
import { series } from '../harness/series.ts';

const NODES = 5;
const INTERVAL_MS = 5;
const WRITE_MS_MAX = 2_000;
const NAMES = {
  number: 'R1',
  name: 'rolling-restart',
  title: 'five nodes restarted one by one under load → the slowest write',
};

interface Round {
  /** The durations of the writes, shortest first. */
  readonly ms: readonly number[];
  readonly seconds: number;
  readonly failures: readonly string[];
}

async function runRound({ program, force }: Settings, folder: string): Promise<Round> {
  await quiet(force);
  const cluster = await planSupervised(folder, NODES, program);
  try {
    await cluster.startAll();
    const began = performance.now();
    const restarting = runRollingRestart(cluster, folder, program);
    const writes = await writeDuring(cluster, restarting, INTERVAL_MS);
    const seconds = (performance.now() - began) / 1000;
    const { code, stdout, stderr } = await restarting;
    const failures = [
      ...(code === 0 ? [] : [stderr + stdout]),
      ...(await findFailures(cluster, writes)),
    ];
    return { ms: writes.map(({ ms }) => ms).sort((one, other) => one - other), seconds, failures };
  } finally {
    await cluster.stop();
  }
}

async function run(settings: Settings): Promise<Report> {
  const rounds: Round[] = [];
  while (rounds.length < settings.rounds)
    rounds.push(await withDirectory(settings, (folder) => runRound(settings, folder)));
  const at = (share: number): readonly number[] =>
    rounds.map(({ ms }) => Number(ms[Math.ceil(share * ms.length) - 1]));
  const count = rounds.reduce((sum, { ms }) => sum + ms.length, 0);
  const seconds = rounds.reduce((sum, round) => sum + round.seconds, 0);
  return {
    ...NAMES,
    figures: [
      {
        label: 'slowest write of all rounds',
        unit: 'ms',
        series: series([Math.max(...at(1))]),
        must: WRITE_MS_MAX,
        best: 'low',
      },
      { label: 'write, p99', unit: 'ms', series: series(at(0.99)) },
      { label: 'write, p50', unit: 'ms', series: series(at(0.5)) },
      { label: 'whole restart', unit: 's', series: series(rounds.map((round) => round.seconds)) },
    ],
    notes: [
      `${figure(count / seconds)} writes a second, spread over all nodes; the time of a write includes its retries`,
      `${figure(count)} acknowledged writes were looked up at every node`,
    ],
    failures: rounds.flatMap(({ failures }) => failures),
  };
}

export const rollingRestart: Benchmark = { ...NAMES, run };
