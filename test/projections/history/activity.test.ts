/** The activity that is derived from facts agrees with the tables, and shows each moment as it was. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { encodeCommand, packr } from '../../../src/log/format/command.ts';
import { stampFrame } from '../../../src/log/format/frame.ts';
import {
  type ActivityPart,
  restorePart,
  splitActivity,
} from '../../../src/projections/history/activity-parts.ts';
import {
  readCounts,
  ROW_ATTEMPTS_MAX,
  TimelineReader,
} from '../../../src/projections/history/activity-queries.ts';
import { Activity, ATTEMPTS_MAX } from '../../../src/projections/history/activity.ts';
import { STEP_ROWS_MAX, StepCounts } from '../../../src/projections/history/step-counts.ts';
import { gpuMilliOf } from '../../../src/projections/work-queue/items/shape.ts';
import { isEnded, isGranted, WORK } from '../../../src/projections/work-queue/items/work-table.ts';
import { anyStep, type Step } from '../../support/projections/any-history.ts';
import { proposed } from '../../support/projections/command-table.ts';
import { FleetWorld } from '../../support/projections/fleet-world.ts';

const [MINUTE, HOUR] = [60_000, 3_600_000];

class Recorded extends FleetWorld {
  #activity = new Activity();

  /** The activity after all entries so far. */
  get activity(): Activity {
    for (const entry of this.entries.slice(this.#activity.position.index)) {
      const frame = Buffer.from(encodeCommand(entry));
      stampFrame(frame, entry);
      this.#activity.add(frame, this.outcomes[entry.index - 1]!);
    }
    return this.#activity;
  }

  restart(): void {
    const parts = [...splitActivity(this.activity)].map((part) => Buffer.from(packr.pack(part)));
    this.#activity = new Activity();
    for (const part of parts) restorePart(this.#activity, packr.unpack(part) as ActivityPart);
  }

  play(steps: readonly Step[]): this {
    for (const { pause, intent } of steps) {
      this.pass(pause).duties();
      this.apply(intent.type, proposed(this.machine, intent));
    }
    return this;
  }

  counts(span: number, until = this.now, queue?: string) {
    return readCounts(this.activity, { since: until - span, until }, queue);
  }

  timeline(span: number, until = this.now) {
    const reader = new TimelineReader(this.activity, { since: until - span, until });
    return { leaders: reader.leaders, rows: reader.rowsOf([...new Set(reader.machines())].sort()) };
  }
}

function levelsIn({ tables }: Recorded, queue: string | undefined) {
  const live = [...tables.of(WORK).rows()].filter(
    (row) => !isEnded(row) && [undefined, row.queue].includes(queue),
  );
  const held = live.filter(isGranted);
  const gpu_milli = held.reduce((sum, { requires }) => sum + gpuMilliOf(requires), 0);
  return { waiting: live.length - held.length, running: held.length, gpu_milli };
}

const workStep = anyStep.filter(({ intent }) => /_work|work_batch/.test(intent.type));

describe('counts', () => {
  test('equal the tables after any history, also when read later and across a restart', () => {
    const steps = fc
      .sample(workStep, { numRuns: 480, seed: 36 })
      .map((step) => ({ ...step, pause: step.pause % 9_000 }));
    const [world, twin] = [new Recorded([]), new Recorded([])];
    const moments = Array.from({ length: 12 }, (_, part) => {
      for (const one of [world, twin])
        one.play(steps.slice(40 * part, 40 * part + 40)).pass(MINUTE - (one.now % MINUTE));
      world.restart();
      const queues = [undefined, ...world.tables.of(WORK).counts('waiting').keys()];
      const moment = {
        until: world.now,
        levels: queues.map((queue) => [queue, levelsIn(world, queue)] as const),
      };
      for (const one of [world, twin]) one.pass(1);
      return moment;
    });
    expect(moments.some(({ levels }) => levels[0]![1].running > 0)).toBe(true);
    for (const { until, levels } of moments)
      for (const [queue, expected] of levels)
        expect(world.counts(HOUR, until, queue).rows.at(-1)).toMatchObject(expected);
    expect([...splitActivity(world.activity)]).toEqual([...splitActivity(twin.activity)]);
  });

  test('are the same in sum for an hour, a day and a week', () => {
    const world = new Recorded(['a']).pass(168 * HOUR);
    world
      .complete('a', world.addMany(3))
      .pass(20 * MINUTE)
      .fail('a', world.addMany(2, { queue: 'other' }));
    const sums = [1, 24, 168].map((hours) => {
      const { step, rows } = world.counts(hours * HOUR);
      return [
        step,
        ...(['added', 'completed', 'failed'] as const).map((name) =>
          rows.reduce((sum, row) => sum + row[name], 0),
        ),
      ];
    });
    expect(sums).toEqual([15_000, 5 * MINUTE, HOUR].map((step) => [step, 5, 3, 2]));
  });

  test('continue from the tables where the log has a gap', () => {
    const world = new Recorded(['a']);
    const [first] = world.addMany(2);
    const { activity } = world;
    world.pass(MINUTE).complete('a', [first!]);
    const [held] = world.addMany(3, { requires: { min_gpu_milli: 250 } });
    const token = world.take(held!, 'a', 3600);
    activity.skipTo(world.tables, world.machine.position);
    expect(world.counts(HOUR).rows.at(-1)).toMatchObject({
      waiting: 3,
      running: 1,
      gpu_milli: 250,
    });
    world.pass(MINUTE).do('complete_work', { work_id: held, token });
    expect(world.counts(HOUR).rows[0]).toMatchObject({ waiting: 2 });
    expect(world.timeline(HOUR).rows[0]?.attempts).toMatchObject([
      { work_id: held, outcome: 'completed' },
    ]);
  });

  test('stay within their limit, and a coarser resolution answers for what was dropped', () => {
    const counts = new StepCounts();
    const names = Array.from({ length: 200 }, (_, number) => `queue-${number}`);
    for (let at = 1000 * HOUR; at < 1001 * HOUR; at += 15_000)
      names.forEach((name) => counts.add(at, name, 'added', 1));
    expect(counts.resolutions[0]!.rows.length).toBeLessThanOrEqual(STEP_ROWS_MAX + names.length);
    const { step, byName } = counts.read(
      { since: 1000 * HOUR, until: 1001 * HOUR - 1 },
      new Map([['queue-7', {}]]),
      360,
    );
    expect([step, ...byName.get('queue-7')!.map(({ added }) => added)]).toEqual([
      MINUTE,
      ...Array.from({ length: 60 }, () => 4),
    ]);
  });
});

describe('the timeline', () => {
  test('has attempts, deaths and leaders, and hides what happened after its end', () => {
    const world = new Recorded(['a', 'b']);
    const start = world.now;
    const token = world.add('w').take('w', 'a', 3600);
    world.pass(MINUTE).do('fail_work', { work_id: 'w', token, delay_seconds: 0, retryable: false });
    world.elect().do('no_op', { leader_id: 'n2' });
    world.observe('b', 'dead');
    expect(world.timeline(HOUR)).toMatchObject({
      leaders: [{ node_id: 'n2', at: world.now }],
      rows: [
        { node_id: 'a', attempts: [{ work_id: 'w', start, end: world.now, outcome: 'failed' }] },
        {
          node_id: 'b',
          attempts: [],
          marks: [{ kind: 'dead', index: world.machine.position.index }],
        },
      ],
    });
    expect(world.timeline(HOUR, world.now - 1)).toMatchObject({
      leaders: [],
      rows: [{ node_id: 'a', attempts: [{ end: null, outcome: 'running' }] }],
    });
  });

  test('counts the attempts of a machine that has too many, or whose attempts were dropped', () => {
    const world = new Recorded(['few', 'many']);
    world.complete('few', world.addMany(1)).complete('many', world.addMany(ROW_ATTEMPTS_MAX + 1));
    expect(world.timeline(HOUR).rows).toMatchObject([
      { attempts: [{}], steps: [] },
      { attempts: [], steps: [{ completed: ROW_ATTEMPTS_MAX + 1 }] },
    ]);
    const { attempts } = world.activity;
    while (attempts.length < 2 * ATTEMPTS_MAX) attempts.push(attempts[1]!);
    world.complete('many', world.addMany(1));
    expect(world.timeline(HOUR).rows[0]).toMatchObject({
      node_id: 'few',
      attempts: [],
      steps: [{ completed: 1 }],
    });
  });
});
