/** The longest write and the node's memory beside a large watch, beside watchers that stop reading, and without either. */
import { on, once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { WebSocket } from 'ws';
import type { WatchItem } from '../../../src/api/watch/frames.ts';
import { within } from '../../../test/support/condition.ts';
import { memoryOf } from '../../../test/support/processes/process-figures.ts';
import { figure } from '../../table.ts';
import type { Settings } from '../harness/benchmark.ts';
import type { Figure } from '../harness/report.ts';
import { series } from '../harness/series.ts';
import { BENCH_QUEUE } from '../load/workload.ts';
import { type Member, withCluster } from '../systems/cluster.ts';
import { quorateAlone } from '../systems/quorate.ts';
import { addToQuorate } from '../work/against-bullmq.ts';
import { type Measured, RATE, writeSteadily } from './steady-writes.ts';

const WARM_UP_MS = 1_000;
const SAMPLE_MS = 100;
/** The distance between the item numbers of two phases, so that no id is used twice. */
const NUMBERS_PER_PHASE = 10_000_000;
const TARGET = { must: 50, best: 'low' } as const;

/** Disturbs the node until `over` is aborted. */
type Disturbance = (node: Member, over: AbortSignal) => Promise<void>;

interface Phase extends Measured {
  /** The largest growth of the node's resident memory during the phase, in MiB. */
  readonly growth: number;
}

function openWatch({ url }: Member, path: string, more = ''): WebSocket {
  const query = `watch=${encodeURIComponent(path)}${more}`;
  return new WebSocket(`${url.replace(/^http/, 'ws')}/v1/stream?${query}`);
}

/** Reads a watch up to its first `synced`, and returns the number of different rows. */
async function countFirstRows(socket: WebSocket): Promise<number> {
  const keys = new Set<string>();
  for await (const [data] of on(socket, 'message', { close: ['close'] })) {
    const { items = [] } = JSON.parse(String(data)) as { items?: readonly WatchItem[] };
    for (const item of items) {
      if (item.kind === 'synced') return keys.size;
      if (item.kind === 'reset') throw new Error(`the large watch started over: ${item.detail}`);
      keys.add(item.key);
    }
  }
  throw new Error(`the large watch was closed after ${keys.size} rows`);
}

/** Reads the large list again and again, and appends the seconds of each read to `times`. */
function largeWatch(rows: number, times: number[]): Disturbance {
  return async (node, over) => {
    while (!over.aborted) {
      const started = performance.now();
      const socket = openWatch(node, `/v1/work?queue=${BENCH_QUEUE}`);
      const count = await within('the large watch is synced', countFirstRows(socket));
      socket.terminate();
      if (count !== rows) throw new Error(`the large watch got ${count} of ${rows} rows`);
      times.push((performance.now() - started) / 1000);
    }
  };
}

/** Two watches of all items stop reading: one during its first rows, and one that follows the changes. */
const stalledWatches: Disturbance = async (node, over) => {
  const sockets = ['', '&after=head'].map((more) => openWatch(node, '/v1/work', more));
  await Promise.all(sockets.map((socket) => once(socket, 'message').then(() => socket.pause())));
  if (!over.aborted) await once(over, 'abort');
  for (const socket of sockets) socket.terminate();
};

async function sampleGrowth({ pid }: Member, over: AbortSignal): Promise<number> {
  const samples: number[] = [];
  do {
    samples.push((await memoryOf(pid)).rss);
    await pause(SAMPLE_MS);
  } while (!over.aborted);
  return Math.max(...samples) - samples[0]!;
}

async function runPhase(
  node: Member,
  { disturb, from }: { readonly disturb: Disturbance; readonly from: number },
  settings: Settings,
): Promise<Phase> {
  let growth = 0;
  const beside = async (over: AbortSignal): Promise<void> => {
    [growth] = await Promise.all([sampleGrowth(node, over), disturb(node, over)]);
  };
  const writes = { workload: 'spread_work', inFlight: RATE, warmUpMs: WARM_UP_MS, from, beside };
  const measured = await writeSteadily(node, { program: 'stream-load', ...writes }, settings);
  if (measured.latencies.count === 0) throw new Error('no write was acknowledged');
  return { ...measured, growth };
}

function figuresOf(name: string, phases: readonly Phase[], target: object): Figure[] {
  const each = (label: string, unit: string, of: (phase: Phase) => number): Figure => ({
    label: `${name}, ${label}`,
    unit,
    series: series(phases.map(of)),
  });
  return [
    { ...each('longest write', 'ms', ({ latencies }) => latencies.max), ...target },
    each('p99 of writes', 'ms', ({ latencies }) => latencies.p99),
    each('writes', 'per second', ({ perSecond }) => perSecond),
    each('growth of RSS', 'MiB', ({ growth }) => growth),
  ];
}

export function measureDisturbances(rows: number, settings: Settings): Promise<Figure[]> {
  const readTimes: number[] = [];
  const cases = [
    { name: 'undisturbed', disturb: () => Promise.resolve(), target: {} },
    { name: 'large watch', disturb: largeWatch(rows, readTimes), target: TARGET },
    { name: 'stalled watches', disturb: stalledWatches, target: TARGET },
  ].map((each) => ({ ...each, phases: [] as Phase[] }));
  return withCluster(quorateAlone, settings, async (cluster) => {
    const node = cluster.members[0]!;
    await addToQuorate(node, rows, cluster);
    let from = 0;
    for (let round = 0; round < settings.rounds; round++)
      for (const { name, disturb, phases } of cases) {
        from += NUMBERS_PER_PHASE;
        const phase = await runPhase(node, { disturb, from }, settings);
        settings.say(`${name}: longest write ${figure(phase.latencies.max)} ms`);
        phases.push(phase);
      }
    return [
      ...cases.flatMap(({ name, phases, target }) => figuresOf(name, phases, target)),
      { label: 'large watch, until synced', unit: 's', series: series(readTimes) },
    ];
  });
}
