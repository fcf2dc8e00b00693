/** Measures reads of past states on a node with default settings, and compares them with a replay of the entire log. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual, promisify } from 'node:util';
import { type Client, connect } from '../../../src/client/client.ts';
import { snapshotDirectory } from '../../../src/log/recovery/open.ts';
import { SnapshotStore } from '../../../src/log/snapshots/snapshot-file.ts';
import { killView, viewOf } from '../../../test/support/processes/past-view.ts';
import type { NodeProcess } from '../../../test/support/processes/node-process.ts';
import { cpuSeconds, memoryOf } from '../../../test/support/processes/process-figures.ts';
import { between, type Random, seeded } from '../../../test/support/random.ts';
import { MAIN } from '../../read-log.ts';
import { type Benchmark, type Settings, withDirectory } from '../harness/benchmark.ts';
import { compiled } from '../harness/compiled.ts';
import { quiet } from '../harness/quiet.ts';
import type { Figure, Report } from '../harness/report.ts';
import { series } from '../harness/series.ts';
import { nodeOn } from '../load/under-load.ts';

/** The work statistics at a log index, and the id of an item that was completed by that index. */
export interface Sample {
  readonly index: number;
  readonly stats: unknown;
  readonly work_id: string;
}

export interface FleetLog {
  /** The number of entries that was asked for. */
  readonly entries: number;
  readonly index: number;
  readonly rows: number;
  readonly samples: readonly Sample[];
}

const NEARBY = 1000;
/** A node loads the snapshot before the last one for an index this close after a snapshot. */
const AFTER_SNAPSHOT = 1999;
/** The bounds apply to logs of up to this many entries. */
const USUAL_ENTRIES = 1_000_000;

const FIGURES = {
  first: { label: 'first read, at a drawn index', must: 5000 },
  worst: { label: 'first read, furthest from a snapshot', must: 5000 },
  cpu: { label: 'CPU time of the view for that' },
  same: { label: 'the same index again', must: 50 },
  back: { label: '1 000 entries back', must: 200 },
  forth: { label: '1 000 entries forward', must: 200 },
  diff: { label: 'diff of two drawn indices' },
  quietWrite: { label: 'slowest write, alone' },
  busyWrite: { label: 'slowest write, during the diff' },
} as const;
type Round = Record<keyof typeof FIGURES, number> & { readonly rss: number };

const run = promisify(execFile);

/** Fills the directory with the log of a fleet, unless an earlier run has done so. */
export async function prepare(directory: string, { entries, say }: Settings): Promise<FleetLog> {
  const note = join(directory, 'fleet-log.json');
  if (!existsSync(note)) {
    if (existsSync(join(directory, 'data')))
      throw new Error(`${directory} holds a log that was not finished; delete it`);
    await mkdir(directory, { recursive: true });
    const words = [compiled('log/past-run'), join(directory, 'data'), String(entries)];
    const [ms, { stdout }] = await timed(() => run(process.execPath, words));
    await run(process.execPath, [compiled('log/derive-run'), join(directory, 'data')]);
    await writeFile(note, stdout);
    say(`prepared ${entries} entries in ${Math.round(ms)} ms`);
  }
  const log = JSON.parse(await readFile(note, 'utf8')) as FleetLog;
  if (log.entries === entries) return log;
  throw new Error(`${directory} holds a log of ${log.entries} entries; name another directory`);
}

async function timed<Result>(work: () => Promise<Result>): Promise<[ms: number, Result]> {
  const started = performance.now();
  const result = await work();
  return [performance.now() - started, result];
}

/** Returns the index that needs the most folding, and the number of snapshots. */
async function furthestIn(directory: string, last: number) {
  const store = new SnapshotStore(snapshotDirectory(join(directory, 'data')), MAIN);
  const listed = (await store.list()).filter(({ index }) => index < last);
  const marks = [last, ...listed.map(({ index }) => index), 0];
  const gaps = marks.slice(1).map((from, at) => ({ to: marks[at]!, gap: marks[at]! - from }));
  const { to, gap } = gaps.reduce((one, other) => (other.gap > one.gap ? other : one));
  return { index: Math.min(to + AFTER_SNAPSHOT, last), gap, snapshots: listed.length };
}

/** Writes one command after another until `end` settles. */
async function slowestWrite(client: Client, end: Promise<unknown>): Promise<number> {
  const state = { isOver: false, slowest: 0 };
  const stop = (): boolean => (state.isOver = true);
  end.then(stop, stop);
  while (!state.isOver) {
    const [ms] = await timed(() => client.locks.acquire('bench', { owner: 'bench' }));
    state.slowest = Math.max(state.slowest, ms);
  }
  return state.slowest;
}

