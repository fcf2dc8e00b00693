/** How long `why` takes in the log of `past`, and `explain` among 100 000 items and 1 000 machines, on a real node. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, connect } from '../../../src/client/client.ts';
import { type Benchmark, type Settings, withDirectory } from '../harness/benchmark.ts';
import { quiet } from '../harness/quiet.ts';
import type { Figure, Report } from '../harness/report.ts';
import { series } from '../harness/series.ts';
import { nodeOn } from '../load/under-load.ts';
import { type FleetLog, prepare } from './past.ts';

const [ITEMS, MACHINES, BATCH, READS] = [100_000, 1000, 1000, 20];
const FILTERS_WAIT_MS = 5000;
const FILTERS_WAITS_MAX = 360;

/** Times `READS` calls. `read` returns whether the answer was right. */
type Probe = readonly [
  label: string,
  must: number | undefined,
  read: (at: number) => Promise<boolean>,
];

async function figureOf([label, must, read]: Probe, failures: Set<string>): Promise<Figure> {
  const times: number[] = [];
  for (let at = 0; at < READS; at++) {
    const started = performance.now();
    if (!(await read(at))) failures.add(`wrong answer: ${label}`);
    times.push(performance.now() - started);
  }
  return {
    label,
    unit: 'ms',
    best: 'low',
    series: series(times),
    ...(must !== undefined && { must }),
  };
}

/** A node builds its search filters in the background. Until then, a search returns before it has covered the log. */
async function waitForFilters(client: Client): Promise<void> {
  for (let left = FILTERS_WAITS_MAX; left > 0; left--) {
    const started = performance.now();
    await client.why('work', `none-${left}`);
    if (performance.now() - started < 100) return;
    await sleep(FILTERS_WAIT_MS);
  }
}

function storyProbes(client: Client, { samples }: FleetLog): readonly Probe[] {
  const ofItem = async (at: number): Promise<boolean> => {
    const { items, cursor } = await client.why(
      'work',
      samples[Math.floor((at * samples.length) / READS)]!.work_id,
    );
    return (
      cursor === null &&
      items.at(-1)?.kind === 'work_added' &&
      items.some(({ kind }) => kind === 'work_completed')
    );
  };
  return [
    ['why of an item', 500, ofItem],
    [
      'why of an unknown id',
      500,
      async (at) => (await client.why('work', `unknown-${at}`)).cursor === null,
    ],
    [
      'why of a machine, 100 steps',
      undefined,
      async (at) => (await client.why('machine', `gpu-${at}`)).items.every(({ end }) => end),
    ],
  ];
}

/** Fills a queue whose items have 100 group keys, with 1 000 machines that each hold one. */
async function fillQueue(client: Client): Promise<void> {
  const queue = 'explained';
  for (let first = 0; first < ITEMS; first += BATCH) {
    const numbers = Array.from({ length: BATCH }, (_, at) => first + at);
    await client.work.addAll(
      numbers.map((at) => ({
        work_id: `e${at}`,
        queue,
        group_key: `g${at % 100}`,
        requires: { min_gpus: 1 },
      })),
    );
  }
  for (let at = 0; at < MACHINES; at++) {
    const node_id = `machine-${at}`;
    await client.nodes.register({
      node_id,
      gpu_model: 'H100',
      gpu_count: 1,
      worker: { queues: [queue] },
    });
    await client.work.claim({ node_id, work_id: `e${at}`, lease_seconds: 3600 });
  }
}

function explainProbe(client: Client): Probe {
  const read = async (): Promise<boolean> =>
    (await client.work.explain(`e${ITEMS - 1}`))?.reasons[0]?.count === MACHINES;
  return ['explain, 100 000 items and 1 000 busy machines', undefined, read];
}

async function measure(directory: string, settings: Settings): Promise<Report> {
  const log = await prepare(directory, settings);
  const node = nodeOn(directory, settings);
  const [figures, failures] = [[] as Figure[], new Set<string>()];
  await node.start();
  try {
    const client = connect(node.url);
    await waitForFilters(client);
    await quiet(settings.force);
    for (const probe of storyProbes(client, log)) figures.push(await figureOf(probe, failures));
    // A log that is kept for other runs must not get the items of `explain`.
    if (settings.reuse === undefined) {
      await fillQueue(client);
      figures.push(await figureOf(explainProbe(client), failures));
    }
  } finally {
    await node.stop();
  }
  const { number, name, title } = why;
  const notes = [`${log.index} entries, with the search filters built`];
  return { number, name, title, figures, notes, failures: [...failures] };
}

export const why: Benchmark = {
  number: 'P32',
  name: 'why',
  title: 'what happened to an item, and why one waits',
  run: (settings) =>
    settings.reuse === undefined
      ? withDirectory(settings, (directory) => measure(directory, settings))
      : measure(settings.reuse, settings),
};
