/** Declares `quorate status` and `quorate check`. */
import type { Command } from 'commander';
import { parseNames, parseWholeNumber } from '../terminal/arguments.ts';
import {
  addConnectionOptions,
  awaitAndPrint,
  type ConnectionFlags,
  type ExitCallback,
  formatExamples,
  type OutputFlags,
} from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';
import { checkFleet, type CheckOptions } from './check.ts';
import { showStatus } from './status.ts';

export function addStatus(program: Command, invocation: Invocation, ends: ExitCallback): void {
  addConnectionOptions(program.command('status'), invocation)
    .addHelpText(
      'after',
      formatExamples('quorate status', 'quorate status --url http://127.0.0.1:8770 -o json'),
    )
    .action((options: ConnectionFlags & OutputFlags) =>
      ends(awaitAndPrint(invocation, options, showStatus(invocation, options))),
    );
}

/** The default of `--min-peers`. It is the minimum fleet size of the Python systems that Quorate replaces. */
const PEERS_MIN = 20;

export function addCheckCommand(
  program: Command,
  invocation: Invocation,
  ends: ExitCallback,
): void {
  addConnectionOptions(program.command('check'), invocation)
    .option('--min-peers <count>', 'least number of alive nodes', parseWholeNumber, PEERS_MIN)
    .option(
      '--expect <names>',
      'nodes that must be alive (default: all except those that left)',
      parseNames,
    )
    .addHelpText(
      'after',
      formatExamples('quorate check', 'quorate check --min-peers 3 --expect node-1,gpu-7'),
    )
    .action((options: CheckOptions & OutputFlags) =>
      ends(awaitAndPrint(invocation, options, checkFleet(invocation, options))),
    );
}
