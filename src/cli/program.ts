/**
 * Assembles the `quorate` command from its subcommands, with their help texts and examples. Every subcommand resolves
 * to an exit code.
 */
import { Command, CommanderError, Option } from 'commander';
import { isSettingName, type SettingName } from '../config/settings.ts';
import { VERSION } from '../base/version.ts';
import { addAgentCommand, addCheckCommand, addWorkerCommand } from './worker/commands.ts';
import { applyValueRules } from './terminal/value-rules.ts';
import { addBackupCommands } from './backup/commands.ts';
import { type ConfigOptions, SETTING_FLAGS, showConfig } from './node/config.ts';
import {
  type ConnectionFlags,
  addConnectionOptions,
  type ExitCallback,
  formatExamples,
  outputOption,
  type OutputFlags,
  awaitAndPrint,
} from './terminal/declare.ts';
import { describeFailure, EXIT, type Exit } from './terminal/exit.ts';
import { addCompletion } from './completion.ts';
import { type Invocation, Screen, type Streams } from './terminal/screen.ts';
import { addClusterCommands } from './cluster/commands.ts';
import { addLogCommands } from './log/commands.ts';
import { addResourceCommands } from './service/resources.ts';
import { addNodeCommands } from './service/nodes.ts';
import { addGroupCommands } from './service/groups.ts';
import { addJobCommands } from './service/jobs.ts';
import { addTrainingCommands } from './service/training.ts';
import { addWebhookCommands } from './service/webhooks.ts';
import { addWorkCommands } from './service/work-commands.ts';
import { showStatus } from './cluster/status.ts';
import { addTokenCommands } from './node/token.ts';
import { addUpgradeCommands } from './cluster/upgrade.ts';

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

/** Runs the command line `words`, and returns the exit code. */
export async function run(words: readonly string[], streams: Streams): Promise<Exit> {
  const screen = new Screen(streams);
  try {
    return await parseAndRun(words, { screen, env: streams.env });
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
  const program = createProgram(invocation, async (command) => {
    exit = await command;
  });
  await program.parseAsync(words, { from: 'user' });
  return exit;
}

function createProgram(invocation: Invocation, ends: ExitCallback): Command {
  const { screen } = invocation;
  const program = new Command('quorate')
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
  addStart(program, invocation, ends);
  addClusterCommands(program, invocation, ends);
  addUpgradeCommands(program, invocation, ends);
  addWorkCommands(program, invocation, ends);
  addResourceCommands(program, invocation, ends);
  addNodeCommands(program, invocation, ends);
  addJobCommands(program, invocation, ends);
  addGroupCommands(program, invocation, ends);
  addTrainingCommands(program, invocation, ends);
  addWebhookCommands(program, invocation, ends);
  addWorkerCommand(program, invocation, ends);
  addAgentCommand(program, invocation, ends);
  addCheckCommand(program, invocation, ends);
  addTokenCommands(program, invocation, ends);
  addStatus(program, invocation, ends);
  addLogCommands(program, invocation, ends);
  addBackupCommands(program, invocation, ends);
  addConfig(program, invocation, ends);
  addCompletion(program, invocation, ends);
  applyValueRules(program);
  return program;
}

function addStart(program: Command, invocation: Invocation, ends: ExitCallback): void {
  withSettings(program.command('start').description('run a node until it is stopped'))
    .addHelpText(
      'after',
      formatExamples(
        'quorate start',
        'quorate start --data-dir /var/lib/quorate --p2p-port 8770',
        'quorate start --node-id node-1 --peers node-2@127.0.0.1:8771:4322,node-3@127.0.0.1:8772:4323',
        'quorate start --node-id node-4 --p2p-port 8773 --raft-port 4324 --join 127.0.0.1:4321',
      ),
    )
    .action((options: SettingOptions) => ends(loadAndStart(invocation, configOptions(options))));
}

/** Imports the node's modules lazily, so that other commands start quickly. */
async function loadAndStart(invocation: Invocation, options: ConfigOptions): Promise<Exit> {
  const { start } = await import('./node/start.ts');
  return start(invocation, options);
}

function addStatus(program: Command, invocation: Invocation, ends: ExitCallback): void {
  addConnectionOptions(program.command('status'), invocation)
    .description('show the state of a running node')
    .addHelpText(
      'after',
      formatExamples('quorate status', 'quorate status --url http://127.0.0.1:8770 -o json'),
    )
    .action((options: ConnectionFlags & OutputFlags) =>
      ends(awaitAndPrint(invocation, options, showStatus(invocation, options))),
    );
}

function addConfig(program: Command, invocation: Invocation, ends: ExitCallback): void {
  withSettings(
    program
      .command('config')
      .description('list all settings with their values and where they come from'),
  )
    .addOption(outputOption())
    .addHelpText(
      'after',
      formatExamples('quorate config', 'QUORATE_P2P_PORT=0 quorate config -o json'),
    )
    .action((options: SettingOptions & OutputFlags) =>
      ends(awaitAndPrint(invocation, options, showConfig(invocation, configOptions(options)))),
    );
}

/** Flag values by commander's option name, such as `p2pPort`. A switch without a value is `true`. */
type SettingOptions = Readonly<Record<string, string | true>> & { readonly config?: string };

function withSettings(command: Command): Command {
  command.option(
    '--config <file>',
    'file with a JSON object of settings, for example { "p2p_port": 8770 }',
  );
  for (const { flag, value, takesList, description } of SETTING_FLAGS) {
    const option = new Option(`${flag} ${value}`, description);
    command.addOption(takesList ? option.argParser(joinValues) : option);
  }
  return command;
}

/** Joins the values of a repeated flag, so that `--peers a --peers b` equals `--peers a,b`. */
function joinValues(text: string, before: string | undefined): string {
  return before === undefined ? text : `${before},${text}`;
}

function configOptions({ config, ...options }: SettingOptions): ConfigOptions {
  const said = Object.entries(options).map(([name, text]) => [settingOf(name), text] as const);
  const flags: Partial<Record<SettingName, string>> = {};
  for (const [name, text] of said) if (isSettingName(name)) flags[name] = wordFor(text);
  return config === undefined ? { flags } : { flags, config };
}

function wordFor(text: string | true): string {
  return text === true ? 'yes' : text;
}

/** Converts an option name to a setting name, such as `p2pPort` to `P2P_PORT`. */
function settingOf(option: string): string {
  return option.replaceAll(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase();
}
