/**
 * Runs real nodes under load, kills the leader, and reports whether all guarantees held.
 *
 *     npm run demo                                      a cluster trace through the work queue: `trace-run.ts`
 *     npm run demo -- --trace tasks.csv --nodes nodes.csv --seconds 60
 *     npm run demo -- --single
 *     npm run demo -- --gates 2 --datacenters 2         load tests in several datacenters: `jobs/scenario.ts`
 */
import { randomInt } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { Command, InvalidArgumentError, Option } from 'commander';
import { parseDuration } from '../../src/base/quantities.ts';
import { schemaParser, integerParser } from '../../src/cli/terminal/arguments.ts';
import { path } from '../../src/config/values.ts';
import { DATACENTERS } from './jobs/deployment.ts';
import { Scenario } from './jobs/scenario.ts';
import type { Screen } from './screen.ts';
import { Stage } from './stage.ts';
import { TraceError } from './csv.ts';
import { runTrace, type TraceOptions } from './trace-run.ts';

const NODES = 3;
/** Keeps seeds short enough to retype. */
const SEED_MAX = 10_000;

interface Options extends TraceOptions {
  readonly keep?: true;
  readonly single?: true;
  readonly gates?: number;
  readonly datacenters?: number;
  readonly seed?: number;
}

function length(text: string): number {
  const value = Number(parseDuration(text)) / 1000;
  if (value > 0) return value;
  throw new InvalidArgumentError('write a duration like 60, 90s or 5m.');
}

/** Creates an option of the jobs demo, which conflicts with the options of the trace demo. */
function ofJobs(flags: string, description: string, read: (text: string) => number): Option {
  return new Option(flags, description)
    .argParser(read)
    .conflicts(['single', 'trace', 'nodes', 'seconds']);
}

const program = new Command('demo')
  .description(
    'Runs a cluster trace through the work queue of three nodes, kills their leader half-way, audits.\n' +
      'With --gates, --datacenters or --seed: runs load tests in several datacenters, and kills a gate, a manager and a node.',
  )
  .option('--single', 'one node instead of three')
  .option(
    '--trace <file>',
    'tasks: CSV with the columns of the public 2023 GPU trace',
    schemaParser(path),
  )
  .option('--nodes <file>', 'machines: CSV, sn,cpu_milli,memory_mib,gpu,model', schemaParser(path))
  .option('--seconds <s>', 'the approximate length of the run', length)
  .addOption(ofJobs('--gates <n>', 'gates that take load tests, 2 to 4', integerParser(2, 4)))
  .addOption(
    ofJobs(
      '--datacenters <n>',
      'datacenters that run them, 1 to 4',
      integerParser(1, DATACENTERS.length),
    ),
  )
  .addOption(
    ofJobs(
      '--seed <n>',
      'determines which processes are killed, and when',
      integerParser(0, SEED_MAX),
    ),
  )
  .option('--keep', 'keep the data directories and print their location')
  .showHelpAfterError('(--help lists the options)');

/** A demo that is ready to run. */
interface Demo {
  readonly screen: Screen;
  readonly directory: string;
  /** The log files of the processes. */
  readonly outputs: readonly string[];
  /** Runs the demo, and returns whether all checks passed. */
  run(): Promise<boolean>;
  close(): Promise<void>;
}

async function openTraceDemo(options: Options): Promise<Demo> {
  const stage = await Stage.open(options.single === true ? 1 : NODES);
  return {
    screen: stage.screen,
    directory: stage.directory,
    outputs: stage.cluster.nodes.map(({ options }) => options.outputFile!),
    run: () => runTrace(stage, options),
    close: () => stage.close(),
  };
}

function openDemo(options: Options): Promise<Demo> {
  const { gates, datacenters, seed } = options;
  if ([gates, datacenters, seed].every((said) => said === undefined)) return openTraceDemo(options);
  return Scenario.open({ gates: 2, datacenters: 2, seed: randomInt(SEED_MAX), ...options });
}

const EXIT = { held: 0, failed: 1, usage: 2, interrupted: 130 };

/** The nodes have process groups of their own. The listeners stay, so that no signal ends the demo before its nodes. */
function listenForInterruption(): Promise<'interrupted'> {
  return new Promise((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => resolve('interrupted'));
    // The reader of the output has gone, as `tee` does on Ctrl-C.
    process.stdout.on('error', () => resolve('interrupted'));
  });
}

/** @returns the exit code */
async function runDemo(demo: Demo, interrupted: Promise<'interrupted'>): Promise<number> {
  const ended = await Promise.race([demo.run(), interrupted]);
  if (ended !== 'interrupted') return ended ? EXIT.held : EXIT.failed;
  demo.screen.say('stopped');
  return EXIT.interrupted;
}

/** Prints the error, and returns the exit code. */
function reportError({ screen, outputs }: Demo, error: Error): number {
  screen.say(screen.paint('red', error.message));
  if (error instanceof TraceError) return EXIT.usage;
  for (const output of outputs) screen.say(`output of a process: ${output}`);
  return EXIT.failed;
}

async function main(): Promise<void> {
  program.parse();
  const options = program.opts<Options>();
  const interrupted = listenForInterruption();
  const demo = await openDemo(options);
  const code = await runDemo(demo, interrupted).catch((error: Error) => reportError(demo, error));
  process.exitCode = code;
  await demo.close();
  if (options.keep === true || code === EXIT.failed) console.log(`kept: ${demo.directory}`);
  else await rm(demo.directory, { recursive: true, force: true });
  // An interrupted run may still have requests that wait for their turn.
  if (code === EXIT.interrupted) process.exit();
}

await main();
