/** Declares `quorate work …`. */
import type { Command } from 'commander';
import {
  parseJsonObject,
  parseNames,
  parseSeconds,
  parseWholeNumber,
} from '../terminal/arguments.ts';
import { type ExitCallback, formatExamples } from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';
import { setServiceAction, type CommandContext } from '../terminal/connection.ts';
import { addListOptions } from '../terminal/listing.ts';
import { setListAction } from '../terminal/watchable-list.ts';
import { addLogsCommand } from './logs-command.ts';
import { addResourceOptions } from './resource-options.ts';
import { declareAdd } from './work-add.ts';
import { addBulkOptions } from './work-bulk.ts';
import { addFilterOptions } from './work-filters.ts';
import { declareWait } from './work-wait.ts';
import {
  cancelWork,
  claimWork,
  completeWork,
  explainWork,
  failWork,
  listWork,
  retryWork,
  showWork,
} from './work.ts';
import { addWriteOptions } from '../terminal/write-options.ts';

export function addWorkCommands(
  program: Command,
  invocation: Invocation,
  ends: ExitCallback,
): void {
  const work = program.command('work');
  const surroundings = { invocation, ends };
  for (const declare of [declareAdd, claim, finish, list, declareWait, addLogsCommand, operate])
    declare(work, surroundings);
}

function claim(work: Command, surroundings: CommandContext): void {
  const command = addResourceOptions(addWriteOptions(work.command('claim')))
    .description('claim work for a node; the options for resources say what is free there')
    .argument('[work-id]', 'claim only this item')
    .requiredOption('--as <node>', 'name of the node that claims')
    .option('--queue <names>', 'queues (default: default)', parseNames)
    .option('--type <names>', 'only these types of work', parseNames)
    .option('--max <count>', 'items to claim, up to 100 (default: 1)', parseWholeNumber)
    .option(
      '--lease <duration>',
      'time until the claim expires unless it is extended',
      parseSeconds,
    )
    .option('--wait <duration>', 'wait for work, up to 60s', parseSeconds)
    .addHelpText(
      'after',
      formatExamples(
        'quorate work claim --as gpu-7 --gpu 8xH100 --lease 5m',
        'quorate work claim --as gpu-7 --wait 60s -o json',
      ),
    );
  setServiceAction(command, surroundings, claimWork);
}

const TOKEN = ['<fencing-token>', 'the token that the claim printed', parseWholeNumber] as const;

function finish(work: Command, surroundings: CommandContext): void {
  const complete = addWriteOptions(work.command('complete'))
    .description('report that a claimed item is done')
    .argument('<work-id>')
    .argument(...TOKEN)
    .option('--result <json>', 'result, a JSON object', parseJsonObject)
    .addHelpText(
      'after',
      formatExamples('quorate work complete w1 3 --result \'{"loss": "0.12"}\''),
    );
  setServiceAction(complete, surroundings, completeWork);
  const fail = addWriteOptions(work.command('fail'))
    .description('report that a claimed item failed; it is tried again while attempts are left')
    .argument('<work-id>')
    .argument(...TOKEN)
    .option('--error <text>', 'what went wrong')
    .option('--no-retry', 'do not try it again')
    .option('--delay <duration>', 'time until the next attempt', parseSeconds)
    .addHelpText(
      'after',
      formatExamples("quorate work fail w1 3 --error 'out of memory' --delay 5m"),
    );
  setServiceAction(fail, surroundings, failWork);
}

function list(work: Command, surroundings: CommandContext): void {
  const some = addFilterOptions(addListOptions(work.command('list')))
    .description('list items of work')
    .option('--newest', 'newest first (default: by queue, and then oldest first)')
    .addHelpText(
      'after',
      formatExamples(
        'quorate work list --status running',
        'quorate work list --status failed,cancelled --prefix sweep- --newest',
        'quorate work list --holder gpu-7 -o json',
        'quorate work list --status failed --watch',
      ),
    );
  setListAction(some, surroundings, listWork);
  const show = work
    .command('show')
    .description('show everything about an item')
    .argument('<work-id>')
    .addHelpText('after', formatExamples('quorate work show w1'));
  setServiceAction(show, surroundings, showWork);
  const explain = work
    .command('explain')
    .description('show every reason why an item waits, each with its remedy')
    .argument('<work-id>')
    .addHelpText('after', formatExamples('quorate work explain w1'));
  setServiceAction(explain, surroundings, explainWork);
}

function operate(work: Command, surroundings: CommandContext): void {
  const cancel = addBulkOptions(addWriteOptions(work.command('cancel')))
    .description('cancel an item, or all that match; a node that works on one is told to stop')
    .option('--reason <text>', 'reason, for people')
    .addHelpText(
      'after',
      formatExamples(
        "quorate work cancel w1 --reason 'wrong data'",
        'quorate work cancel --prefix sweep- --status waiting --dry-run',
      ),
    );
  setServiceAction(cancel, surroundings, cancelWork);
  const retry = addBulkOptions(addWriteOptions(work.command('retry')))
    .description(
      'offer an item again that failed, timed out or was cancelled, or all that match; cancelled ones only with --status cancelled',
    )
    .option('--not-on <names>', 'nodes that may not claim it', parseNames)
    .addHelpText(
      'after',
      formatExamples(
        'quorate work retry w1 --not-on gpu-7',
        'quorate work retry --status failed --holder gpu-7 --yes',
      ),
    );
  setServiceAction(retry, surroundings, retryWork);
}
