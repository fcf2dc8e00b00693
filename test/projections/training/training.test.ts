import { expect, test } from 'vitest';
import { trainingView } from '../../../src/projections/training/training-queries.ts';
import {
  CONFIGS_MAX,
  DEFAULT_THRESHOLDS,
} from '../../../src/projections/training/training-table.ts';
import { OUTBOX } from '../../../src/projections/webhooks/outbox.ts';
import { WORK } from '../../../src/projections/work-queue/items/work-table.ts';
import { DAWN, rowsOf, World } from '../../support/projections/world.ts';

const HOUR = 3_600_000;
const config = 'hex8';

class Trainer extends World {
  constructor() {
    super();
    this.raiseRules();
  }

  get view() {
    return trainingView({ tables: this.tables, at: this.now }, config)!;
  }

  get run() {
    return this.tables.of(WORK).get(this.view.work_id!)!;
  }

  /** @returns whether a run was triggered */
  play(games: number): boolean {
    this.do('report_training', { config, games });
    return this.duties().includes('training_triggered');
  }

  claim() {
    const { work_id } = this.run;
    this.do('claim_work', { node_id: 'gpu-1', work_id });
    return { work_id, token: this.run.token };
  }

  train(result: object): void {
    expect(this.pass(HOUR).play(1000)).toBe(true);
    this.do('complete_work', { ...this.claim(), result });
  }
}

test('the thousandth game adds work of type training, as it was configured', () => {
  const world = new Trainer();
  world.do('configure_training', {
    config,
    queue: 'gpu',
    requires: { min_gpu_power: 0.8 },
    parameters: { epochs: 5 },
  });
  expect(world.play(999)).toBe(false);
  expect(world.play(1)).toBe(true);
  expect(world.run).toMatchObject({
    work_type: 'training',
    queue: 'gpu',
    status: 'pending',
    priority: 60,
    requires: { min_gpu_power_milli: 800 },
    config: { config, new_games: 1000, parameters: { epochs: 5 } },
  });
});

test('one run at a time; games that come during a run count for the next, an hour after the last', () => {
  const world = new Trainer();
  world.play(1000);
  expect(world.play(1200)).toBe(false);
  world.do('complete_work', world.claim());
  expect(world.view).toMatchObject({ state: 'rate_limited', new_games: 1200, due_at: DAWN + HOUR });
  expect(world.machine.due(world.now).next_at).toBeLessThanOrEqual(DAWN + HOUR);
  expect(world.pass(HOUR - 1).play(0)).toBe(false);
  expect(world.pass(1).play(0)).toBe(true);
  expect(world.pass(2 * HOUR).play(5000)).toBe(false);
  expect(world.view.state).toBe('running');
});

test('a stale model is trained with few games, but not with none', () => {
  const [few, none] = [new Trainer(), new Trainer()];
  few.play(1);
  none.play(0);
  expect(few.machine.due(few.now).next_at).toBe(DAWN + 24 * HOUR);
  expect(few.pass(24 * HOUR - 1).play(0)).toBe(false);
  expect(few.pass(1).play(0)).toBe(true);
  expect(few.run.priority).toBe(70);
  expect(none.pass(48 * HOUR).play(0)).toBe(false);
  expect(none.play(1_000_000)).toBe(true);
  expect(none.run.priority).toBe(100);
});

test('a run that is not completed uses up no games', () => {
  const world = new Trainer();
  world.play(1000);
  world.do('cancel_work', { work_id: world.run.work_id });
  expect(world.play(0)).toBe(false);
  expect(world.pass(HOUR).play(0)).toBe(true);
});

test('a gain of 10 promotes; three runs with less pause training until it is resumed', () => {
  const world = new Trainer();
  world.do('put_webhook', {
    id: 'h',
    url: 'https://hooks.example',
    events: ['model_promoted', 'training_paused'],
  });
  for (const elo of [1500, 1509, '1510.2', 1519, 1400, 1510])
    world.train({ elo, model: `m${elo}` });
  expect(world.run.priority).toBe(40);
  expect(world.pass(30 * HOUR).play(9000)).toBe(false);
  expect(world.view).toMatchObject({
    state: 'paused',
    elo: 1510,
    model: 'm1510.2',
    completed_runs: 6,
  });
  expect([...world.tables.of(OUTBOX).rows()].map(({ event }) => event.data)).toEqual([
    { config, model: 'm1500', elo: 1500, former_elo: null },
    { config, model: 'm1510.2', elo: 1510, former_elo: 1500 },
    { config, stagnant_runs: 3 },
  ]);
  world.do('resume_training', { config });
  expect(world.play(0)).toBe(true);

  const { machine } = new World();
  for (const [place, entry] of world.entries.entries())
    machine.applyRecorded(entry, world.outcomes[place]!);
  expect(rowsOf(machine)).toEqual(rowsOf(world.machine));
});

test.each([undefined, null, '', 'high', 1e300, [1]])(
  'a run whose elo is %j is rated by the next report',
  (elo) => {
    const world = new Trainer();
    world.do('report_training', { config, elo: 1500 });
    world.train({ model: 'v2', ...(elo !== undefined && { elo }) });
    expect(world.view).toMatchObject({ elo: 1500, candidate: { model: 'v2' }, stagnant_runs: 0 });
    world.do('report_training', { config, elo: 1520 });
    expect(world.view).toMatchObject({ elo: 1520, model: 'v2', candidate: null });
  },
);

test('a trigger that two leaders propose adds one run', () => {
  const world = new Trainer();
  world.do('report_training', { config, games: 1000 });
  const { type, data } = world.machine.due(world.now).duties[0]!;
  world.do(type, data);
  expect(world.elect().refused(type, data).code).toBe('conflict');
  expect(world.tables.of(WORK).size).toBe(1);
});

test('nothing is proposed for a full queue, until it has room', () => {
  const world = new Trainer();
  world.do('set_queue', { queue: 'default', soft: 1, hard: 1, recovery: 0 });
  world.do('add_work', { work_id: 'other' });
  expect(world.play(1000)).toBe(false);
  expect(world.view.state).toBe('queue_full');
  world.do('cancel_work', { work_id: 'other' });
  expect(world.play(0)).toBe(true);
});

test('the thresholds of the log decide', () => {
  const world = new Trainer();
  world.do('set_training_thresholds', { ...DEFAULT_THRESHOLDS, min_games: 5 });
  expect([world.play(4), world.play(1)]).toEqual([false, true]);
});

test('configurations and their parameters are bounded', () => {
  const world = new Trainer();
  expect(() =>
    world.do('configure_training', { config, parameters: { a: 'x'.repeat(17_000) } }),
  ).toThrow('16 KiB');
  for (let count = 0; count < CONFIGS_MAX; count++)
    world.do('report_training', { config: `c${count}` });
  expect(world.refused('report_training', { config }).about).toEqual({ limit: CONFIGS_MAX });
  world.do('delete_training', { config: 'c0' });
  expect(world.play(1000)).toBe(true);
});
