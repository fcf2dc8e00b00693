/**
 * The training projection. Workers report the games that they played, and the leader adds a work item of type
 * `training` when a run is due.
 *
 * ```
 *  report_training ─▶ enough games, or a stale model ─▶ training_triggered ─▶ work ─▶ completed {elo}
 *                                                                                      ├─ gained: promoted
 *                                              resume_training ◀─ paused ◀─ too often ─┴─ stagnant
 * ```
 */
import { z } from 'zod';
import { type RefusalReason, refuse, refuseFor } from '../state-machine/outcome.ts';
import {
  command,
  type Decision,
  type Due,
  type Duty,
  type FoldsOf,
  type Moment,
  NOTHING_DUE,
  projection,
  type ReadonlyTables,
  type RuleContext,
} from '../state-machine/projection.ts';
import { bytesOf } from '../tables/row-bytes.ts';
import { announceItem } from '../webhooks/outbox.ts';
import { addWork } from '../work-queue/add-work.ts';
import { NO_REQUIREMENTS, WORK_ITEM, type WorkItem } from '../work-queue/items/work-item.ts';
import { COUNT, IDENTIFIER } from '../state-machine/fields.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';
import { ELO, rateModel, roundElo } from './runs.ts';
import {
  changeTraining,
  CONFIG,
  CONFIGS_MAX,
  GAMES_MAX,
  runKey,
  THRESHOLDS,
  thresholdsIn,
  TRAINING,
  TRAINING_SINCE,
  TRAINING_THRESHOLDS,
  type TrainingRow,
  trainingRow,
} from './training-table.ts';
import { dueAt, newGames, priorityOf, stateOf } from './trigger.ts';

const PARAMETER_BYTES_MAX = 16 * 1024;

const COLUMN = TRAINING.schema.shape;

const NAMED = z.strictObject({ config: CONFIG });
type Named = z.output<typeof NAMED>;

export const REPORT = NAMED.extend({
  games: z
    .int()
    .min(0)
    .max(GAMES_MAX)
    .default(0)
    .describe('Games finished since the last report of this caller. Reports add up.'),
  elo: ELO.nullable()
    .default(null)
    .describe('The rating of the last run, if it has none yet; else of the promoted model.'),
});

export const SETUP = NAMED.extend({
  queue: COLUMN.queue.default('default'),
  requires: WORK_ITEM.shape.requires.describe('What a worker needs to claim a run.'),
  parameters: COLUMN.parameters
    .refine(
      (value) => bytesOf(value) <= PARAMETER_BYTES_MAX,
      'it is too large; send at most 16 KiB',
    )
    .default({}),
});

const TRIGGER = NAMED.extend({
  games: COLUMN.games,
  // The field must be named `items`, because the fold of `work_added` reads the item from the command.
  items: z.array(WORK_ITEM).length(1).describe('The run.'),
});

const FACTS = {
  training_config_added: fact('A training configuration was added.', NAMED.shape),
  training_configured: fact('A configuration got the settings in the command.', NAMED.shape),
  training_reported: fact('Games or a rating were reported for a configuration.', {
    config: CONFIG,
    games: COUNT.describe('The games that this report adds.'),
    elo: COLUMN.elo.describe('The reported rating, rounded; null: none.'),
  }),
  training_triggered: fact('A training run was triggered.', {
    config: CONFIG,
    work_id: IDENTIFIER.describe('The item of the run.'),
    games: COLUMN.games,
    priority: COUNT.describe('The priority of the run.'),
  }),
  training_resumed: fact('The count of stagnant runs was reset, which ends a pause.', NAMED.shape),
  training_deleted: fact('A training configuration was deleted.', NAMED.shape),
  training_thresholds_set: fact('New training thresholds came into force.', THRESHOLDS.shape),
};
type Facts = FactOf<typeof FACTS>;

const TOO_MANY_CONFIGS = {
  code: 'conflict',
  detail: 'there are %s training configurations; delete one first',
  remedy: null,
} as const satisfies RefusalReason;

function emitFact(ctx: RuleContext, change: Facts): undefined {
  ctx.emit(change);
}

/** Emits a fact about a configuration, creating the configuration first if necessary. */
function emitCreatingConfig(ctx: RuleContext, change: Facts & Named): Decision {
  const table = ctx.tables.of(TRAINING);
  const { config } = change;
  if (!table.has(config)) {
    if (table.size >= CONFIGS_MAX)
      return refuseFor(TOO_MANY_CONFIGS, { limit: CONFIGS_MAX }, CONFIGS_MAX);
    ctx.emit<Facts>({ type: 'training_config_added', config });
  }
  return emitFact(ctx, change);
}

function emitIfConfigExists(ctx: RuleContext, change: Facts & Named): Decision {
  const { config } = change;
  if (ctx.tables.of(TRAINING).has(config)) return emitFact(ctx, change);
  return refuse('not-found', `there is no training configuration ${config}`, { config });
}

function trigger(ctx: RuleContext, { config, games, items }: z.output<typeof TRIGGER>): Decision {
  const row = ctx.tables.of(TRAINING).get(config);
  if (row === undefined || stateOf(row, ctx) !== 'ready' || games > row.games)
    return refuse('conflict', `no run of ${config} is due`, { config });
  const item = items[0] as WorkItem;
  const { work_id, priority } = item;
  ctx.emit<Facts>({ type: 'training_triggered', config, work_id, games, priority });
  return addWork(ctx, item);
}

