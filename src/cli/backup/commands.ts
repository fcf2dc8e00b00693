/** Declares `quorate backup`, `restore`, `recover` and `forget`. */
import { hostname } from 'node:os';
import { type Command, Option } from 'commander';
import { identifier } from '../../config/values.ts';
import { schemaParser } from '../terminal/arguments.ts';
import type { ForgetOptions } from './forget.ts';
import type { RecoverOptions } from './recover.ts';
import type { RestoreOptions } from './restore.ts';
import {
  type ConnectionFlags,
  addConnectionOptions,
  type ExitCallback,
  formatExamples,
  outputOption,
  type OutputFlags,
  awaitAndPrint,
} from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';

export function addBackupCommands(
  program: Command,
  invocation: Invocation,
  ends: ExitCallback,
): void {
  for (const add of [addBackup, addRestore, addRecover, addForget]) add(program, invocation, ends);
}

type BackupFlags = ConnectionFlags & OutputFlags & { readonly dataDir?: string };

function addBackup(program: Command, invocation: Invocation, ends: ExitCallback): void {
  addConnectionOptions(program.command('backup'), invocation)
    .argument('<file>')
    .addOption(
      new Option('--data-dir <directory>', 'read the directory of a stopped node').conflicts('url'),
    )
    .addHelpText(
      'after',
      formatExamples(
        'quorate backup fleet.backup',
        'quorate backup fleet.backup --data-dir ./data',
      ),
    )
    .action(async (file: string, options: BackupFlags) => {
      const { backUp, backUpDirectory } = await import('./backup.ts');
      const report =
        options.dataDir === undefined
          ? backUp(invocation, options, file)
          : backUpDirectory(invocation, options.dataDir, file);
      return ends(awaitAndPrint(invocation, options, report));
    });
}

function addRestore(program: Command, invocation: Invocation, ends: ExitCallback): void {
  program
    .command('restore')
    .argument('<file>')
    .requiredOption('--data-dir <directory>', 'new data directory; it must be empty or not exist')
    .option(
      '--node-id <name>',
      'name of the node that will use the directory',
      schemaParser(identifier),
      hostname(),
    )
    .addOption(outputOption())
    .addHelpText('after', formatExamples('quorate restore fleet.backup --data-dir ./restored'))
    .action(async (file: string, options: RestoreOptions & OutputFlags) => {
      const { restore } = await import('./restore.ts');
      return ends(awaitAndPrint(invocation, options, restore(invocation, options, file)));
    });
}

const ABOUT_RECOVER = `
Use it only if a majority of the voters is gone for good: what they acknowledged without this node is lost.
Stop the node first. Its directory is only read. Start the node on the new directory, then start the other
nodes with empty directories. Old members that return are stopped. See docs/how-to/recover.md.`;

function addRecover(program: Command, invocation: Invocation, ends: ExitCallback): void {
  program
    .command('recover')
    .requiredOption(
      '--data-dir <directory>',
      'directory of the stopped survivor; it is not changed',
    )
    .requiredOption('--to <directory>', 'new data directory; it must be empty or not exist')
    .addOption(outputOption())
    .addHelpText('after', ABOUT_RECOVER)
    .addHelpText('after', formatExamples('quorate recover --data-dir ./data --to ./recovered'))
    .action(async (options: RecoverOptions & OutputFlags) => {
      const { recover } = await import('./recover.ts');
      return ends(awaitAndPrint(invocation, options, recover(invocation, options)));
    });
}

const ABOUT_FORGET = `
This cannot be undone. Every node in --url erases all its entries, its older snapshots and the damaged stores
that it set aside. The current state stays. The exit code is 1 if a member still holds the history.`;

function addForget(program: Command, invocation: Invocation, ends: ExitCallback): void {
  addConnectionOptions(program.command('forget'), invocation)
    .option('--group <name>', 'group whose history is erased (default: main)')
    .requiredOption('--yes', 'confirm that the history is given up')
    .addHelpText('after', ABOUT_FORGET)
    .addHelpText(
      'after',
      formatExamples('quorate forget --yes --url http://127.0.0.1:8770,http://127.0.0.1:8771'),
    )
    .action(async (options: ForgetOptions & OutputFlags) => {
      const { forget } = await import('./forget.ts');
      return ends(awaitAndPrint(invocation, options, forget(invocation, options)));
    });
}
