/** Parses the simulator's options, and formats the command that repeats a run. */
import { availableParallelism } from 'node:os';
import { Command, InvalidArgumentError, Option } from 'commander';
import { VOTERS_MAX } from '../../src/protocols/raft/core/configuration.ts';
import {
  CONSENSUS_CHOICES,
  type ConsensusChoice,
} from '../../test/support/simulation/plan-in-common.ts';
import { CORES, type Simulator, type Wanted, WHOLE_NODES } from './kinds.ts';

export const KINDS = { whole: WHOLE_NODES, core: CORES } as const satisfies Record<
  string,
  Simulator
>;

export type Kind = keyof typeof KINDS;

interface Tier {
  readonly whole: number;
  readonly core: number;
  /** The number of additional seeds, from a random start. */
  readonly fresh: number;
  /** The length of a run of whole nodes. By default the seed determines it. */
  readonly minutes?: number;
}

/** The number of seeds in each tier, for whole nodes and for cores. */
const TIERS = {
  quick: { whole: 50, core: 500, fresh: 0 },
  // A build has a minute or two for each kind. Many short runs find more than few long ones.
  build: { whole: 100, core: 1_000, fresh: 50, minutes: 0.2 },
  night: { whole: 50_000, core: 500_000, fresh: 0 },
} as const satisfies Record<string, Tier>;

export interface Simulation {
  readonly kind: Kind;
  readonly wanted: Wanted;
  /** If set, only this seed runs, and its events are printed. */
  readonly seed: number | undefined;
  readonly from: number;
  readonly seeds: number;
  /** The number of additional seeds, from a random start. */
  readonly fresh: number;
  readonly processes: number;
  readonly story: number;
}

interface Options {
  readonly nodes: Kind | number;
  readonly tier: keyof typeof TIERS;
  readonly seed?: number;
  readonly from: number;
  readonly seeds?: number;
  readonly fresh?: number;
  readonly processes?: number;
  readonly voters?: number;
  readonly consensus?: ConsensusChoice;
  readonly minutes?: number;
  readonly faults?: readonly string[];
  readonly story: number;
}

const EXAMPLES = `
Examples:
  npm run simulate -- --seed 42 --nodes 3 --minutes 2 --faults all
  npm run simulate -- --seed 7 --nodes 5 --faults crash,partition --story 500
  npm run simulate -- --tier build
  npm run simulate -- --nodes core --seeds 2000

Faults of whole nodes:
${wrapNames(WHOLE_NODES.faults)}
Faults of cores:
${wrapNames(CORES.faults)}`;

/** Parses the arguments. Throws CommanderError after printing the help or a usage error. */
export function parseOptions(words: readonly string[], say?: (text: string) => void): Simulation {
  const command = program().exitOverride();
  if (say !== undefined) command.configureOutput({ writeOut: say, writeErr: say });
  const options = command.parse(words, { from: 'user' }).opts<Options>();
  const kind = typeof options.nodes === 'number' ? 'whole' : options.nodes;
  const tier: Tier = TIERS[options.tier];
  const isTier = options.seeds === undefined;
  const wanted = wantedOf(options, kind === 'whole' ? tier.minutes : undefined);
  const unknown = (options.faults ?? []).filter((name) => !isKnown(kind, name));
  if (unknown.length > 0)
    command.error(
      `error: no such fault of ${kind === 'core' ? 'cores' : 'whole nodes'}: ${unknown.join(', ')}; there are all, ${KINDS[kind].faults.join(', ')}`,
    );
  assertRunsOn(kind, options, command);
  const { seed, from, story } = options;
  const seeds = options.seeds ?? tier[kind];
  const fresh = options.fresh ?? (isTier ? tier.fresh : 0);
  const processes = options.processes ?? Math.min(availableParallelism(), seeds + fresh);
  return { kind, wanted, seed, from, seeds, fresh, processes, story };
}

/** The command that runs this seed again, as it was run. */
export function repeatCommand(
  { kind, wanted }: Pick<Simulation, 'kind' | 'wanted'>,
  seed: number,
): string {
  const { nodes, voters, consensus, milliseconds, faults } = wanted;
  const said: readonly (readonly [option: string, value: string | number | undefined])[] = [
    ['seed', seed],
    ['nodes', kind === 'core' ? kind : nodes],
    ['voters', voters],
    ['consensus', consensus],
    ['minutes', milliseconds === undefined ? undefined : milliseconds / 60_000],
    ['faults', faults?.join(',')],
  ];
  const options = said.filter(([, value]) => value !== undefined);
  return ['npm run simulate --', ...options.map(([name, value]) => `--${name} ${value}`)].join(' ');
}

