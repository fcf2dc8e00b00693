/**
 * Simulates clusters under faults in virtual time, and checks their invariants (laws). A seed determines the entire run. A
 * failing run is shrunk, and its events are printed.
 *
 *     npm run simulate                                     whole nodes, 50 seeds
 *     npm run simulate -- --seed 42 --nodes 3 --minutes 2 --faults all
 *     npm run simulate -- --tier build                     100 fixed seeds and 50 random ones
 *     npm run simulate -- --nodes core --voters 5 --minutes 0.1 --faults crash,partition
 *
 * Whole nodes run their real code with simulated disks, networks, clocks and clients. `--nodes core` simulates only the
 * cores of one Raft group, which is much faster.
 */
import { randomInt } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import { CommanderError } from 'commander';
import { Figures } from '../test/support/simulation/story.ts';
import { type SeedFailure, runSeeds } from './simulate/process-pool.ts';
import type { RunResult } from './simulate/kinds.ts';
import { repeatCommand, type Simulation, KINDS, parseOptions } from './simulate/options.ts';
import { Progress } from './simulate/progress.ts';
import { figure, plainTable, seconds } from './table.ts';

/** The range of random seeds: above those of the tiers, and safely below the largest valid seed. */
const FRESH_LEAST = 1_000_000;
const FRESH_MOST = 2 ** 31 - 1_000_000;

function showFigures(figures: Figures): void {
  console.log(
    plainTable({
      columns: [
        { title: 'what happened', align: 'left' },
        { title: 'times', align: 'right' },
      ],
      rows: figures.entries().map(([what, count]) => [what, figure(count)]),
    }),
  );
}

function add(total: Figures, { figures }: RunResult): void {
  for (const [what, count] of figures) total.count(what, count);
}

async function printShrunk({ kind, wanted, story }: Simulation, seed: number): Promise<void> {
  console.error('shrinking');
  console.error(await KINDS[kind].shrunk(seed, wanted, story));
}

/** Runs one seed and prints its events. Returns whether all invariants held. */
async function runOne(simulation: Simulation, seed: number): Promise<boolean> {
  const { kind, wanted, story } = simulation;
  const { told, lines, ...result } = await KINDS[kind].told(seed, wanted);
  const last = lines.slice(Math.max(0, lines.length - story));
  console.log(told);
  if (last.length < lines.length) console.log(`… ${figure(lines.length - last.length)} lines`);
  if (last.length > 0) console.log(last.join('\n'));
  const total = new Figures();
  add(total, result);
  console.log('');
  showFigures(total);
  console.log(`\ntrace ${result.fingerprint.toString(16).padStart(8, '0')}`);
  console.log(`seed ${seed} ${result.isBroken ? 'breaks a law' : 'kept every law'}`);
  if (result.isBroken) await printShrunk(simulation, seed);
  return !result.isBroken;
}

function* numbered(from: number, count: number): Generator<number, void> {
  for (let seed = from; seed < from + count; seed += 1) yield seed;
}

async function reportFailure(simulation: Simulation, { seed, how }: SeedFailure): Promise<void> {
  console.error(`seed ${seed} ${how === undefined ? 'breaks a law' : `fails: ${how}`}`);
  console.error(`again: ${repeatCommand(simulation, seed)}`);
  // Do not shrink a seed that hung or crashed, because it would do the same to this process.
  if (how === undefined) await printShrunk(simulation, seed);
}

/** Runs consecutive seeds. Returns whether all invariants held. */
async function runMany(simulation: Simulation, from: number, seeds: number): Promise<boolean> {
  const { kind, wanted, processes } = simulation;
  const total = new Figures();
  const started = performance.now();
  const progress = new Progress(seeds);
  const onResult = (result: RunResult): void => {
    add(total, result);
    progress.step();
  };
  const failed = await runSeeds({
    kind,
    wanted,
    seeds: numbered(from, seeds),
    processes: Math.min(processes, seeds),
    onResult,
  });
  progress.stop();
  if (failed !== undefined) {
    await reportFailure(simulation, failed);
    return false;
  }
  const took = performance.now() - started;
  showFigures(total);
  console.log(
    `\n${seeds} seeds from ${from} on kept every law in ${seconds(took)}, ${figure((seeds / took) * 1000)} a second`,
  );
  return true;
}

/** Runs seeds from a random start, which is printed so that the run can be repeated. */
async function runFresh(simulation: Simulation): Promise<boolean> {
  if (simulation.fresh === 0) return true;
  const from = randomInt(FRESH_LEAST, FRESH_MOST);
  console.log(`\n${simulation.fresh} fresh seeds, from ${from} on`);
  return runMany(simulation, from, simulation.fresh);
}

async function simulate(simulation: Simulation): Promise<boolean> {
  if (simulation.seed !== undefined) return runOne(simulation, simulation.seed);
  return (
    (await runMany(simulation, simulation.from, simulation.seeds)) && (await runFresh(simulation))
  );
}

/** Parses the command line. Returns undefined after printing the help or a usage error. */
function parseArguments(): Simulation | undefined {
  try {
    return parseOptions(process.argv.slice(2));
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    process.exitCode = error.exitCode;
    return undefined;
  }
}

const wanted = parseArguments();
if (wanted !== undefined && !(await simulate(wanted))) process.exitCode = 1;
