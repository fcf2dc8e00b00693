/**
 * The CPU time of commands, as a multiple of that of `node -e 0`. The commands take turns with it, and CPU time depends
 * little on other processes, so the ratios also hold on a busy machine.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { NodeProcess } from '../../../test/support/processes/restartable-node.ts';
import { type Benchmark, type Settings, withDirectory } from '../harness/benchmark.ts';
import type { Figure, Report } from '../harness/report.ts';
import { ratios, series } from '../harness/series.ts';

const NAMES = {
  number: 'C1',
  name: 'command-line',
  title: 'commands → their CPU time beside that of bare Node.js',
};
const RATIO_MAX = 3;
/** Linux counts CPU time in ticks of 10 ms, so a figure is the mean of several runs. */
const RUNS = 5;
const TICK_MS = 10;

const STARTS = [
  'work list',
  'work add',
  'locks list',
  'nodes list',
  'status',
  'lock l -- true',
  'log checkpoint',
  'log dump',
];
const WHOLE = ['work add', 'work show w1', 'work list', 'status', 'log stat'];

interface Case {
  readonly label: string;
  readonly must?: number;
  run(): Promise<void>;
}

/** The environment is empty, because NODE_EXTRA_CA_CERTS can triple the time of bare Node.js and flatter the ratio. */
function spawnNode(words: readonly string[], url = '') {
  return spawn(process.execPath, words, { env: { QUORATE_URL: url }, stdio: 'ignore' });
}

async function runToEnd(words: readonly string[], url?: string): Promise<void> {
  const [code] = (await once(spawnNode(words, url), 'exit')) as [number];
  if (code !== 0) throw new Error(`${words.join(' ')} ended with ${code}`);
}

/** Kills the command when its first request arrives. */
async function runToRequest(words: readonly string[]): Promise<void> {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const child = spawnNode(words, `127.0.0.1:${(server.address() as AddressInfo).port}`);
  server.on('connection', (socket) =>
    socket.on('error', () => undefined).once('data', () => child.kill('SIGKILL')),
  );
  const [code] = (await once(child, 'exit')) as [number | null];
  server.close();
  if (code !== null) throw new Error(`${words.join(' ')} sent no request`);
}

/** Returns the CPU time of the children that have ended: `cutime` and `cstime` of proc(5). */
async function childrenMs(): Promise<number> {
  const fields = (await readFile('/proc/self/stat', 'utf8')).replace(/^.*\) /, '').split(' ');
  return (Number(fields[13]) + Number(fields[14])) * TICK_MS;
}

async function measure(one: Case): Promise<number> {
  const before = await childrenMs();
  for (let run = 0; run < RUNS; run++) await one.run();
  return ((await childrenMs()) - before) / RUNS;
}

const BARE: Case = { label: 'node -e 0', run: () => runToEnd(['-e', '0']) };

function casesOf(program: string, url: string): readonly Case[] {
  const wordsOf = (command: string) => [program, ...command.split(' ')];
  return [
    ...STARTS.map((command) => ({
      label: `${command}, until its first request`,
      must: RATIO_MAX,
      run: () => runToRequest(wordsOf(command)),
    })),
    ...WHOLE.map((command) => ({
      label: `${command}, to its end`,
      run: () => runToEnd(wordsOf(command), url),
    })),
  ];
}

async function figuresOf(cases: readonly Case[], rounds: number): Promise<readonly Figure[]> {
  const figures: Figure[] = [];
  const allBare: number[] = [];
  for (const one of cases) {
    const [bare, ours]: [number[], number[]] = [[], []];
    while (ours.length < rounds) {
      bare.push(await measure(BARE));
      ours.push(await measure(one));
    }
    allBare.push(...bare);
    figures.push({ ...one, unit: 'times', series: ratios(ours, bare), best: 'low' });
  }
  return [{ label: BARE.label, unit: 'ms', series: series(allBare) }, ...figures];
}

async function run({ program, rounds }: Settings, folder: string): Promise<Report> {
  const outputFile = join(folder, 'node.log');
  const node = new NodeProcess({ directory: join(folder, 'data'), outputFile, program });
  await node.start();
  try {
    await runToEnd([program, 'work', 'add', 'w1'], node.url);
    const figures = await figuresOf(casesOf(program, node.url), rounds);
    return { ...NAMES, figures, notes: ['user and system time of all threads'], failures: [] };
  } finally {
    await node.terminate();
  }
}

export const commandLine: Benchmark = {
  ...NAMES,
  run: (settings) => withDirectory(settings, (folder) => run(settings, folder)),
};
