/** The command-line options of the drill. */
import { availableParallelism } from 'node:os';
import { Command, InvalidArgumentError, Option } from 'commander';
import type { Mutation } from './mutation.ts';
import { MUTATIONS } from './mutations.ts';

export interface Options {
  readonly tier: 'full' | 'build';
  readonly seeds: number;
  readonly wholeNodes: number;
  readonly processes: number;
  readonly only?: string;
  readonly bug?: string;
  readonly from: number;
  readonly to: number;
  readonly every: number;
  readonly record?: true;
  readonly bugs?: true;
  readonly markdown?: true;
}

function parseCount(text: string): number {
  const value = Number(text);
  if (Number.isInteger(value) && value > 0) return value;
  throw new InvalidArgumentError('Expected a positive integer.');
}

/** Parses the command line. Exits the process if it is invalid. */
export function parseOptions(): Options {
  const command = new Command('drill')
    .description(
      'Removes one safeguard at a time from a copy of the source, and checks that a test fails.',
    )
    .addOption(
      new Option('--tier <name>', 'full: search all checks; build: try the recorded check first')
        .choices(['full', 'build'])
        .default('full'),
    )
    .option('--seeds <n>', 'maximum seeds for each mutation of the Raft core', parseCount, 500)
    .option(
      '--whole-nodes <n>',
      'maximum seeds of whole nodes for each other mutation',
      parseCount,
      150,
    )
    .option('--processes <n>', 'parallel processes', parseCount, availableParallelism())
    .option('--only <part>', 'only mutations whose name contains this')
    .option('--bug <number>', 'only mutations that recreate this bug')
    .option('--from <n>', 'start with the nth mutation', parseCount, 1)
    .option('--to <n>', 'end with the nth mutation', parseCount, MUTATIONS.length)
    .option(
      '--every <n>',
      'only every nth of the chosen mutations, starting with the first',
      parseCount,
      1,
    )
    .option('--record', 'record the check that detected each mutation, for --tier build')
    .option('--bugs', 'list the known bugs and their sources, and exit')
    .option('--markdown', 'print Markdown tables')
    .showHelpAfterError('(--help lists the options)')
    .parse();
  const options = command.opts<Options>();
  // An empty selection would pass without checking anything.
  if (selectMutations(options).length === 0)
    command.error('error: --only, --bug, --from and --to choose none of the mutations');
  return options;
}

type Selection = Pick<Options, 'from' | 'to' | 'every' | 'only' | 'bug'>;

export function selectMutations({
  from,
  to,
  every,
  only = '',
  bug,
}: Selection): readonly Mutation[] {
  return MUTATIONS.slice(from - 1, to)
    .filter(({ name, bugs }) => name.includes(only) && (bug === undefined || bugs.includes(bug)))
    .filter((_, position) => position % every === 0);
}
