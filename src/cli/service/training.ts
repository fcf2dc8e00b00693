/**
 * `quorate training …` reports games and ratings for training configurations, and shows why a run is or is not
 * triggered.
 */
import { type Command, InvalidArgumentError } from 'commander';
import type { Training, TrainingReport } from '../../client/training-calls.ts';
import { type JsonObject, jsonObject, wholeNumber } from '../terminal/arguments.ts';
import { CommandFault, EXIT } from '../terminal/exit.ts';
import { type Ends, examples } from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';
import { fromNow, grouped } from '../terminal/layout.ts';
import type { Report } from '../terminal/report.ts';
import { acts, type Service, type Surroundings } from '../terminal/connection.ts';
import { factLines, listCall, listed, type Listing, lists } from '../terminal/listing.ts';
import { sized } from './work-commands.ts';
import { requiredWords, requirementsOf, type Requiring } from './work.ts';
import { writeCall, writes, type Writing, written } from '../terminal/writing.ts';

export function addTrainingCommands(program: Command, invocation: Invocation, ends: Ends): void {
  const training = program
    .command('training')
    .description('report games, and see when models are trained');
  for (const declare of [addReading, addWriting]) declare(training, { invocation, ends });
}

function addReading(training: Command, surroundings: Surroundings): void {
  const list = lists(training.command('list', { isDefault: true }))
    .description('list the configurations; `quorate training` alone does the same')
    .addHelpText('after', examples('quorate training'));
  acts(list, surroundings, listAll);
  const show = training
    .command('show')
    .description('show a configuration, and what its next run waits for')
    .argument('<config>')
    .addHelpText('after', examples('quorate training show hex8_2p'));
  acts(show, surroundings, showOne);
}

function addWriting(training: Command, surroundings: Surroundings): void {
  const declared = (name: string, description: string, options = ''): Command =>
    writes(training.command(name))
      .description(description)
      .argument('<config>')
      .addHelpText('after', examples(`quorate training ${name} hex8_2p ${options}`.trim()));
  const reporting = declared('report', 'add finished games, or rate the last run', '--games 250')
    .option('--games <count>', 'games finished since your last report', wholeNumber)
    .option(
      '--elo <rating>',
      'rating of the last run if it has none, else of the promoted model',
      rating,
    );
  acts(reporting, surroundings, report);
  const configuring = sized(
    declared(
      'configure',
      'describe future runs; what is left out goes back to its default',
      '--gpu 8xH100',
    ),
  )
    .option('--queue <queue>', 'queue that runs are added to')
    .option('--parameters <json>', 'passed on in the config of each run', jsonObject);
  acts(configuring, surroundings, configure);
  acts(declared('resume', 'end the pause after stagnant runs'), surroundings, resume);
  acts(
    declared('delete', 'forget a configuration with its games and rating'),
    surroundings,
    remove,
  );
}

function rating(text: string): number {
  if (/^-?\d+(?:\.\d+)?$/.test(text)) return Number(text);
  throw new InvalidArgumentError('write a number like 1500.');
}

function listAll(service: Service, options: Listing): Promise<Report> {
  return listed(service, service.client.training.each(listCall(service, options)), options, {
    none: 'there are no training configurations; `quorate training report` adds one',
    titles: ['CONFIG', 'STATE', 'NEW GAMES', 'RUNS', 'ELO', 'MODEL', 'NEXT RUN'],
    alignments: ['left', 'left', 'right', 'right', 'right'],
    row: ({ config, state, new_games, completed_runs, elo, model, due_at }) => [
      config,
      state,
      grouped(new_games),
      grouped(completed_runs),
      String(elo ?? '-'),
      model ?? '-',
      due_at === null ? '-' : fromNow(due_at, service.now),
    ],
  });
}

const REASONS: Readonly<Record<Training['state'], (training: Training) => string>> = {
  running: () => 'a run waits for a worker, or has one',
  paused: ({ config }) => `too many stagnant runs; \`quorate training resume ${config}\` goes on`,
  rate_limited: () => 'the last run was triggered too recently',
  collecting: ({ new_games, thresholds }) =>
    `${grouped(new_games)} of ${grouped(thresholds.min_games)} new games`,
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
    throw new CommandFault(
      EXIT.finding,
      `there is no training configuration ${config}; \`quorate training list\` shows those that exist`,
    );
  const lines = factLines(screen, [
    ['config', config],
    ['state', `${data.state}: ${REASONS[data.state](data)}`],
    ['next run', data.due_at === null ? undefined : fromNow(data.due_at, now)],
    ['games', `${grouped(data.games)}, of which ${grouped(data.new_games)} are new`],
    ['runs', `${grouped(data.completed_runs)} completed, ${data.stagnant_runs} stagnant in a row`],
    ['last run', textOf(data.work_id)],
    ['model', textOf(data.model)],
    ['elo', textOf(data.elo)],
    ['candidate', data.candidate === null ? undefined : 'the last run waits for its rating'],
    ['queue', data.queue],
    ['requires', requiredWords(data.requires)],
    ['parameters', JSON.stringify(data.parameters)],
  ]);
  return { exit: EXIT.fine, data, lines };
}

function textOf(value: string | number | null): string {
  return String(value ?? '');
}

async function report(
  service: Service,
  options: Writing & TrainingReport,
  config: string,
): Promise<Report> {
  const { games, elo } = options;
  if (games === undefined && elo === undefined)
    throw new CommandFault(EXIT.usage, 'there is nothing to report; give --games or --elo');
  const data = await service.client.training.report(
    config,
    { games, elo },
    writeCall(service, options),
  );
  return written(data, `the report for ${config} is counted`);
}

type Configuring = Writing &
  Requiring & { readonly queue?: string; readonly parameters?: JsonObject };

async function configure(service: Service, options: Configuring, config: string): Promise<Report> {
  // The cast is safe because the value was parsed from JSON.
  const parameters = options.parameters as Training['parameters'] | undefined;
  const setup = { queue: options.queue, parameters, requires: requirementsOf(options) };
  const data = await service.client.training.configure(config, setup, writeCall(service, options));
  return written(data, `future runs of ${config} are configured`);
}

async function resume(service: Service, options: Writing, config: string): Promise<Report> {
  const data = await service.client.training.resume(config, writeCall(service, options));
  return written(data, `training of ${config} goes on`);
}

async function remove(service: Service, options: Writing, config: string): Promise<Report> {
  const data = await service.client.training.delete(config, writeCall(service, options));
  return written(data, `${config} is deleted`);
}
