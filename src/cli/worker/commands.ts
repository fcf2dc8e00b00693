/** Declares `quorate worker`. */
import { type Command, Option } from 'commander';
import { addGossipOptions } from './agent-command.ts';
import { cpus, gpus, memory, names, numberFrom, pause, seconds } from '../terminal/arguments.ts';
import { type Ends, examples, tokenOption, urlOption } from '../terminal/declare.ts';
import type { Invocation } from '../terminal/invocation.ts';
import { startWorker, type WorkerOptions } from './worker.ts';

const HELP = `
The command gets the item as JSON on stdin, and its id, type, queue, attempt and fencing token in QUORATE_WORK_ID,
QUORATE_WORK_TYPE, QUORATE_WORK_QUEUE, QUORATE_WORK_ATTEMPT and QUORATE_WORK_TOKEN. If it exits with 0, the item is
completed with the last line of stdout as its result. Otherwise the item fails, and is tried again while attempts are
left. SIGTERM tells the command to stop: the item was cancelled, its time-out passed, its lease was lost, or the worker is stopping.`;

export function addWorkerCommand(program: Command, invocation: Invocation, ends: Ends): void {
  const worker = program
    .command('worker')
    .description('claim work and run a command for each item')
    .argument('<command...>', 'command to run, after --')
    .option('--as <node>', 'name of this node (default: the host name)')
    .option('--queue <names>', 'queues (default: default)', names)
    .option('--type <names>', 'only these types of work', names)
    .option('--capabilities <names>', 'capabilities of this node, with commas between them', names)
    .option('--gpu <model>', 'GPUs of this node, like H100 or 8xH100', gpus)
    .option('--cpus <number>', 'CPUs for work (default: all)', cpus)
    .option('--memory <size>', 'memory for work, like 64GiB (default: all)', memory)
    .option('--slots <count>', 'items at a time, as far as resources allow', numberFrom(1), 1)
    .addOption(
      duration(
        '--lease <duration>',
        'time after which another worker gets the item if this one is silent',
        60,
      ).argParser(seconds),
    )
    .addOption(duration('--drain <duration>', 'time for commands to finish after SIGTERM', 15))
    .addOption(duration('--grace <duration>', 'time between SIGTERM and SIGKILL for a command', 10))
    .addHelpText('after', HELP)
    .addHelpText(
      'after',
      examples(
        'quorate worker -- python3 train.py',
        'quorate worker --gpu 8xH100 --slots 8 --capabilities cuda12 -- ./run.sh --fast',
      ),
    );
  worker.addOption(urlOption(invocation)).addOption(tokenOption(invocation));
  addGossipOptions(worker);
  worker.action(() => {
    const words = worker.processedArgs[0] as readonly string[];
    return ends(startWorker(invocation, worker.opts<WorkerOptions>(), words));
  });
}

function duration(flags: string, description: string, byDefault: number): Option {
  return new Option(flags, description).argParser(pause).default(byDefault, `${byDefault}s`);
}
