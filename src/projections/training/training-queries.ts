/** Queries for training configurations. */
import { z } from 'zod';
import { type Page, pageOfRows, type PageRequest } from '../tables/page.ts';
import { RequirementsView } from '../work-queue/items/work-row.ts';
import { COUNT, TIME } from '../state-machine/fields.ts';
import { THRESHOLDS, thresholdsIn, TRAINING, type TrainingRow } from './training-table.ts';
import {
  dueAt,
  newGames,
  priorityOf,
  stateOf,
  type TablesAt,
  TRAINING_STATES,
  type TrainingState,
} from './trigger.ts';

export const Training = TRAINING.schema
  .omit({ trained_games: true, run_games: true })
  .extend({
    requires: RequirementsView,
    state: z
      .enum(TRAINING_STATES)
      .describe('Why no run is triggered; `ready`: one is about to be.'),
    new_games: COUNT.describe('Games that no completed run has used.'),
    priority: COUNT.describe('The priority that a run would get now.'),
    due_at: TIME.nullable().describe(
      'When the next run comes without further reports; null: time alone brings none.',
    ),
    thresholds: THRESHOLDS.describe('The settings in force.'),
  })
  .meta({ id: 'Training', description: 'A configuration that models are trained for.' });
export type TrainingView = Readonly<z.output<typeof Training>>;

export function trainingView(now: TablesAt, config: string): TrainingView | undefined {
  const row = now.tables.of(TRAINING).get(config);
  return row && viewOf(row, now);
}

export function listTraining(now: TablesAt, page: PageRequest): Page<TrainingView> {
  const { rows, next } = pageOfRows(
    now.tables.of(TRAINING),
    { index: 'by_name', prefix: [] },
    page,
  );
  return { rows: rows.map((row) => viewOf(row, now)), next };
}

const WAITING: ReadonlySet<TrainingState> = new Set(['rate_limited', 'collecting']);

function viewOf(row: TrainingRow, now: TablesAt): TrainingView {
  const { trained_games: _trained, run_games: _run, ...shown } = row;
  const { min_gpu_power_milli, ...amounts } = row.requires;
  const thresholds = thresholdsIn(now.tables);
  const [state, due] = [stateOf(row, now), dueAt(row, thresholds)];
  const due_at = WAITING.has(state) && Number.isFinite(due) ? due : null;
  return {
    ...shown,
    requires: { min_gpu_power: min_gpu_power_milli / 1000, ...amounts },
    state,
    new_games: newGames(row),
    priority: priorityOf(row, now),
    due_at,
    thresholds,
  };
}
