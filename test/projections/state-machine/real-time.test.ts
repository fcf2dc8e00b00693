/** Times that callers give are times of the wall clock, whatever log time does to come back to it. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { clockCorrection, realTime } from '../../../src/projections/state-machine/real-time.ts';
import { WORK } from '../../../src/projections/work-queue/items/work-table.ts';
import { MAIN_PROJECTIONS } from '../../../src/projections/registry.ts';
import { LogTime } from '../../../src/protocols/log-time.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';
import { Timeline } from '../timeline.ts';

const HOUR = 3_600_000;

/** A leader with its clock: it looks once after each step, as it does every second. */
class Leader {
  clock = new VirtualClock(1_800_000_000_000);
  time = new LogTime(this.clock);
  log = new Timeline({ projections: MAIN_PROJECTIONS });
  corrections = 0;

  constructor(rules = 2) {
    this.log.at = this.time.now();
    if (rules === 2) this.log.apply('raise_rules_version', { version: 2 });
  }

  async pass(milliseconds: number) {
    await this.clock.advance(milliseconds);
    this.log.at = this.time.now();
  }

  look() {
    this.log.at = this.time.now();
    const { machine } = this.log;
    const asked = { tables: machine.tables, ...machine.momentAt(this.log.at) };
    const correction = clockCorrection(asked, this.clock.now());
    if (correction === undefined) return;
    this.corrections += 1;
    this.log.apply('correct_clock', correction);
  }

  /** A restart, or another node that takes over. */
  beginTerm() {
    this.time.resume(this.log.at);
    this.log.term += 1;
    this.log.at = this.time.stamp(this.log.term);
    this.log.apply('no_op', { leader_id: 'next' });
  }

  get error() {
    const { tables } = this.log.machine;
    return Math.abs(realTime({ tables, at: this.time.now() }) - this.clock.now());
  }

  statusOf(work_id: string) {
    this.log.tidy();
    return this.log.machine.tables.of(WORK).get(work_id)?.status;
  }
}

test('one entry for each jump tells the log what the wall clock shows from then on', async () => {
  const step = fc.record({
    jump: fc.integer({ min: -24 * HOUR, max: 24 * HOUR }),
    pauses: fc.array(fc.integer({ min: 0, max: 10 * HOUR }), { maxLength: 4 }),
  });
  await fc.assert(
    fc.asyncProperty(fc.array(step, { maxLength: 8 }), async (steps) => {
      const leader = new Leader();
      for (const { jump, pauses } of steps) {
        leader.clock.jump(jump);
        leader.look();
        for (const pause of pauses) {
          await leader.pass(pause);
          expect(leader.error).toBeLessThanOrEqual(1_001);
          leader.look();
        }
      }
      expect(leader.corrections).toBeLessThanOrEqual(steps.length);
    }),
  );
});

test('work that came due while the machine slept is offered when it wakes; a lease is not over', async () => {
  const leader = new Leader();
  const now = leader.clock.now();
  leader.log.apply('add_work', { work_id: 'tonight', not_before: now + 2 * HOUR });
  leader.log.apply('add_work', { work_id: 'tomorrow', not_before: now + 12 * HOUR });
  leader.log.apply('add_work', { work_id: 'held' });
  leader.log.apply('claim_work', { work_id: 'held', node_id: 'gpu-1', lease_seconds: 60 });
  leader.clock.jump(8 * HOUR);
  leader.look();
  expect(leader.statusOf('tonight')).toBe('pending');
  expect(leader.statusOf('tomorrow')).toBe('scheduled');
  expect(leader.statusOf('held')).toBe('claimed');
  await leader.pass(4 * HOUR);
  expect(leader.statusOf('tomorrow')).toBe('pending');
});

test('a restart after a sleep does not offer work early', () => {
  const leader = new Leader();
  leader.log.apply('add_work', { work_id: 'tomorrow', not_before: leader.clock.now() + 12 * HOUR });
  leader.clock.jump(8 * HOUR);
  leader.look();
  leader.beginTerm();
  expect(leader.statusOf('tomorrow')).toBe('scheduled');
  expect(leader.error).toBe(0);
});

test('a restart keeps the correction of a clock that was set back', () => {
  const leader = new Leader();
  leader.clock.jump(-HOUR);
  leader.look();
  leader.beginTerm();
  expect(leader.error).toBe(0);
});

test('a key made just now is taken after a clock that was fast is set back', () => {
  const leader = new Leader();
  leader.clock.jump(-HOUR);
  leader.look();
  const time = leader.clock.now().toString(16).padStart(12, '0');
  const key = `${time.slice(0, 8)}-${time.slice(8)}-7000-8000-000000000000`;
  const once = { key, print: '' };
  expect(leader.log.apply('add_work', { work_id: 'a' }, { once }).kind).toBe('applied');
});

test('before rules version 2, nothing is recorded', () => {
  const leader = new Leader(1);
  leader.clock.jump(HOUR);
  leader.look();
  expect(leader.corrections).toBe(0);
});
