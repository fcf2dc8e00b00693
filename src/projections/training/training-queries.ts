/** Queries for training configurations. */
import { type Page, pageOfRows, type PageRequest } from '../tables/page.ts';
import type { WorkView } from '../work-queue/queries.ts';
import { type Thresholds, thresholdsIn, TRAINING, type TrainingRow } from './training-table.ts';
import {
  dueAt,
  newGames,
  priorityOf,
  stateOf,
  type TablesAt,
  type TrainingState,
} from './trigger.ts';

export interface TrainingView extends Omit<
  TrainingRow,
  'trained_games' | 'run_games' | 'requires'
> {
  readonly requires: WorkView['requires'];
  readonly state: TrainingState;
  readonly new_games: number;
  /** The priority that a run would get if it were triggered now. */
  readonly priority: number;
  /** The time at which the next run is due without further reports, or null if waiting alone triggers no run. */
  readonly due_at: number | null;
  readonly thresholds: Thresholds;
}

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
