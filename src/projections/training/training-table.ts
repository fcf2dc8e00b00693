/** Tables for training configurations and for the thresholds that apply to all of them. */
import { z } from 'zod';
import { assert } from '../../base/assert.ts';
import type { ReadonlyTables, WritableTables } from '../state-machine/projection.ts';
import { STORED_REQUIREMENTS } from '../work-queue/items/work-row.ts';
import { countedColumns } from '../tables/row-bytes.ts';
import { CHANGED_INDEX, COUNT, IDENTIFIER, TIME, timeWhen } from '../state-machine/fields.ts';
import { JSON_OBJECT } from '../work-queue/items/work-item.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';

/** The rules version that introduced training. */
export const TRAINING_SINCE = 2;

/** The maximum number of configurations. The leader scans all of them on each check for due duties. */
export const CONFIGS_MAX = 256;
export const GAMES_MAX = 1_000_000_000;
export const ELO_MAX = 1_000_000;
const HOUR_MS = 3_600_000;

/** A configuration name. It is part of a run's id, so it must be short and contain no colon. */
export const CONFIG = z
  .string()
  .regex(/^[A-Za-z0-9._-]{1,64}$/)
  .describe('The name of a training configuration, such as `hex8_2p`.');

export const TRAINING = defineTable({
  name: 'training',
  key: (row) => row.config,
  columns: {
    config: CONFIG,
    queue: IDENTIFIER.describe('The queue that runs are added to.'),
    requires: STORED_REQUIREMENTS.describe('What a worker needs to claim a run.'),
    parameters: JSON_OBJECT.describe('Passed on in the `config` of each run.'),
    games: COUNT.describe('All games that were reported.'),
    // A failed run consumes no games.
    trained_games: COUNT.describe('`games` when the last completed run was triggered.'),
    fresh_at: timeWhen('the last run was completed, or else the configuration was added'),
    work_id: z.string().nullable().describe('The newest run.'),
    triggered_at: TIME.nullable().describe('When the newest run was triggered.'),
    run_games: COUNT.describe('`games` when the newest run was triggered.'),
    completed_runs: COUNT.describe('Runs that were completed.'),
    stagnant_runs: COUNT.describe('Runs in a row that gained too little.'),
    candidate: z
      .object({ model: z.string().nullable().describe('Its name, if the run gave one.') })
      .nullable()
      .describe('The model of a completed run that waits for its rating.'),
    model: z.string().nullable().describe('The promoted model.'),
    elo: z.int().nullable().describe('The rating of the promoted model.'),
    changed_index: CHANGED_INDEX.describe('The ETag. Reports and runs do not change it.'),
  },
  since: TRAINING_SINCE,
  indexes: { by_name: [] },
  heavy: countedColumns('requires', 'parameters'),
});
export type TrainingRow = RowOf<typeof TRAINING>;

export function trainingRow(tables: ReadonlyTables, config: string): TrainingRow {
  const row = tables.of(TRAINING).get(config);
  assert(row !== undefined, 'a fact names a configuration that exists', config);
  return row;
}

export function changeTraining(
  tables: WritableTables,
  config: string,
  columns: Partial<TrainingRow>,
): void {
  tables.of(TRAINING).put({ ...trainingRow(tables, config), ...columns });
}

/** Returns the `unique_key` of a configuration's runs, which is also the prefix of their ids. */
export function runKey(config: string): string {
  return `training:${config}`;
}

export const THRESHOLDS = z.object({
  min_games: z.int().min(1).describe('New games that trigger a run.'),
  interval_ms: z.int().min(1).describe('The least time between two triggers of a configuration.'),
  stale_ms: z.int().min(1).describe('The age of a model at which one new game triggers a run.'),
  min_elo_gain: z
    .int()
    .min(0)
    .describe('The gain that promotes a model. A run with less is stagnant.'),
  max_stagnant_runs: z.int().min(1).describe('Stagnant runs in a row that pause training.'),
});
export type Thresholds = Readonly<z.output<typeof THRESHOLDS>>;

/** Changing these defaults requires a new rules version, because command outcomes depend on them. */
export const DEFAULT_THRESHOLDS: Thresholds = {
  min_games: 1000,
  interval_ms: HOUR_MS,
  stale_ms: 24 * HOUR_MS,
  min_elo_gain: 10,
  max_stagnant_runs: 3,
};

export const TRAINING_THRESHOLDS = defineTable({
  name: 'training_thresholds',
  key: () => 'thresholds',
  columns: THRESHOLDS.shape,
  since: TRAINING_SINCE,
});

export function thresholdsIn(tables: ReadonlyTables): Thresholds {
  return tables.of(TRAINING_THRESHOLDS).get('thresholds') ?? DEFAULT_THRESHOLDS;
}
