/** Declares and implements `quorate work add`. */
import { type Command, Option } from 'commander';
import type { NewWork } from '../../client/client.ts';
import {
  type JsonObject,
  parseJsonObject,
  parseNames,
  parseSeconds,
  parseWholeNumber,
} from '../terminal/arguments.ts';
import { type CommandContext, type Service, setServiceAction } from '../terminal/connection.ts';
import { formatExamples } from '../terminal/declare.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import type { Report } from '../terminal/report.ts';
import { parseTime } from '../terminal/time-argument.ts';
import {
  addWriteOptions,
  factText,
  writeCall,
  type WriteFlags,
  writeReport,
} from '../terminal/write-options.ts';
import { addResourceOptions, requirementsOf, type ResourceFlags } from './resource-options.ts';
import type { FileFlags, Submitted } from './submit/submit.ts';
import { waitForWork } from './work-wait.ts';

const FILE_HELP = `
The columns of a file, or the fields of its objects, are named like the options above or the fields of the API: id, queue,
gpu, after, max_attempts and so on. The column config.lr fills one member of config. Options are defaults for all rows.
Rows that were added before are skipped, so an interrupted command can be repeated. To add rows without ids once more,
pass a new --key.`;

export function declareAdd(work: Command, surroundings: CommandContext): void {
  const command = addItemOptions(addResourceOptions(addWriteOptions(work.command('add'))))
    .option('--file <file>', 'add the items of this file of CSV, JSON or JSON lines; - is stdin')
    .addOption(
      new Option(
        '--decimal <mark>',
        'decimal mark of a CSV file (default: as its cells show)',
      ).choices(['point', 'comma']),
    )
    .addOption(
      new Option('--dry-run', 'check the file and print its items, but add nothing').conflicts([
        'wait',
        'waitTimeout',
      ]),
    )
    .option(
      '--wait',
      'wait until the items have ended; the exit code is 0 only if all are completed',
    )
    .option(
      '--wait-timeout <duration>',
      'wait at most this long, then end with exit code 124',
      parseSeconds,
    )
    .addHelpText('after', FILE_HELP)
    .addHelpText(
      'after',
      formatExamples(
        'quorate work add w1 --type training --config \'{"steps": 100}\'',
        'quorate work add --gpu 8xH100 --memory 64GiB --priority 80 --after w1',
        'quorate work add --config @run.json --wait',
        'quorate work add --file sweep.csv --queue training --gpu H100',
      ),
    );
  setServiceAction(command, surroundings, addWork);
}

function addItemOptions(command: Command): Command {
  return command
    .description(
      'add an item, or all items of a file; the options for resources say what an item needs',
    )
    .argument('[work-id]', 'id of the item (default: a new one)')
    .option('--type <name>', 'type of work')
    .option('--queue <name>', 'queue (default: default)')
    .option('--priority <number>', '0 to 100, higher first (default: 50)', parseWholeNumber)
    .option(
      '--config <json>',
      'configuration for the worker: a JSON object, or @FILE to read one',
      parseJsonObject,
    )
    .option('--after <work-ids>', 'items that must be completed first', parseNames)
    .addOption(
      new Option(
        '--on-dependency-failure <act>',
        'if such an item ends without being completed: wait for its retry, run anyway, or fail',
      ).choices(['wait', 'run', 'fail']),
    )
    .option('--not-before <time>', 'earliest start, like 2030-01-31T08:00Z', parseTime)
    .option('--attempts <count>', 'attempts before the item is dead (default: 3)', parseWholeNumber)
    .option(
      '--timeout <duration>',
      'time limit of an attempt, even if its lease is extended',
      parseSeconds,
    )
    .option('--on-node <name>', 'the only node that may claim it')
    .option('--not-on <names>', 'nodes that may not claim it', parseNames)
    .option('--unique-key <key>', 'refuse the item if an unfinished one has this key')
    .option(
      '--group-key <key>',
      'group of the item; groups take turns, so that none blocks the others',
    );
}

interface AddFlags extends ResourceFlags, WriteFlags, Partial<FileFlags> {
  readonly type?: string;
  readonly queue?: string;
  readonly priority?: number;
  readonly config?: JsonObject;
  readonly after?: readonly string[];
  readonly onDependencyFailure?: NewWork['on_dependency_failure'];
  readonly notBefore?: number;
  readonly attempts?: number;
  readonly timeout?: number;
  readonly onNode?: string;
  readonly notOn?: readonly string[];
  readonly uniqueKey?: string;
  readonly groupKey?: string;
  readonly wait?: boolean;
  readonly waitTimeout?: number;
}

async function addWork(service: Service, adding: AddFlags, id?: string): Promise<Report> {
  const { report, ids } = await (adding.file === undefined ? addOne : addFile)(service, adding, id);
  if (!wantsWait(adding, report)) return report;
  // The result is that of the wait. The ids are shown first, in case it is interrupted.
  for (const line of report.lines) service.screen.printStderr(line);
  return waitForWork(service, { timeout: adding.waitTimeout }, ids);
}

function wantsWait({ wait, waitTimeout }: AddFlags, { exit }: Report): boolean {
  return exit === EXIT.fine && (wait === true || waitTimeout !== undefined);
}

async function addOne(service: Service, adding: AddFlags, id?: string): Promise<Submitted> {
  if ((adding.dryRun ?? adding.decimal) !== undefined)
    throw new CommandError(EXIT.usage, '--dry-run and --decimal need --file');
  const data = await service.client.work.add(itemOf(adding, id), writeCall(service, adding));
  const report = writeReport(data, `${data.work_id} is ${factText(data, 'status') ?? 'added'}`);
  return { report, ids: [data.work_id] };
}

async function addFile(service: Service, adding: AddFlags, id?: string): Promise<Submitted> {
  if (id !== undefined)
    throw new CommandError(
      EXIT.usage,
      'give an id or --file, not both; a file has its ids in the column id',
    );
  const { submitFile } = await import('./submit/submit.ts');
  return submitFile(service, adding as FileFlags, itemOf(adding, undefined));
}

/** Builds the item to add. Omitted options get the service's defaults. */
function itemOf(adding: AddFlags, work_id: string | undefined): NewWork {
  const { type, queue, priority, config, after, notBefore, attempts, timeout } = adding;
  return {
    ...(work_id !== undefined && { work_id }),
    work_type: type,
    queue,
    priority,
    ...(config !== undefined && { config }),
    depends_on: after,
    on_dependency_failure: adding.onDependencyFailure,
    not_before: notBefore,
    max_attempts: attempts,
    timeout_seconds: timeout,
    requires: requirementsOf(adding),
    excluded_nodes: adding.notOn,
    target_node: adding.onNode,
    unique_key: adding.uniqueKey,
    group_key: adding.groupKey,
  };
}