function due(tables: ReadonlyTables, moment: Moment): Due {
  if (tables.of(TRAINING).size === 0) return NOTHING_DUE;
  const { at } = moment;
  const thresholds = thresholdsIn(tables);
  const rows = [...tables.of(TRAINING).select('by_name', [])];
  const ready = rows.filter(
    (row) => dueAt(row, thresholds) <= at && stateOf(row, { tables, at }) === 'ready',
  );
  const next = Math.min(...rows.map((row) => dueAt(row, thresholds)).filter((time) => time > at));
  return {
    duties: ready.map((row) => triggerOf(tables, row, moment)),
    next_at: Number.isFinite(next) ? next : undefined,
  };
}

function triggerOf(tables: ReadonlyTables, row: TrainingRow, { at, token }: Moment): Duty {
  const { config, games, queue, requires, parameters, model, elo } = row;
  const run = {
    work_id: `${runKey(config)}:${token}`,
    work_type: 'training',
    unique_key: runKey(config),
    queue,
    requires,
    priority: priorityOf(row, { tables, at }),
    config: { config, games, new_games: newGames(row), model, elo, parameters },
  };
  return { type: 'training_triggered', data: TRIGGER.parse({ config, games, items: [run] }) };
}

function changed(tables: ReadonlyTables, { config }: Named): number {
  return tables.of(TRAINING).get(config)?.changed_index ?? 0;
}

const OPERATING = { traffic: 'control', since: TRAINING_SINCE, role: 'operator', changed } as const;
const DUTY = { traffic: 'control', since: TRAINING_SINCE, origin: 'duty', role: 'admin' } as const;

const commands = {
  report_training: command({
    summary: 'Report finished games or a rating for a training configuration.',
    traffic: 'data',
    since: TRAINING_SINCE,
    schema: REPORT,
    changed,
    decide: (ctx, { config, games, elo }) =>
      emitCreatingConfig(ctx, {
        type: 'training_reported',
        config,
        games,
        elo: elo === null ? null : roundElo(elo),
      }),
  }),
  configure_training: command({
    ...OPERATING,
    summary: 'Set the queue, the requirements and the parameters of future training runs.',
    whenFull: 'refuse',
    schema: SETUP,
    decide: (ctx, { config }) => emitCreatingConfig(ctx, { type: 'training_configured', config }),
  }),
  resume_training: command({
    ...OPERATING,
    summary: 'Resume training that was paused after stagnant runs.',
    schema: NAMED,
    decide: (ctx, { config }) => emitIfConfigExists(ctx, { type: 'training_resumed', config }),
  }),
  delete_training: command({
    ...OPERATING,
    whenFull: 'accept',
    summary: 'Delete a training configuration. A run that was added stays in its queue.',
    schema: NAMED,
    decide: (ctx, { config }) => emitIfConfigExists(ctx, { type: 'training_deleted', config }),
  }),
  training_triggered: command({
    ...DUTY,
    summary: 'Add a training run, if it is still due.',
    schema: TRIGGER,
    decide: trigger,
  }),
  set_training_thresholds: command({
    ...DUTY,
    summary: 'Put the training settings of the leader in force.',
    schema: THRESHOLDS,
    decide: (ctx, thresholds) => emitFact(ctx, { type: 'training_thresholds_set', ...thresholds }),
  }),
};

const UNTRAINED = {
  queue: 'default',
  requires: NO_REQUIREMENTS,
  parameters: {},
  games: 0,
  trained_games: 0,
  work_id: null,
  triggered_at: null,
  run_games: 0,
  completed_runs: 0,
  stagnant_runs: 0,
  candidate: null,
  model: null,
  elo: null,
} as const;

const folds: FoldsOf<Facts> = {
  training_config_added: (tables, { config }, { at, token }) =>
    tables.of(TRAINING).put({ config, ...UNTRAINED, fresh_at: at, changed_index: token }),
  training_configured: (tables, { config }, { data, token }) => {
    const { queue, requires, parameters } = data as z.output<typeof SETUP>;
    changeTraining(tables, config, { queue, requires, parameters, changed_index: token });
  },
  training_reported: (tables, { config, games, elo }, moment) => {
    const sum = trainingRow(tables, config).games + games;
    changeTraining(tables, config, { games: Math.min(sum, Number.MAX_SAFE_INTEGER) });
    if (elo !== null) rateModel(tables, config, elo, moment);
  },
  training_triggered: (tables, { type, ...data }, moment) => {
    changeTraining(tables, data.config, {
      work_id: data.work_id,
      triggered_at: moment.at,
      run_games: data.games,
    });
    const [run] = (moment.data as z.output<typeof TRIGGER>).items;
    announceItem(tables, (run as WorkItem).queue, { type, data }, moment);
  },
  training_resumed: (tables, { config }, { token }) =>
    changeTraining(tables, config, { stagnant_runs: 0, changed_index: token }),
  training_deleted: (tables, { config }) => tables.of(TRAINING).remove(config),
  training_thresholds_set: (tables, { type: _type, ...thresholds }) =>
    tables.of(TRAINING_THRESHOLDS).put(thresholds),
};

export const training = projection({
  name: 'training',
  summary: 'Games and ratings of training configurations, and the runs that they trigger.',
  tables: [TRAINING, TRAINING_THRESHOLDS],
  commands,
  facts: FACTS,
  folds,
  due,
  refusals: { TOO_MANY_CONFIGS },
});