interface Stage {
  readonly node: NodeProcess;
  readonly log: FleetLog;
  readonly furthest: number;
  readonly random: Random;
  readonly failures: string[];
}

async function round({ node, log, furthest, random, failures }: Stage): Promise<Round> {
  const client = connect(node.url);
  const draw = (): Sample => log.samples[between(random, 0, log.samples.length - 1)]!;
  const read = async (at: number): Promise<number> =>
    (await timed(() => client.work.list({}, { at: Math.max(0, Math.min(at, log.index)) })))[0];
  const sample = draw();
  await killView(node.pid);
  const worst = await read(furthest);
  const view = (await viewOf(node.pid))!;
  const [{ rss }, cpu] = [await memoryOf(view), 1000 * (await cpuSeconds(view))];
  await killView(node.pid);
  const first = await read(sample.index);
  const same = await read(sample.index);
  const back = await read(sample.index - NEARBY);
  if (!isDeepStrictEqual(await client.work.stats({ at: sample.index }), sample.stats))
    failures.push(`the counts at entry ${sample.index} are not what they were then`);
  const forth = await read(sample.index + NEARBY);
  const comparing = timed(() => client.past.diff({ from: draw().index, to: draw().index }));
  const busyWrite = await slowestWrite(client, comparing);
  const [diff] = await comparing;
  const asLong = new Promise((resolve) => setTimeout(resolve, Math.min(diff, 3000)));
  const quietWrite = await slowestWrite(client, asLong);
  return { first, worst, cpu, same, back, forth, diff, quietWrite, busyWrite, rss };
}

/** Returns undefined for a long log, whose replay would take longer than all rounds. */
async function replayMs(directory: string, settings: Settings): Promise<number | undefined> {
  if (settings.entries > USUAL_ENTRIES) return undefined;
  const program = compiled('log/replay-run');
  await quiet(settings.force);
  const { stdout } = await run(process.execPath, [program, join(directory, 'data')]);
  return 1000 * (JSON.parse(stdout) as { seconds: number }).seconds;
}

function peerFigures(rounds: readonly Round[], replay: number | undefined): Figure[] {
  if (replay === undefined) return [];
  return [
    { label: 'replay of the whole log', unit: 'ms', series: series([replay]) },
    {
      label: 'replay ÷ first read',
      unit: '',
      series: series(rounds.map(({ first }) => replay / first)),
    },
  ];
}

function figuresOf(
  rounds: readonly Round[],
  replay: number | undefined,
  { entries }: Settings,
): Figure[] {
  const of = (read: (round: Round) => number) => series(rounds.map(read));
  const times = Object.entries(FIGURES).map(([name, { label, ...bounds }]) => ({
    label,
    unit: 'ms',
    best: 'low' as const,
    series: of((one) => one[name as keyof Round]),
    ...(entries <= USUAL_ENTRIES && bounds),
  }));
  return [
    ...times,
    ...peerFigures(rounds, replay),
    { label: 'RSS of the view', unit: 'MiB', series: of(({ rss }) => rss) },
  ];
}

async function measure(directory: string, settings: Settings): Promise<Report> {
  const log = await prepare(directory, settings);
  const replay = await replayMs(directory, settings);
  const { index: furthest, gap, snapshots } = await furthestIn(directory, log.index);
  const node = nodeOn(directory, settings);
  const stage: Stage = { node, log, furthest, random: seeded(settings.seed), failures: [] };
  const rounds: Round[] = [];
  await node.start();
  try {
    for (let at = 1; at <= settings.rounds; at++) {
      await quiet(settings.force);
      rounds.push(await round(stage));
      settings.say(`round ${at}: first read ${Math.round(rounds.at(-1)!.first)} ms`);
    }
  } finally {
    await node.stop();
  }
  const { number, name, title } = past;
  const notes = [
    `${log.index} entries, ${log.rows} items, ${snapshots} snapshots, at most ${gap} entries apart`,
    'snapshots are spaced as by a node that writes at full speed',
    'a read lists 100 items; a first read includes starting the process of the view',
  ];
  const figures = figuresOf(rounds, replay, settings);
  return { number, name, title, figures, notes, failures: stage.failures };
}

export const past: Benchmark = {
  number: 'P30',
  name: 'past',
  title: 'reads of the past: anywhere, nearby, and the difference of two states',
  run: (settings) =>
    settings.reuse === undefined
      ? withDirectory(settings, (directory) => measure(directory, settings))
      : measure(settings.reuse, settings),
};
