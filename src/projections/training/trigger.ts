/** Computes when a training run is due, and its priority. Shared by the duty, its rule and the queries. */
import type { ReadonlyTables } from '../state-machine/projection.ts';
import { checkUniqueKey } from '../work-queue/add-work.ts';
import { checkQueueCapacity } from '../work-queue/items/queues.ts';
import { runKey, type Thresholds, thresholdsIn, type TrainingRow } from './training-table.ts';

/** The states in order of precedence. A configuration is in the first state whose condition holds. */
export const TRAINING_STATES = [
  'running',
  'paused',
  'rate_limited',
  'collecting',
  'queue_full',
  'ready',
] as const;
export type TrainingState = (typeof TRAINING_STATES)[number];

/** The tables at a given log time. `RuleContext` satisfies this interface. */
export interface TablesAt {
  readonly tables: ReadonlyTables;
  readonly at: number;
}

const HOLDS: Readonly<Record<TrainingState, (row: TrainingRow, now: TablesAt) => boolean>> = {
  running: ({ config }, { tables }) =>
    checkUniqueKey(tables, { unique_key: runKey(config) }) !== undefined,
  paused: (row, { tables }) => isPaused(row, thresholdsIn(tables)),
  rate_limited: (row, { tables, at }) => at < allowedAt(row, thresholdsIn(tables)),
  collecting: (row, { tables, at }) => at < wantedAt(row, thresholdsIn(tables)),
  queue_full: ({ queue }, { tables }) => checkQueueCapacity(tables, queue) !== undefined,
  ready: () => true,
};

export function stateOf(row: TrainingRow, now: TablesAt): TrainingState {
  return TRAINING_STATES.find((state) => HOLDS[state](row, now)) ?? 'ready';
}

export function newGames({ games, trained_games }: TrainingRow): number {
  return games - trained_games;
}

/**
 * Returns the time at which a run becomes due if nothing else changes, or infinity if waiting alone triggers no run.
 */
export function dueAt(row: TrainingRow, thresholds: Thresholds): number {
  if (isPaused(row, thresholds)) return Number.POSITIVE_INFINITY;
  return Math.max(allowedAt(row, thresholds), wantedAt(row, thresholds));
}

function isPaused({ stagnant_runs }: TrainingRow, { max_stagnant_runs }: Thresholds): boolean {
  return stagnant_runs >= max_stagnant_runs;
}

function allowedAt({ triggered_at }: TrainingRow, { interval_ms }: Thresholds): number {
  return triggered_at === null ? 0 : triggered_at + interval_ms;
}

function wantedAt(row: TrainingRow, { min_games, stale_ms }: Thresholds): number {
  if (newGames(row) >= min_games) return 0;
  return newGames(row) > 0 ? row.fresh_at + stale_ms : Number.POSITIVE_INFINITY;
}

/** The default priority of work items. */
const BASE = 50;
const POINTS = { perMinGames: 10, gamesMax: 30, whenStale: 20, perStagnantRun: 10 } as const;

/** Returns a run's priority, from 0 to 100. New games and an old model raise it, and stagnant runs lower it. */
export function priorityOf(row: TrainingRow, { tables, at }: TablesAt): number {
  const { min_games, stale_ms } = thresholdsIn(tables);
  const data = Math.min(
    POINTS.gamesMax,
    Math.floor((POINTS.perMinGames * newGames(row)) / min_games),
  );
  const age = Math.floor((POINTS.whenStale * Math.min(stale_ms, at - row.fresh_at)) / stale_ms);
  return Math.max(0, BASE + data + age - POINTS.perStagnantRun * row.stagnant_runs);
}
