/** Settings that control when a model is trained. */
import {
  DEFAULT_THRESHOLDS,
  ELO_MAX,
  GAMES_MAX,
  type Thresholds,
} from '../projections/training/training-table.ts';
import { isBare, parseDuration } from '../base/quantities.ts';
import { setting } from './setting.ts';
import { count, reader } from './values.ts';

const HOUR_MS = 3_600_000;
const SPAN_MS = { min: 1000, max: 14 * 24 * HOUR_MS } as const;

/** Parses a duration into milliseconds. A number without a unit is in hours. */
const hours = reader('a number of hours, or a duration like 30m, from 1s to 14d', (text) => {
  const span = Math.round(isBare(text) ? Number(text) * HOUR_MS : Number(parseDuration(text)));
  return span >= SPAN_MS.min && span <= SPAN_MS.max ? span : undefined;
});

export const TRAINING_SETTINGS = {
  TRAINING_MIN_GAMES: setting({
    comment: 'New games that trigger a training run',
    example: '5000',
    fallback: String(DEFAULT_THRESHOLDS.min_games),
    schema: count(1, GAMES_MAX),
    source: ['MIN_TRAINING_GAMES'],
  }),
  TRAINING_INTERVAL_HOURS: setting({
    comment: 'Least time between two training runs of a configuration',
    example: '0.5',
    fallback: String(DEFAULT_THRESHOLDS.interval_ms / HOUR_MS),
    schema: hours,
    source: ['MIN_HOURS_BETWEEN_TRAINING'],
  }),
  TRAINING_STALE_HOURS: setting({
    comment: 'Age of a model at which one new game triggers a training run',
    example: '48',
    fallback: String(DEFAULT_THRESHOLDS.stale_ms / HOUR_MS),
    schema: hours,
  }),
  TRAINING_MIN_ELO_GAIN: setting({
    comment: 'Elo gain that promotes a model; a run with less is stagnant',
    example: '25',
    fallback: String(DEFAULT_THRESHOLDS.min_elo_gain),
    schema: count(0, ELO_MAX),
  }),
  TRAINING_MAX_STAGNANT_RUNS: setting({
    comment: 'Stagnant runs in a row after which training pauses',
    example: '5',
    fallback: String(DEFAULT_THRESHOLDS.max_stagnant_runs),
    schema: count(1, 1_000_000),
  }),
};

export function trainingOf(
  values: Readonly<Record<keyof typeof TRAINING_SETTINGS, number>>,
): Thresholds {
  return Object.freeze({
    min_games: values.TRAINING_MIN_GAMES,
    interval_ms: values.TRAINING_INTERVAL_HOURS,
    stale_ms: values.TRAINING_STALE_HOURS,
    min_elo_gain: values.TRAINING_MIN_ELO_GAIN,
    max_stagnant_runs: values.TRAINING_MAX_STAGNANT_RUNS,
  });
}
