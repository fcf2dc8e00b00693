/** Declares `quorate backup` and `quorate restore`. */
import { hostname } from 'node:os';
import type { Command } from 'commander';
import { identifier } from '../../config/values.ts';
import { schemaParser } from '../terminal/arguments.ts';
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
  addConnectionOptions(program.command('backup'), invocation)
    .description('copy the logs of a running cluster to one file, and verify it')
    .argument('<file>')
    .addHelpText('after', formatExamples('quorate backup fleet.backup'))
    .action(async (file: string, options: ConnectionFlags & OutputFlags) => {
      const { backUp } = await import('./backup.ts');
      return ends(awaitAndPrint(invocation, options, backUp(invocation, options, file)));
    });
  program
    .command('restore')
    .description('found a new cluster from a backup file')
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
