/**
 * `quorate training …` reports games and ratings for training configurations, and shows why a run is or is not
 * triggered.
 */
import { type Command, InvalidArgumentError } from 'commander';
import type { Training, TrainingReport } from '../../client/calls/training-calls.ts';
import { type JsonObject, parseJsonObject, parseWholeNumber } from '../terminal/arguments.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import { type ExitCallback, formatExamples } from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';
import { formatRelativeTime, formatNumber } from '../terminal/layout.ts';
import type { Report } from '../terminal/report.ts';
import { setServiceAction, type Service, type CommandContext } from '../terminal/connection.ts';
import {
  formatFields,
  listCall,
  listReport,
  type ListFlags,
  addListOptions,
} from '../terminal/listing.ts';
import { addResourceOptions, requirementsOf, type ResourceFlags } from './resource-options.ts';
import { formatRequirements } from './work.ts';
import {
  writeCall,
  addWriteOptions,
  type WriteFlags,
  writeReport,
} from '../terminal/write-options.ts';

export function addTrainingCommands(
  program: Command,
  invocation: Invocation,
  ends: ExitCallback,
): void {
  const training = program.command('training');
  for (const declare of [addReading, addWriting]) declare(training, { invocation, ends });
}

function addReading(training: Command, surroundings: CommandContext): void {
  const list = addListOptions(training.command('list', { isDefault: true }))
    .description('list the configurations; `quorate training` alone does the same')
    .addHelpText('after', formatExamples('quorate training'));
  setServiceAction(list, surroundings, listAll);
  const show = training
    .command('show')
    .description('show a configuration, and what its next run waits for')
    .argument('<config>')
    .addHelpText('after', formatExamples('quorate training show hex8_2p'));
  setServiceAction(show, surroundings, showOne);
}

function addWriting(training: Command, surroundings: CommandContext): void {
  const declared = (name: string, description: string, options = ''): Command =>
    addWriteOptions(training.command(name))
      .description(description)
      .argument('<config>')
      .addHelpText('after', formatExamples(`quorate training ${name} hex8_2p ${options}`.trim()));
  const reporting = declared('report', 'add finished games, or rate the last run', '--games 250')
    .option('--games <count>', 'games finished since your last report', parseWholeNumber)
    .option(
      '--elo <rating>',
      'rating of the last run if it has none, else of the promoted model',
      rating,
    );
  setServiceAction(reporting, surroundings, report);
  const configuring = addResourceOptions(
    declared(
      'configure',
      'describe future runs; what is left out goes back to its default',
      '--gpu 8xH100',
    ),
  )
    .option('--queue <queue>', 'queue that runs are added to')
    .option('--parameters <json>', 'passed on in the config of each run', parseJsonObject);
  setServiceAction(configuring, surroundings, configure);
  setServiceAction(declared('resume', 'end the pause after stagnant runs'), surroundings, resume);
  setServiceAction(
    declared('delete', 'forget a configuration with its games and rating'),
    surroundings,
    remove,
  );
}

function rating(text: string): number {
  if (/^-?\d+(?:\.\d+)?$/.test(text)) return Number(text);
  throw new InvalidArgumentError('write a number like 1500.');
}

function listAll(service: Service, options: ListFlags): Promise<Report> {
  return listReport(service, service.client.training.each(listCall(service, options)), options, {
    none: 'there are no training configurations; `quorate training report` adds one',
    titles: ['CONFIG', 'STATE', 'NEW GAMES', 'RUNS', 'ELO', 'MODEL', 'NEXT RUN'],
    alignments: ['left', 'left', 'right', 'right', 'right'],
    row: ({ config, state, new_games, completed_runs, elo, model, due_at }) => [
      config,
      state,
      formatNumber(new_games),
      formatNumber(completed_runs),
      String(elo ?? '-'),
      model ?? '-',
      due_at === null ? '-' : formatRelativeTime(due_at, service.now),
    ],
  });
}

const REASONS: Readonly<Record<Training['state'], (training: Training) => string>> = {
  running: () => 'a run waits for a worker, or has one',
  paused: ({ config }) => `too many stagnant runs; \`quorate training resume ${config}\` goes on`,
  rate_limited: () => 'the last run was triggered too recently',
  collecting: ({ new_games, thresholds }) =>
    `${formatNumber(new_games)} of ${formatNumber(thresholds.min_games)} new games`,
  queue_full: ({ queue }) => `the queue ${queue} takes no more work`,
  ready: () => 'a run is about to be triggered',
};

async function showOne(
  { client, call, screen, now }: Service,
  _options: object,
  config: string,
): Promise<Report> {
  const data = await client.training.get(config, call);
  if (data === undefined)
    throw new CommandError(
      EXIT.finding,
      `there is no training configuration ${config}; \`quorate training list\` shows those that exist`,
    );
  const lines = formatFields(screen, [
    ['config', config],
    ['state', `${data.state}: ${REASONS[data.state](data)}`],
    ['next run', data.due_at === null ? undefined : formatRelativeTime(data.due_at, now)],
    ['games', `${formatNumber(data.games)}, of which ${formatNumber(data.new_games)} are new`],
    [
      'runs',
      `${formatNumber(data.completed_runs)} completed, ${data.stagnant_runs} stagnant in a row`,
    ],
    ['last run', textOf(data.work_id)],
    ['model', textOf(data.model)],
    ['elo', textOf(data.elo)],
    ['candidate', data.candidate === null ? undefined : 'the last run waits for its rating'],
    ['queue', data.queue],
    ['requires', formatRequirements(data.requires)],
    ['parameters', JSON.stringify(data.parameters)],
  ]);
  return { exit: EXIT.fine, data, lines };
}

function textOf(value: string | number | null): string {
  return String(value ?? '');
}

async function report(
  service: Service,
  options: WriteFlags & TrainingReport,
  config: string,
): Promise<Report> {
  const { games, elo } = options;
  if (games === undefined && elo === undefined)
    throw new CommandError(EXIT.usage, 'there is nothing to report; give --games or --elo');
  const data = await service.client.training.report(
    config,
    { games, elo },
    writeCall(service, options),
  );
  return writeReport(data, `the report for ${config} is counted`);
}

type ConfigureFlags = WriteFlags &
  ResourceFlags & { readonly queue?: string; readonly parameters?: JsonObject };

async function configure(
  service: Service,
  options: ConfigureFlags,
  config: string,
): Promise<Report> {
  // The cast is safe because the value was parsed from JSON.
  const parameters = options.parameters as Training['parameters'] | undefined;
  const setup = { queue: options.queue, parameters, requires: requirementsOf(options) };
  const data = await service.client.training.configure(config, setup, writeCall(service, options));
  return writeReport(data, `future runs of ${config} are configured`);
}

async function resume(service: Service, options: WriteFlags, config: string): Promise<Report> {
  const data = await service.client.training.resume(config, writeCall(service, options));
  return writeReport(data, `training of ${config} goes on`);
}

async function remove(service: Service, options: WriteFlags, config: string): Promise<Report> {
  const data = await service.client.training.delete(config, writeCall(service, options));
  return writeReport(data, `${config} is deleted`);
}
