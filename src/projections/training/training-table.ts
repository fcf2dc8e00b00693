/** Tables for training configurations and for the thresholds that apply to all of them. */
import { z } from 'zod';
import { assert } from '../../base/assert.ts';
import type { ReadonlyTables, WritableTables } from '../state-machine/projection.ts';
import type { TableDefinition } from '../tables/table.ts';
import type { Json, Requirements } from '../work-queue/items/work-item.ts';
import { countedColumns } from '../tables/row-bytes.ts';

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

export interface TrainingRow {
  readonly config: string;
  /** The queue to which runs are added. */
  readonly queue: string;
  readonly requires: Requirements;
  readonly parameters: Json;
  readonly games: number;
  /** The value of `games` when the last completed run was triggered. A failed run consumes no games. */
  readonly trained_games: number;
  /** The completion time of the last completed run, or the creation time of the configuration if there is none. */
  readonly fresh_at: number;
  /**
   * The id of the newest run. `triggered_at` is its trigger time, and `run_games` the value of `games` at that time.
   */
  readonly work_id: string | null;
  readonly triggered_at: number | null;
  readonly run_games: number;
  readonly completed_runs: number;
  readonly stagnant_runs: number;
  /** The model of a completed run that has no rating yet. */
  readonly candidate: { readonly model: string | null } | null;
  /** The promoted model. `elo` is its rating. */
  readonly model: string | null;
  readonly elo: number | null;
  /** Updated by operator commands only, not by reports or runs. */
  readonly changed_index: number;
}

export const TRAINING: TableDefinition<TrainingRow> = {
  name: 'training',
  key: (row) => row.config,
  columns: [
    'config',
    'queue',
    'requires',
    'parameters',
    'games',
    'trained_games',
    'fresh_at',
    'work_id',
    'triggered_at',
    'run_games',
    'completed_runs',
    'stagnant_runs',
    'candidate',
    'model',
    'elo',
    'changed_index',
  ],
  since: 2,
  indexes: { by_name: [] },
  heavy: countedColumns('requires', 'parameters'),
};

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

export const TRAINING_THRESHOLDS: TableDefinition<Thresholds> = {
  name: 'training_thresholds',
  key: () => 'thresholds',
  columns: ['min_games', 'interval_ms', 'stale_ms', 'min_elo_gain', 'max_stagnant_runs'],
  since: 2,
};

export function thresholdsIn(tables: ReadonlyTables): Thresholds {
  return tables.of(TRAINING_THRESHOLDS).get('thresholds') ?? DEFAULT_THRESHOLDS;
}
