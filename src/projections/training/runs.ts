/** Tracks training runs, which are work items, by reacting to facts of the work queue. Rates the resulting models. */
import { z } from 'zod';
import type { Moment, ReadonlyTables, WritableTables } from '../state-machine/projection.ts';
import { reactions } from '../state-machine/reactions.ts';
import { announce, announceItem } from '../webhooks/outbox.ts';
import type { Facts as WorkFacts } from '../work-queue/facts.ts';
import { TEXT } from '../work-queue/items/work-item.ts';
import { workRow } from '../work-queue/items/work-table.ts';
import {
  changeTraining,
  ELO_MAX,
  runKey,
  thresholdsIn,
  TRAINING,
  type TrainingRow,
  trainingRow,
} from './training-table.ts';

const RUN_PREFIX = runKey('');
const MODEL_LENGTH_MAX = 256;

export const ELO = z.number().min(-ELO_MAX).max(ELO_MAX);
const ELO_AS_TEXT = z
  .string()
  .regex(/^-?\d{1,6}(?:\.\d+)?$/)
  .transform(Number);

/** The fields read from a worker's result. An invalid field becomes null and never fails the completion. */
const RESULT = z.object({
  model: TEXT.max(MODEL_LENGTH_MAX).nullable().catch(null),
  elo: z.union([ELO, ELO_AS_TEXT]).transform(roundElo).nullable().catch(null),
});

/** Rounds a rating. Adding 0 turns -0 into 0, so that the row is the same after encoding and decoding. */
export function roundElo(elo: number): number {
  return Math.round(elo) + 0;
}

/** Returns the configuration whose newest run is `work_id`, if any. */
function configOf(tables: ReadonlyTables, work_id: string): TrainingRow | undefined {
  if (!work_id.startsWith(RUN_PREFIX)) return undefined;
  const row = tables.of(TRAINING).get(work_id.slice(RUN_PREFIX.length, work_id.lastIndexOf(':')));
  return row?.work_id === work_id ? row : undefined;
}

/** They read the row of the item, so they must run before the fact's own fold. */
export const RUN_REACTIONS = reactions<WorkFacts>({
  work_claimed: (tables, { work_id, node_id }, moment) => {
    const row = configOf(tables, work_id);
    if (row === undefined) return;
    announceItem(
      tables,
      workRow(tables, work_id).queue,
      { type: 'training_started', data: { config: row.config, work_id, node_id } },
      moment,
    );
  },
  work_completed: (tables, { work_id, result }, moment) => {
    const row = configOf(tables, work_id);
    if (row === undefined) return;
    const { config } = row;
    const { model, elo } = RESULT.parse(result);
    changeTraining(tables, config, {
      trained_games: row.run_games,
      fresh_at: moment.at,
      completed_runs: row.completed_runs + 1,
      candidate: { model },
    });
    const data = { config, work_id, model, elo };
    announceItem(
      tables,
      workRow(tables, work_id).queue,
      { type: 'training_complete', data },
      moment,
    );
    if (elo !== null) rateModel(tables, config, elo, moment);
  },
});

/**
 * Rates the candidate model and promotes it if it gains enough. Without a candidate, updates the promoted model's
 * rating.
 */
export function rateModel(
  tables: WritableTables,
  config: string,
  elo: number,
  moment: Moment,
): void {
  const { candidate, elo: former_elo } = trainingRow(tables, config);
  if (candidate === null) return changeTraining(tables, config, { elo });
  if (former_elo !== null && elo - former_elo < thresholdsIn(tables).min_elo_gain)
    return stagnate(tables, config, moment);
  const { model } = candidate;
  changeTraining(tables, config, { candidate: null, model, elo, stagnant_runs: 0 });
  announce(tables, { type: 'model_promoted', data: { config, model, elo, former_elo } }, moment);
}

function stagnate(tables: WritableTables, config: string, moment: Moment): void {
  const stagnant_runs = trainingRow(tables, config).stagnant_runs + 1;
  changeTraining(tables, config, { candidate: null, stagnant_runs });
  if (stagnant_runs >= thresholdsIn(tables).max_stagnant_runs)
    announce(tables, { type: 'training_paused', data: { config, stagnant_runs } }, moment);
}
