/** Declares `quorate backup` and `quorate restore`. */
import { hostname } from 'node:os';
import type { Command } from 'commander';
import { identifier } from '../../config/values.ts';
import { like } from '../terminal/arguments.ts';
import type { RestoreOptions } from './restore.ts';
import {
  type Asking,
  asksNode,
  type Ends,
  examples,
  outputOption,
  type Reporting,
  shown,
} from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';

export function addBackupCommands(program: Command, invocation: Invocation, ends: Ends): void {
  asksNode(program.command('backup'), invocation)
    .description('copy the logs of a running cluster to one file, and verify it')
    .argument('<file>')
    .addHelpText('after', examples('quorate backup fleet.backup'))
    .action(async (file: string, options: Asking & Reporting) => {
      const { backUp } = await import('./backup.ts');
      return ends(shown(invocation, options, backUp(invocation, options, file)));
    });
  program
    .command('restore')
    .description('found a new cluster from a backup file')
    .argument('<file>')
    .requiredOption('--data-dir <directory>', 'new data directory; it must be empty or not exist')
    .option(
      '--node-id <name>',
      'name of the node that will use the directory',
      like(identifier),
      hostname(),
    )
    .addOption(outputOption())
    .addHelpText('after', examples('quorate restore fleet.backup --data-dir ./restored'))
    .action(async (file: string, options: RestoreOptions & Reporting) => {
      const { restore } = await import('./restore.ts');
      return ends(shown(invocation, options, restore(invocation, options, file)));
    });
}
