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

export function declareAdd(work: Command, surroundings: CommandContext): void {
  const command = addResourceOptions(addWriteOptions(work.command('add')))
    .description('add an item; the options for resources say what it needs')
    .argument('[work-id]', 'id of the item (default: a new one)')
    .option('--type <name>', 'type of work')
    .option('--queue <name>', 'queue (default: default)')
    .option('--priority <number>', '0 to 100, higher first (default: 50)', parseWholeNumber)
    .option('--config <json>', 'configuration for the worker, a JSON object', parseJsonObject)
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
    )
    .addHelpText(
      'after',
      formatExamples(
        'quorate work add w1 --type training --config \'{"steps": 100}\'',
        'quorate work add --gpu 8xH100 --memory 64GiB --priority 80 --after w1',
      ),
    );
  setServiceAction(command, surroundings, addWork);
}

interface AddFlags extends ResourceFlags, WriteFlags {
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
}

async function addWork(service: Service, adding: AddFlags, id?: string): Promise<Report> {
  const data = await service.client.work.add(itemOf(adding, id), writeCall(service, adding));
  return writeReport(data, `${data.work_id} is ${factText(data, 'status') ?? 'added'}`);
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
