/** Declares `quorate log …`, which reads and audits a log in the directory of a stopped node or on a running node. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import {
  addConnectionOptions,
  type ExitCallback,
  formatExamples,
  outputOption,
  readAddresses,
  type OutputFlags,
  awaitAndPrint,
  tokenOption,
} from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';
import type { DumpOptions } from './dump.ts';
import { EXPORT_FORMATS } from './export-formats.ts';
import type { ExportOptions } from './export.ts';
import type { RepairCommandOptions } from './repair.ts';
import type { ReplayCommandOptions } from './replay.ts';
import { addProofCommands, KEYS_HELP } from './proofs/proof-commands.ts';
import type { LogOptions } from './sources/open-log.ts';
import type { Exit } from '../terminal/exit.ts';
import { parseNames } from '../terminal/arguments.ts';
import { addSearchOptions } from './search-options.ts';
import type { FollowOptions } from './follow-options.ts';

const EVERY = Number.MAX_SAFE_INTEGER;
/** Defaults of the boolean flags. */
const OFF = { raw: false, redecide: false, resume: false };

/** Creates an upper-bound option that is unlimited by default. `newest` describes the default in the help text. */
function upTo(flags: string, description: string, newest: string): Option {
  return new Option(flags, description).argParser(index).default(EVERY, newest);
}

function index(text: string): number {
  const number = Number(text);
  if (Number.isSafeInteger(number) && number >= 0) return number;
  throw new InvalidArgumentError('write a whole number.');
}

/** Adds the options that choose a log. */
function addLogOptions(command: Command, invocation: Invocation): Command {
  return command
    .option(
      '--data-dir <directory>',
      'data directory of a stopped node, which is only read (default: ./data)',
    )
    .option(
      '--url <addresses>',
      'address of a running node, for example http://127.0.0.1:8770',
      readAddresses,
    )
    .addOption(tokenOption(invocation))
    .option('--group <name>', 'the group whose log to read', 'main')
    .addOption(outputOption());
}

function addRangeOptions(command: Command): Command {
  return command
    .option('--from <index>', 'first entry', index, 1)
    .addOption(upTo('--to <index>', 'last entry', 'the newest'));
}

export function addLogCommands(program: Command, invocation: Invocation, ends: ExitCallback): void {
  const log = program.command('log');
  addStat(log, invocation, ends);
  addFollow(log, invocation, ends);
  addDump(log, invocation, ends);
  addVerify(log, invocation, ends);
  addReplay(log, invocation, ends);
  addExport(log, invocation, ends);
  addRepair(log, invocation, ends);
  addProofCommands(log, invocation, ends);
}

function addStat(log: Command, invocation: Invocation, ends: ExitCallback): void {
  addLogOptions(log.command('stat'), invocation)
    .description('show sizes, snapshots and the number of entries by type and term')
    .addHelpText('after', formatExamples('quorate log stat --data-dir ./data'))
    .action(async (options: LogOptions & OutputFlags) =>
      ends(
        awaitAndPrint(
          invocation,
          options,
          (await import('./stat.ts')).logStat(invocation, options),
        ),
      ),
    );
}

function addFollow(log: Command, invocation: Invocation, ends: ExitCallback): void {
  addSearchOptions(addConnectionOptions(log.command('follow'), invocation))
    .description('print entries as they are committed, until you stop it')
    .option('--type <list>', 'only these commands, between commas; * matches anything', parseNames)
    .option(
      '--group <name>',
      "the group whose log to follow, or 'job/*' for all job groups (default: main)",
    )
    .option(
      '--after <index>',
      'start after this entry; 0 is the beginning (default: only new entries)',
      index,
    )
    .option('--history <id>', 'history id of the entry in --after')
    .option(
      '--bookmark <file>',
      'store the position in this file, and continue from there next time',
    )
    .addHelpText(
      'after',
      formatExamples(
        "quorate log follow --fact 'work_failed,lock_*'",
        "quorate log follow --group 'job/*' --after 0",
        'quorate log follow --subject machine:gpu-4 --since 10m',
        'quorate log follow --after 0 --bookmark seen.txt -o ndjson >> entries.ndjson',
      ),
    )
    .action((options: FollowOptions) => ends(loadAndFollow(invocation, options)));
}

/** Imports the implementation lazily, so that other commands start quickly. */
async function loadAndFollow(invocation: Invocation, options: FollowOptions): Promise<Exit> {
  const { followLog } = await import('./follow.ts');
  return followLog(invocation, options);
}

