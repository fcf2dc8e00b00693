/** Declares `quorate work logs`. */
import type { Command } from 'commander';
import { integerParser, parseWholeNumber } from '../terminal/arguments.ts';
import { type CommandContext, withService } from '../terminal/connection.ts';
import { addConnectionOptions, formatExamples } from '../terminal/declare.ts';
import { type LogsFlags, printLogs } from './work-logs.ts';

const LOGS_HELP = `
The output is read from the disk of the worker that ran the attempt, so that worker must be running. It has stdout and
stderr together, as plain text. Remarks go to stderr. The exit code says whether the output could be read, and not
whether the item succeeded.`;

export function addLogsCommand(work: Command, { invocation, ends }: CommandContext): void {
  addConnectionOptions(work.command('logs'), invocation)
    .description('show the output of an item that `quorate worker` runs or has run')
    .argument('<work-id>')
    .option(
      '-f, --follow',
      'wait for more output, also of later attempts, until the item has ended',
    )
    .option(
      '--attempt <number>',
      'the attempt, counting every claim of the item from 1 (default: the newest)',
      integerParser(1),
    )
    .option('--tail <lines>', 'start this many lines before the end', parseWholeNumber)
    .addHelpText('after', LOGS_HELP)
    .addHelpText(
      'after',
      formatExamples('quorate work logs w1 -f', 'quorate work logs w1 --attempt 1 --tail 50'),
    )
    .action((work_id: string, flags: LogsFlags) =>
      ends(withService(invocation, flags, (service) => printLogs(service, flags, work_id))),
    );
}
