/**
 * Runs the named benchmarks, or the standard set:
 *
 *     npm run bench -- stream --rounds 5
 *     npm run bench -- --markdown all.md   the standard set, described in docs/benchmarks.md
 *
 * Quorate and its peer run in alternating rounds on the same disk, under load from separate processes. After a round of
 * writes a node is killed, and every acknowledged command is looked up in its log.
 */
import { writeFile } from 'node:fs/promises';
import { Command, InvalidArgumentError } from 'commander';
import { type MachineFacts, machineFacts } from '../../test/support/processes/process-figures.ts';
import { PROGRAM } from '../../test/support/processes/quorate-command.ts';
import { AGAINST_ETCD } from './consensus/against-etcd.ts';
import { AGAINST_BULLMQ } from './work/against-bullmq.ts';
import { WORKLOAD_NAMES } from './load/workload.ts';
import { type Benchmark, DEFAULT_DIRECTORY, type Settings } from './harness/benchmark.ts';
import { elections } from './consensus/elections.ts';
import { endurance } from './work/endurance.ts';
import { ON_ETCD } from './consensus/on-etcd.ts';
import { FAILOVER } from './consensus/failover.ts';
import { GOSSIP } from './fleet/gossip.ts';
import { roughNight } from './fleet/rough-night.ts';
import { SCALING } from './fleet/scaling.ts';
import { commandLine } from './resources/command-line.ts';
import { memory } from './resources/memory.ts';
import { Busy } from './harness/quiet.ts';
import { past } from './log/past.ts';
import { why } from './log/why.ts';
import { PUBLISHED, type Sizes } from './published.ts';
import { replay } from './log/replay.ts';
import { restart } from './log/restart.ts';
import { rollingRestart } from './consensus/rolling-restart.ts';
import { stream } from './consensus/stream.ts';
import { watches } from './watches/watches.ts';
import { voters } from './consensus/voters.ts';
import { machineLine, markdownReport, plainReport, type Report } from './harness/report.ts';

const BENCHMARKS: readonly Benchmark[] = [
  stream,
  replay,
  memory,
  commandLine,
  restart,
  past,
  why,
  ...AGAINST_ETCD,
  ...AGAINST_BULLMQ,
  endurance,
  watches,
  ...FAILOVER,
  ...ON_ETCD,
  rollingRestart,
  voters,
  ...GOSSIP,
  roughNight,
  ...SCALING,
  elections,
];

interface Options {
  readonly rounds: number;
  readonly seconds: number;
  readonly inFlight?: number;
  readonly command?: string;
  readonly entries: number;
  readonly jobs: number;
  readonly millions: number;
  readonly times: number;
  readonly minutes?: number;
  readonly workers: number;
  readonly seed: number;
  readonly against?: string;
  readonly program: string;
  readonly directory: string;
  readonly reuse?: string;
  readonly profile?: string;
  readonly json?: string;
  readonly markdown?: string;
  readonly force?: true;
}

function positive(text: string): number {
  const value = Number(text);
  if (Number.isFinite(value) && value > 0) return value;
  throw new InvalidArgumentError('Expected a positive number.');
}

const program = new Command('bench')
  .description('Measures Quorate on this machine, and compares it with etcd, BullMQ and Serf.')
  .argument(
    '[names...]',
    `benchmarks to run: ${BENCHMARKS.map(({ name, number }) => `${name} (${number})`).join(', ')}. Default: the standard set`,
  )
  .option('--rounds <n>', 'rounds of each benchmark', positive, 5)
  .option('--seconds <s>', 'how long a round measures', positive, 4)
  .option('--in-flight <n>', 'operations in flight, where that can be chosen', positive)
  .option('--command <load>', `the workload: ${WORKLOAD_NAMES.join(', ')}`)
  .option('--entries <n>', 'entries of prepared logs', positive, 1_000_000)
  .option(
    '--jobs <n>',
    'jobs to add before a round; must exceed what the workers complete',
    positive,
    400_000,
  )
  .option(
    '--millions <n>',
    'millions of add–claim–complete for the memory figures, three million commands each',
    positive,
    1,
  )
  .option('--times <n>', 'how often a leader is lost or handed over', positive, 30)
  .option(
    '--minutes <m>',
    'how long `elections` and `endurance` (30) and `rough-night` (10) run',
    positive,
  )
  .option('--workers <n>', 'workers of `rough-night`', positive, 20)
  .option('--seed <n>', 'decides the jobs and faults of `rough-night`', positive, 1)
  .option('--against <peer>', 'only peers with this in their name; "none" measures only Quorate')
  .option('--program <file>', 'the built command to measure, of this checkout or another', PROGRAM)
  .option('--directory <path>', 'where data directories are made', DEFAULT_DIRECTORY)
  .option('--reuse <path>', 'keep the log of `past` and `why` in this directory, and use it again')
  .option('--profile <path>', 'leave CPU profiles of the nodes in this directory')
  .option('--json <file>', 'also write the figures as JSON')
  .option('--markdown <file>', 'also write the figures as Markdown')
  .option('--force', 'measure even if the machine is busy')
  .showHelpAfterError('(--help lists the options)');