function program(): Command {
  return new Command('simulate')
    .description(
      'Simulates clusters under seeded faults in virtual time, and checks their invariants (laws).',
    )
    .addOption(
      new Option('--seed <s>', 'run one seed and print its events')
        .argParser(whole)
        .conflicts(['from', 'seeds', 'fresh', 'tier', 'processes']),
    )
    .option(
      '--nodes <n>',
      `the number of nodes, 1 to ${VOTERS_MAX}; whole: chosen by the seed; core: only the cores of a Raft group`,
      nodes,
      'whole',
    )
    .option('--voters <n>', 'initial voters (default: chosen by the seed)', upToVotersMax)
    .addOption(
      new Option(
        '--consensus <mode>',
        'CONSENSUS_MODE; mixed: chosen at random at every start of a node',
      ).choices(CONSENSUS_CHOICES),
    )
    .option(
      '--minutes <m>',
      'simulated minutes with faults, before the cluster must recover',
      positive,
    )
    .option(
      '--faults <list>',
      'comma-separated faults to inject; all: the seed chooses among all kinds',
      names,
    )
    .addOption(
      new Option('--tier <name>', 'how many seeds').choices(Object.keys(TIERS)).default('quick'),
    )
    .option('--from <seed>', 'the first seed', whole, 1)
    .option('--seeds <n>', 'the number of seeds; overrides the tier', positiveWhole)
    .option('--fresh <n>', 'additional seeds from a random start', whole)
    .option(
      '--processes <n>',
      'parallel processes (default: one for each processor)',
      positiveWhole,
    )
    .option('--story <lines>', 'maximum lines of events to print', whole, 200)
    .addHelpText('after', EXAMPLES)
    .showHelpAfterError('(--help lists the options)');
}

function wantedOf(options: Options, usual: number | undefined): Wanted {
  const { nodes: size, voters, minutes = usual, faults } = options;
  return {
    nodes: typeof size === 'number' ? size : undefined,
    voters,
    consensus: options.consensus,
    milliseconds: minutes === undefined ? undefined : Math.round(minutes * 60_000),
    faults: faults?.includes('all') === true ? undefined : faults,
  };
}

function assertRunsOn(kind: Kind, { consensus }: Options, command: Command): void {
  if (kind === 'core' && consensus === 'etcd') command.error('error: only whole nodes run on etcd');
}

function isKnown(kind: Kind, fault: string): boolean {
  return fault === 'all' || KINDS[kind].faults.includes(fault);
}

function whole(text: string): number {
  const value = Number(text);
  if (text !== '' && Number.isSafeInteger(value) && value >= 0) return value;
  throw new InvalidArgumentError('A whole number is wanted.');
}

function positiveWhole(text: string): number {
  const value = whole(text);
  if (value > 0) return value;
  throw new InvalidArgumentError('At least 1.');
}

function upToVotersMax(text: string): number {
  const value = whole(text);
  if (value > 0 && value <= VOTERS_MAX) return value;
  throw new InvalidArgumentError(`1 to ${VOTERS_MAX}.`);
}

function nodes(text: string): Kind | number {
  return text === 'whole' || text === 'core' ? text : upToVotersMax(text);
}

function positive(text: string): number {
  const value = Number(text);
  if (Number.isFinite(value) && value > 0) return value;
  throw new InvalidArgumentError('A positive number is wanted.');
}

function names(text: string): readonly string[] {
  const found = text.split(',').map((name) => name.trim());
  if (found.every((name) => name !== '')) return found;
  throw new InvalidArgumentError('Names separated by commas are wanted, or all.');
}

/** Wraps names into indented lines for the help text. */
function wrapNames(words: readonly string[]): string {
  return words
    .reduce<readonly string[]>((lines, word) => {
      const last = lines.at(-1);
      return last !== undefined && last.length + word.length < 78
        ? [...lines.slice(0, -1), `${last} ${word}`]
        : [...lines, `  ${word}`];
    }, [])
    .join('\n');
}
