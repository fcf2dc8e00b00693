/**
 * Assembles the `quorate` command from its families of subcommands. Every subcommand resolves to an exit code.
 *
 * Loading all families takes most of a second, so only the family that the first word names is loaded.
 */
import { Command, CommanderError } from 'commander';
import { VERSION } from '../base/version.ts';
import { addCompletion } from './completion.ts';
import type { ExitCallback } from './terminal/declare.ts';
import { describeFailure, EXIT, type Exit } from './terminal/exit.ts';
import { type Invocation, type OpenedDirectory, Screen, type Streams } from './terminal/screen.ts';
import { applyValueRules } from './terminal/value-rules.ts';

type Declare = (program: Command, invocation: Invocation, ends: ExitCallback) => void;
type Family = readonly [commands: readonly string[], load: () => Promise<Declare>];

/** The families, in the order of the help text. */
const FAMILIES: readonly Family[] = [
  [['start'], async () => (await import('./node/commands.ts')).addStart],
  [['supervise'], async () => (await import('./node/restart-commands.ts')).addSupervise],
  [['rolling-restart'], async () => (await import('./node/restart-commands.ts')).addRollingRestart],
  [
    ['cluster', 'raft', 'voters'],
    async () => (await import('./cluster/commands.ts')).addClusterCommands,
  ],
  [['upgrade'], async () => (await import('./cluster/upgrade.ts')).addUpgradeCommands],
  [['work'], async () => (await import('./service/work-commands.ts')).addWorkCommands],
  [
    ['queues', 'locks', 'assignments'],
    async () => (await import('./service/resources.ts')).addResourceCommands,
  ],
  [['lock'], async () => (await import('./lock/commands.ts')).addLockCommand],
  [['why'], async () => (await import('./service/why.ts')).addWhyCommand],
  [['nodes'], async () => (await import('./service/nodes.ts')).addNodeCommands],
  [['jobs'], async () => (await import('./service/jobs.ts')).addJobCommands],
  [['groups'], async () => (await import('./service/groups.ts')).addGroupCommands],
  [['training'], async () => (await import('./service/training.ts')).addTrainingCommands],
  [['webhooks'], async () => (await import('./service/webhooks.ts')).addWebhookCommands],
  [['worker'], async () => (await import('./worker/commands.ts')).addWorkerCommand],
  [['agent'], async () => (await import('./worker/commands.ts')).addAgentCommand],
  [['check'], async () => (await import('./cluster/status-command.ts')).addCheckCommand],
  [['token'], async () => (await import('./node/token.ts')).addTokenCommands],
  [['status'], async () => (await import('./cluster/status-command.ts')).addStatus],
  [['log'], async () => (await import('./log/commands.ts')).addLogCommands],
  [['diff'], async () => (await import('./service/diff.ts')).addDiffCommand],
  [
    ['backup', 'restore', 'recover', 'forget'],
    async () => (await import('./backup/commands.ts')).addBackupCommands,
  ],
  [['etcd'], async () => (await import('./node/commands.ts')).addEtcd],
  [['probe'], async () => (await import('./node/commands.ts')).addProbe],
  [['config'], async () => (await import('./node/commands.ts')).addConfig],
];

const EXIT_CODES = `
Exit codes:
  0   success
  1   refused by the service, or the check found a difference or a fault
  2   wrong usage
  3   no node can be reached, or the cluster has no leader
  4   stored data is damaged
  70  internal error
  74  disk full or failing
  78  wrong configuration`;

async function openDirectory(directory: string, group: string): Promise<OpenedDirectory> {
  return (await import('./log/sources/directory-service.ts')).DirectoryService.open(
    directory,
    group,
  );
}

/** Runs the command line `words`, and returns the exit code. */
export async function run(words: readonly string[], streams: Streams): Promise<Exit> {
  const screen = new Screen(streams);
  try {
    return await parseAndRun(words, { screen, env: streams.env, openDirectory });
  } catch (error) {
    // Commander has printed the reason.
    if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.fine : EXIT.usage;
    const { exit, line } = describeFailure(error);
    screen.printStderr(`quorate: ${line}`);
    return exit;
  }
}

async function parseAndRun(words: readonly string[], invocation: Invocation): Promise<Exit> {
  let exit: Exit = EXIT.fine;
  const ends: ExitCallback = async (command) => {
    exit = await command;
  };
  const program = createProgram(invocation.screen);
  const families = await Promise.all(familiesFor(words[0]).map(([, load]) => load()));
  for (const declare of [...families, addCompletion]) declare(program, invocation, ends);
  applyValueRules(program);
  await program.parseAsync(words, { from: 'user' });
  return exit;
}

/** Returns the families to load. Help, completion and the suggestion for a mistyped command need all of them. */
function familiesFor(word = ''): readonly Family[] {
  if (['--version', '-V'].includes(word)) return [];
  const named = FAMILIES.filter(([commands]) => commands.includes(word));
  return named.length > 0 ? named : FAMILIES;
}

function createProgram(screen: Screen): Command {
  return new Command('quorate')
    .description(
      'Coordinate work, locks and jobs for a fleet of machines through one replicated log.',
    )
    .version(VERSION)
    .exitOverride()
    .configureOutput({
      writeOut: (text) => screen.print(text.trimEnd()),
      writeErr: (text) => screen.printStderr(text.trimEnd()),
    })
    .showHelpAfterError('(see --help)')
    .addHelpText('after', EXIT_CODES);
}
