/** Declares `quorate status`. */
import type { Command } from 'commander';
import {
  addConnectionOptions,
  awaitAndPrint,
  type ConnectionFlags,
  type ExitCallback,
  formatExamples,
  type OutputFlags,
} from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';
import { showStatus } from './status.ts';

export function addStatus(program: Command, invocation: Invocation, ends: ExitCallback): void {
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
