/** Declares `quorate work …`. */
import { type Command, Option } from 'commander';
import {
  cpus,
  gpus,
  jsonObject,
  memory,
  names,
  seconds,
  wholeNumber,
} from '../terminal/arguments.ts';
import { type Ends, examples } from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';
import { time } from '../terminal/time-argument.ts';
import { acts, type Surroundings } from '../terminal/connection.ts';
import { lists } from '../terminal/listing.ts';
import {
  addWork,
  cancelWork,
  claimWork,
  completeWork,
  failWork,
  listWork,
  retryWork,
  showWork,
} from './work.ts';
import { writes } from '../terminal/writing.ts';

/** The item statuses of the API. */
export const STATUSES = [
  'scheduled',
  'pending',
  'claimed',
  'running',
  'completed',
  'failed',
  'cancelled',
  'timeout',
  'dead',
] as const;

export function addWorkCommands(program: Command, invocation: Invocation, ends: Ends): void {
  const work = program.command('work').description('add, claim, finish and look up items of work');
  const surroundings = { invocation, ends };
  for (const declare of [add, claim, finish, list, operate]) declare(work, surroundings);
}

/** Adds the resource options, which describe either an item's requirements or a claimer's free resources. */
export function sized(command: Command): Command {
  return command
    .option('--gpu <model>', 'GPUs, like H100 or 8xH100', gpus)
    .option('--cpus <number>', 'CPUs, like 4 or 0.5', cpus)
    .option('--memory <size>', 'memory, like 64GiB', memory)
    .option('--capabilities <names>', 'capabilities, with commas between them', names);
}

function add(work: Command, surroundings: Surroundings): void {
  const command = sized(writes(work.command('add')))
    .description('add an item; the options for resources say what it needs')
    .argument('[work-id]', 'id of the item (default: a new one)')
    .option('--type <name>', 'type of work')
    .option('--queue <name>', 'queue (default: default)')
    .option('--priority <number>', '0 to 100, higher first (default: 50)', wholeNumber)
    .option('--config <json>', 'configuration for the worker, a JSON object', jsonObject)
    .option('--after <work-ids>', 'items that must be completed first', names)
    .addOption(
      new Option(
        '--on-dependency-failure <act>',
        'if such an item ends without being completed: wait for its retry, run anyway, or fail',
      ).choices(['wait', 'run', 'fail']),
    )
    .option('--not-before <time>', 'earliest start, like 2030-01-31T08:00Z', time)
    .option('--attempts <count>', 'attempts before the item is dead (default: 3)', wholeNumber)
    .option(
      '--timeout <duration>',
      'time limit of an attempt, even if its lease is extended',
      seconds,
    )
    .option('--on-node <name>', 'the only node that may claim it')
    .option('--not-on <names>', 'nodes that may not claim it', names)
    .option('--unique-key <key>', 'refuse the item if an unfinished one has this key')
    .option(
      '--group-key <key>',
      'group of the item; groups take turns, so that none blocks the others',
    )
    .addHelpText(
      'after',
      examples(
        'quorate work add w1 --type training --config \'{"steps": 100}\'',
        'quorate work add --gpu 8xH100 --memory 64GiB --priority 80 --after w1',
      ),
    );
  acts(command, surroundings, addWork);
}

function claim(work: Command, surroundings: Surroundings): void {
  const command = sized(writes(work.command('claim')))
    .description('claim work for a node; the options for resources say what is free there')
    .argument('[work-id]', 'claim only this item')
    .requiredOption('--as <node>', 'name of the node that claims')
    .option('--queue <names>', 'queues (default: default)', names)
    .option('--type <names>', 'only these types of work', names)
    .option('--max <count>', 'items to claim, up to 100 (default: 1)', wholeNumber)
    .option('--lease <duration>', 'time until the claim expires unless it is extended', seconds)
    .option('--wait <duration>', 'wait for work, up to 60s', seconds)
    .addHelpText(
      'after',
      examples(
        'quorate work claim --as gpu-7 --gpu 8xH100 --lease 5m',
        'quorate work claim --as gpu-7 --wait 60s -o json',
      ),
    );
  acts(command, surroundings, claimWork);
}

const TOKEN = ['<fencing-token>', 'the token that the claim printed', wholeNumber] as const;

function finish(work: Command, surroundings: Surroundings): void {
  const complete = writes(work.command('complete'))
    .description('report that a claimed item is done')
    .argument('<work-id>')
    .argument(...TOKEN)
    .option('--result <json>', 'result, a JSON object', jsonObject)
    .addHelpText('after', examples('quorate work complete w1 3 --result \'{"loss": "0.12"}\''));
  acts(complete, surroundings, completeWork);
  const fail = writes(work.command('fail'))
    .description('report that a claimed item failed; it is tried again while attempts are left')
    .argument('<work-id>')
    .argument(...TOKEN)
    .option('--error <text>', 'what went wrong')
    .option('--no-retry', 'do not try it again')
    .option('--delay <duration>', 'time until the next attempt', seconds)
    .addHelpText('after', examples("quorate work fail w1 3 --error 'out of memory' --delay 5m"));
  acts(fail, surroundings, failWork);
}

function list(work: Command, surroundings: Surroundings): void {
  const some = lists(work.command('list'))
    .description('list items of work')
    .addOption(new Option('--status <status>', 'only items in this status').choices(STATUSES))
    .option('--queue <name>', 'only items of this queue')
    .option('--holder <node>', 'only items that this node holds')
    .addHelpText(
      'after',
      examples('quorate work list --status pending', 'quorate work list --holder gpu-7 -o json'),
    );
  acts(some, surroundings, listWork);
  const show = work
    .command('show')
    .description('show everything about an item')
    .argument('<work-id>')
    .addHelpText('after', examples('quorate work show w1'));
  acts(show, surroundings, showWork);
}

function operate(work: Command, surroundings: Surroundings): void {
  const cancel = writes(work.command('cancel'))
    .description('cancel an item; if a node works on it, that node is told to stop')
    .argument('<work-id>')
    .option('--reason <text>', 'reason, for people')
    .addHelpText('after', examples("quorate work cancel w1 --reason 'wrong data'"));
  acts(cancel, surroundings, cancelWork);
  const retry = writes(work.command('retry'))
    .description('offer an item again that failed, timed out or was cancelled')
    .argument('<work-id>')
    .option('--not-on <names>', 'nodes that may not claim it', names)
    .addHelpText('after', examples('quorate work retry w1 --not-on gpu-7'));
  acts(retry, surroundings, retryWork);
}
