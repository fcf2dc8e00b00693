/** Commands per second of one node over one pipelined websocket. Each is fsynced before its response. */
import type { Benchmark } from '../harness/benchmark.ts';
import { figure } from '../../table.ts';
import type { Figure, Report } from '../harness/report.ts';
import { series } from '../harness/series.ts';
import { type LoadRound, underLoad } from '../load/under-load.ts';

const NAMES = {
  number: 'P2',
  name: 'stream',
  title: 'commands per second, one node, fsynced, one pipelined websocket, 256 in flight',
};
const TARGETS = { must: 40_000, goal: 80_000 };

function figuresOf(rounds: readonly LoadRound[]): Figure[] {
  const each = (of: (round: LoadRound) => number): Figure['series'] => series(rounds.map(of));
  return [
    { label: 'commands', unit: 'per second', series: each((one) => one.perSecond), ...TARGETS },
    { label: 'p50', unit: 'ms', series: each((one) => one.latencies.p50) },
    { label: 'p99', unit: 'ms', series: each((one) => one.latencies.p99) },
    { label: 'CPU of the node', unit: 'µs per command', series: each((one) => one.nodesCpu) },
    { label: 'CPU of the load', unit: 'µs per command', series: each((one) => one.loadCpu) },
    { label: 'fsyncs', unit: 'per 1 000 commands', series: each((one) => one.syncs * 1000) },
    {
      label: 'disk flushes',
      unit: 'per 1 000 commands',
      series: each((one) => one.flushes * 1000),
    },
    { label: 'RSS of the node', unit: 'MiB', series: each((one) => one.rss) },
    { label: 'ready again after kill -9', unit: 'ms', series: each((one) => one.restartMs) },
  ];
}

function reportOf(load: string, rounds: readonly LoadRound[]): Report {
  const acknowledged = rounds.reduce((sum, one) => sum + one.acknowledged, 0);
  const others = series(rounds.map((one) => one.others)).median;
  return {
    ...NAMES,
    figures: figuresOf(rounds),
    notes: [
      `${load}; others used ${figure(others)} of a core`,
      `${figure(acknowledged)} acknowledged commands were looked up after ${rounds.length} kills`,
    ],
    failures: rounds.flatMap(({ failures }) => failures),
  };
}

export const stream: Benchmark = {
  ...NAMES,
  run: async (settings) => {
    const { command = 'lock', inFlight = 256 } = settings;
    const rounds: LoadRound[] = [];
    for (let at = 0; at < settings.rounds; at++) {
      const round = await underLoad('stream-load', { command, inFlight }, settings);
      rounds.push(round);
      settings.say(`round ${at + 1}: ${figure(Math.round(round.perSecond))}/s`);
    }
    return reportOf(`${command}; ${inFlight} in flight`, rounds);
  },
};