function selectBenchmarks(names: readonly string[]): readonly Benchmark[] {
  if (names.length === 0) return selectBenchmarks(Object.keys(PUBLISHED));
  return names.flatMap((name) => {
    const found = BENCHMARKS.filter(
      (one) => one.name === name || one.number === name.toUpperCase(),
    );
    return found.length > 0 ? found : program.error(`there is no benchmark ${name}`);
  });
}

/** Returns the sizes of the standard set, except those that the command line sets. */
function publishedSizes({ name }: Benchmark): Sizes {
  if (program.args.length > 0) return {};
  const sizes = Object.entries(PUBLISHED[name] ?? {});
  return Object.fromEntries(sizes.filter(([key]) => program.getOptionValueSource(key) !== 'cli'));
}

function settingsOf(options: Options, { minutes = 30 }: Benchmark): Settings {
  return {
    rounds: options.rounds,
    seconds: options.seconds,
    inFlight: options.inFlight,
    command: options.command,
    entries: options.entries,
    jobs: options.jobs,
    millions: options.millions,
    times: options.times,
    minutes: options.minutes ?? minutes,
    workers: options.workers,
    seed: options.seed,
    against: options.against,
    program: options.program,
    directory: options.directory,
    reuse: options.reuse,
    profile: options.profile,
    force: options.force === true,
    say: (line) => console.error(line),
  };
}

/** Called after each benchmark, because the next one may take an hour or fail. */
async function writeReports(reports: readonly Report[], facts: MachineFacts, options: Options) {
  const { json, markdown } = options;
  if (json !== undefined)
    await writeFile(json, `${JSON.stringify({ machine: facts, reports }, null, 2)}\n`);
  if (markdown !== undefined)
    await writeFile(markdown, [machineLine(facts), '', ...reports.map(markdownReport)].join('\n'));
}

/** Runs a benchmark. Any error except Busy becomes a failure in the report, so that the next benchmark still runs. */
async function runBenchmark(benchmark: Benchmark, settings: Settings): Promise<Report> {
  const { number, name, title } = benchmark;
  try {
    return await benchmark.run(settings);
  } catch (error) {
    if (error instanceof Busy) throw error;
    console.error(error);
    const failures = [`the benchmark failed: ${(error as Error).message}`];
    return { number, name, title, figures: [], notes: [], failures };
  }
}

async function main(): Promise<void> {
  program.parse();
  const options = program.opts<Options>();
  const facts = await machineFacts();
  console.log(machineLine(facts));
  const reports: Report[] = [];
  for (const benchmark of selectBenchmarks(program.args)) {
    console.error(`${benchmark.number} ${benchmark.title}`);
    const settings = { ...settingsOf(options, benchmark), ...publishedSizes(benchmark) };
    const report = await runBenchmark(benchmark, settings);
    console.log(plainReport(report));
    reports.push(report);
    await writeReports(reports, facts, options);
  }
  if (reports.some(({ failures }) => failures.length > 0)) process.exitCode = 1;
}

try {
  await main();
} catch (error) {
  if (!(error instanceof Busy)) throw error;
  console.error(error.message);
  process.exitCode = 3;
}
