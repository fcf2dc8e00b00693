/** The recipes of `command-table.ts` for training and webhooks. */
import * as fc from 'fast-check';
import { rulesInForce } from '../../../src/projections/state-machine/rules.ts';
import { QUEUES_SINCE } from '../../../src/projections/webhooks/events.ts';
import { WEBHOOKS } from '../../../src/projections/webhooks/outbox.ts';
import { type Recipe, recipe } from './recipe.ts';

const id = fc.constantFrom('h1', 'h2');
const config = fc.constantFrom('hex', 'square');

export const EVENT_RECIPES: Readonly<Record<string, Recipe>> = {
  report_training: recipe({
    config,
    games: fc.constantFrom(0, 7, 1500),
    elo: fc.constantFrom(null, -0.2, 1500, 1600.5),
  }),
  configure_training: recipe({
    config,
    queue: fc.constantFrom('default', 'slow'),
    parameters: fc.constantFrom({}, { rate: 0.1 }),
  }),
  resume_training: recipe({ config }),
  delete_training: recipe({ config }),
  training_triggered: recipe({
    config,
    games: fc.nat(7),
    items: fc.constant([{ work_id: 'training:hex:0' }]),
  }),
  set_training_thresholds: recipe({
    min_games: fc.constantFrom(1, 1000),
    interval_ms: fc.constantFrom(1000, 60_000),
    stale_ms: fc.constantFrom(5000, 600_000),
    min_elo_gain: fc.constantFrom(0, 10),
    max_stagnant_runs: fc.constantFrom(1, 3),
  }),
  put_webhook: recipe(
    {
      id,
      url: fc.constant('https://hooks.example'),
      events: fc.constantFrom(undefined, ['work_dead']),
    },
    ({ tables }, data) =>
      data['id'] === 'h2' && rulesInForce(tables) >= QUEUES_SINCE
        ? { ...data, queues: ['slow'] }
        : data,
  ),
  delete_webhook: recipe({ id }),
  test_webhook: recipe({ id }),
  skip_webhook_events: recipe({ id, through: fc.integer({ min: 1, max: 3 }) }),
  record_webhook_attempt: recipe(
    { id, error: fc.constantFrom(null, 'down') },
    ({ tables }, data) => {
      const { incarnation = 0, cursor = 0 } = tables.of(WEBHOOKS).get(data['id'] as string) ?? {};
      return { ...data, incarnation, sequence: cursor + 1 };
    },
  ),
  reseal_webhook: recipe({ id, sealed: fc.constant('anew') }),
  report_divergence: recipe({
    group: fc.constant('main'),
    entry: fc.nat(9),
    node_id: fc.constant('n1'),
    other: fc.constant('n2'),
    verdict: fc.constant('right'),
  }),
};

export const EVENT_WEIGHTS: Readonly<Record<string, number>> = { put_webhook: 2 };