function addDump(log: Command, invocation: Invocation, ends: ExitCallback): void {
  addSearchOptions(addRangeOptions(addLogOptions(log.command('dump'), invocation)))
    .description('print entries with their outcomes')
    .option('--type <list>', 'only these commands, between commas; * matches anything', '*')
    .addOption(upTo('--limit <count>', 'at most this many entries', 'all'))
    .option('--raw', 'print the stored frames in hexadecimal')
    .addHelpText(
      'after',
      formatExamples(
        'quorate log dump --from 100 --limit 20',
        'quorate log dump --subject work:w1',
        'quorate log dump --fact work_failed --since 1h',
        'quorate log dump --actor ann --since 2h',
        "quorate log dump --type '*_lock,claim_work' -o ndjson | jq .outcome",
      ),
    )
    .action(async (options: DumpOptions) =>
      ends((await import('./dump.ts')).logDump(invocation, { ...OFF, ...options })),
    );
}

function addVerify(log: Command, invocation: Invocation, ends: ExitCallback): void {
  addLogOptions(log.command('verify'), invocation)
    .description('check frames, digests, snapshots and agreed roots, and list every fault')
    .option(
      '--checkpoint <file>',
      'also check that the entries are those of this signed checkpoint',
    )
    .option('--keys <file>', `${KEYS_HELP}; one of them must have signed the checkpoint`)
    .addHelpText(
      'after',
      formatExamples(
        'quorate log verify --data-dir ./data',
        'quorate log verify --url http://127.0.0.1:8770',
        'quorate log verify --data-dir ./data --checkpoint main.checkpoint',
      ),
    )
    .action(async (options: LogOptions & OutputFlags) =>
      ends(
        awaitAndPrint(
          invocation,
          options,
          (await import('./verify.ts')).logVerify(invocation, options),
        ),
      ),
    );
}

function addReplay(log: Command, invocation: Invocation, ends: ExitCallback): void {
  addLogOptions(log.command('replay'), invocation)
    .description('fold the log from the beginning, and print the digest and the roots')
    .addOption(upTo('--until <index>', 'last entry to fold', 'the newest'))
    .option('--redecide', 'also decide every entry again, and compare with the recorded outcomes')
    .addHelpText(
      'after',
      formatExamples(
        'quorate log replay --data-dir ./data --redecide',
        'quorate log replay --until 1000 -o json',
      ),
    )
    .action(async (options: ReplayCommandOptions & OutputFlags) =>
      ends(
        awaitAndPrint(
          invocation,
          options,
          (await import('./replay.ts')).logReplay(invocation, { ...OFF, ...options }),
        ),
      ),
    );
}

function addExport(log: Command, invocation: Invocation, ends: ExitCallback): void {
  addSearchOptions(addRangeOptions(addLogOptions(log.command('export'), invocation)))
    .description('copy the log, as lines of JSON or as stored bytes')
    .addOption(
      new Option('--format <format>', 'form of the copy').choices(EXPORT_FORMATS).default('ndjson'),
    )
    .option('--out <file>', 'file to write (default: stdout)')
    .option('--resume', 'continue an interrupted export, or add what is new since the last one')
    .addHelpText(
      'after',
      formatExamples(
        'quorate log export --out main.ndjson',
        'quorate log export --out main.ndjson --resume',
        'quorate log export --format raw --url http://127.0.0.1:8770 > main.log',
      ),
    )
    .action(async (options: ExportOptions) =>
      ends((await import('./export.ts')).logExport(invocation, { ...OFF, ...options })),
    );
}

function addRepair(log: Command, invocation: Invocation, ends: ExitCallback): void {
  log
    .command('repair')
    .description('copy everything intact in a damaged log to a new directory')
    .requiredOption('--data-dir <directory>', 'damaged data directory, which is only read')
    .requiredOption('--to <directory>', 'new data directory; it must be empty or not exist')
    .addOption(outputOption())
    .addHelpText(
      'after',
      formatExamples('quorate log repair --data-dir ./data --to ./data.repaired'),
    )
    .action(async (options: RepairCommandOptions & OutputFlags) =>
      ends(
        awaitAndPrint(
          invocation,
          options,
          (await import('./repair.ts')).logRepair(invocation, options),
        ),
      ),
    );
}
