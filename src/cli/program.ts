/** Assembles the `quorate` command from its families of subcommands. Every subcommand resolves to an exit code. */
import { Command, CommanderError } from 'commander';
import { VERSION } from '../base/version.ts';
import { addCompletion } from './completion.ts';
import { loadFamilies } from './families.ts';
import type { ExitCallback } from './terminal/declare.ts';
import { describeFailure, EXIT, type Exit } from './terminal/exit.ts';
import { type Invocation, type OpenedDirectory, Screen, type Streams } from './terminal/screen.ts';
import { applyValueRules } from './terminal/value-rules.ts';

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
  const families = await loadFamilies(words);
  for (const declare of [...families, addCompletion]) declare(program, invocation, ends);
  applyValueRules(program);
  await program.parseAsync(words, { from: 'user' });
  return exit;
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
