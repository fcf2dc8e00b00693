/**
 * The CPU time of commands, as a multiple of that of `node -e 0`. The commands take turns with it, and CPU time depends
 * little on other processes, so the ratios also hold on a busy machine.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { NodeProcess } from '../../../test/support/processes/node-process.ts';
import { type Benchmark, type Settings, withDirectory } from '../harness/benchmark.ts';
import type { Figure, Report } from '../harness/report.ts';
import { ratios, series } from '../harness/series.ts';

const NAMES = {
  number: 'C1',
  name: 'command-line',
  title: 'commands → their CPU time beside that of bare Node.js',
};
/** Linux counts CPU time in ticks of 10 ms, so a figure is the mean of several runs. */
const RUNS = 3;
const TICK_MS = 10;

/** These lists cover each command family that starts no node. PORT is replaced by the port of the test server. */
const REQUESTING = [
  'work list',
  'queues list',
  'lock l -- true',
  'why work w1',
  'nodes list',
  'jobs list',
  'groups list',
  'training list',
  'webhooks list',
  'diff --from 1',
  'status',
  'raft status',
  'upgrade status',
  'rolling-restart --dry-run --command true',
  'agent --join 127.0.0.1:PORT',
  'check',
  'probe --port PORT',
  'log dump',
  'log verify',
  'backup copy',
];
/** These end when they find that their file or directory is missing. */
const READING = [
  'work add --file missing',
  'log stat --data-dir missing',
  'restore missing --data-dir new',
  'worker -- missing',
];
const PRINTING = ['token new --node n', 'config', '--help'];
/** A worker starts its watchdog, a second Node.js process, and then loads websockets. */
const WORKER = ['worker -- true'];
/** These include loading the rules. */
const WHOLE = ['work add --file items.csv', 'log stat'];

interface Place {
  readonly program: string;
  readonly folder: string;
  readonly url: string;
}

interface Case {
  readonly label: string;
  run(): Promise<void>;
}

/** The environment is bare, because NODE_EXTRA_CA_CERTS can triple the time of bare Node.js and flatter the ratio. */
function spawnNode(words: readonly string[], { folder, url }: Place) {
  const env = { QUORATE_URL: url, HOME: folder, PATH: process.env['PATH'] };
  return spawn(process.execPath, words, { cwd: folder, env, stdio: ['ignore', 'ignore', 'pipe'] });
}

async function runNode(words: readonly string[], place: Place) {
  const child = spawnNode(words, place);
  const [[code], errors] = await Promise.all([once(child, 'exit'), text(child.stderr)]);
  return { code: code as number, errors };
}

async function runToEnd(command: string, place: Place): Promise<void> {
  const { code, errors } = await runNode([place.program, ...command.split(' ')], place);
  if (code !== 0) throw new Error(`${command} ended with ${code}: ${errors}`);
}

async function runToRead(command: string, place: Place): Promise<void> {
  const { errors } = await runNode([place.program, ...command.split(' ')], place);
  if (!errors.includes('missing')) throw new Error(`${command} read no file: ${errors}`);
}

/** Kills the command when its first request arrives. */
async function runToRequest(command: string, place: Place): Promise<void> {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const words = [place.program, ...command.replace('PORT', String(port)).split(' ')];
  const child = spawnNode(words, { ...place, url: `127.0.0.1:${port}` });
  server.on('connection', (socket) =>
    socket.on('error', () => undefined).once('data', () => child.kill('SIGKILL')),
  );
  const [[code], errors] = await Promise.all([once(child, 'exit'), text(child.stderr)]);
  server.close();
  if (code !== null) throw new Error(`${command} sent no request: ${errors}`);
}

/** Returns the CPU time of the children that have ended: `cutime` and `cstime` of proc(5). */
async function childrenMs(): Promise<number> {
  const fields = (await readFile('/proc/self/stat', 'utf8')).replace(/^.*\) /, '').split(' ');
  return (Number(fields[13]) + Number(fields[14])) * TICK_MS;
}

async function measure(run: () => Promise<unknown>, runs: number): Promise<number> {
  const before = await childrenMs();
  for (let done = 0; done < runs; done++) await run();
  return ((await childrenMs()) - before) / runs;
}

function casesOf(place: Place): readonly Case[] {
  const cases = (commands: readonly string[], until: string, run: typeof runToEnd) =>
    commands.map((command) => ({ label: `${command}, ${until}`, run: () => run(command, place) }));
  return [
    ...cases(REQUESTING, 'until its first request', runToRequest),
    ...cases(READING, 'until its first read', runToRead),
    ...cases(PRINTING, 'to its end', runToEnd),
    ...cases(WORKER, 'until its first request', runToRequest),
    ...cases(WHOLE, 'to its end', runToEnd),
  ];
}

/** Bare Node.js runs once before each case, and its mean is the unit of the round. */
async function measureRound(cases: readonly Case[], place: Place) {
  const times = new Map<Case, number>();
  let bare = 0;
  for (const one of cases) {
    bare += await measure(() => runNode(['-e', '0'], place), 1);
    times.set(one, await measure(() => one.run(), RUNS));
  }
  return { bare: bare / cases.length, times };
}

async function figuresOf(place: Place, count: number): Promise<readonly Figure[]> {
  const cases = casesOf(place);
  const rounds: Awaited<ReturnType<typeof measureRound>>[] = [];
  while (rounds.length < count) rounds.push(await measureRound(cases, place));
  const bare = rounds.map((round) => round.bare);
  const figures = cases.map((one): Figure => {
    const ours = rounds.map(({ times }) => Number(times.get(one)));
    return { ...one, unit: 'times', series: ratios(ours, bare), best: 'low' };
  });
  return [{ label: 'node -e 0', unit: 'ms', series: series(bare) }, ...figures];
}

async function run({ program, rounds }: Settings, folder: string): Promise<Report> {
  const outputFile = join(folder, 'node.log');
  const node = new NodeProcess({
    directory: join(folder, 'data'),
    outputFile,
    program,
    isForTool: true,
  });
  await node.start();
  try {
    await writeFile(join(folder, 'items.csv'), 'id\nw1\n');
    const figures = await figuresOf({ program, folder, url: node.url }, rounds);
    return { ...NAMES, figures, notes: ['user and system time of all threads'], failures: [] };
  } finally {
    await node.stop();
  }
}

export const commandLine: Benchmark = {
  ...NAMES,
  run: (settings) => withDirectory(settings, (folder) => run(settings, folder)),
};
