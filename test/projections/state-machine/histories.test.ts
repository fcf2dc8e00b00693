/** Logs that go on from older copies: what was given out by entries that are lost is below whatever comes after. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  currentHistory,
  HISTORIES,
  histories,
  requiredGroupHistory,
  findHistoryDivergence,
} from '../../../src/projections/state-machine/histories.ts';
import { rules } from '../../../src/projections/state-machine/rules.ts';
import { locks } from '../../../src/projections/locks/locks.ts';
import { LOCKS } from '../../../src/projections/locks/lock-table.ts';
import { sessions } from '../../../src/projections/state-machine/sessions.ts';
import { runs } from '../../property-runs.ts';
import { Timeline } from '../timeline.ts';

const PROJECTIONS = [rules, sessions, locks, histories];

/** Entries whose log may be copied and put back. */
class Store {
  readonly time = new Timeline({ projections: PROJECTIONS });
  #locks = 0;

  constructor() {
    this.time.apply('raise_rules_version', { version: 2 });
  }

  /** Grants a lock. @returns its token, which is the revision of the lock as well */
  grant(): number {
    this.#locks += 1;
    const name = `lock-${this.#locks}`;
    expect(this.time.apply('acquire_lock', { name, owner: 'ann' }).kind).toBe('applied');
    const row = this.time.machine.tables.of(LOCKS).get(name);
    expect(row?.changed_index).toBe(row?.token);
    return Number(row?.token);
  }

  /** The log as it is now, going on by itself from `at` on. */
  putBack(history: string, at: number): Store {
    const store = new Store();
    for (const entry of this.time.entries.slice(1)) store.time.append(entry);
    store.#locks = this.#locks;
    store.time.at = Math.max(at, this.time.at);
    const after = store.time.machine.position.index;
    const outcome = store.time.apply('begin_history', { history, base: 'c1', after });
    expect(outcome.kind).toBe('applied');
    return store;
  }
}

const TIMES = fc.record({
  before: fc.integer({ min: 0, max: 20 }),
  lost: fc.array(fc.integer({ min: 0, max: 20 }), { minLength: 1, maxLength: 4 }),
  pause: fc.integer({ min: 1, max: 100_000 }),
});

describe('tokens and revisions', () => {
  test('rise however often the same copy is put back, and whatever was lost', () => {
    fc.assert(
      fc.property(TIMES, ({ before, lost, pause }) => {
        const copy = new Store();
        for (let grant = 0; grant < before; grant += 1) copy.grant();
        let [highest, now, running] = [0, copy.time.at, copy];
        for (const [place, grants] of lost.entries()) {
          for (let grant = 0; grant < grants; grant += 1)
            highest = Math.max(highest, running.grant());
          now += pause;
          const untouched = new Store();
          for (const entry of copy.time.entries.slice(1, before + 1)) untouched.time.append(entry);
          running = untouched.putBack(`h${place}`, now);
          const token = running.grant();
          expect(token).toBeGreaterThan(highest);
          expect(Number.isSafeInteger(token)).toBe(true);
          highest = token;
        }
      }),
      runs(50),
    );
  });

  test('a clock beyond what tokens can tell begins nothing', () => {
    const { time } = new Store();
    time.at = 9_000_000_000_000;
    const data = { history: 'h', base: 'c1', after: 1 };
    expect(time.apply('begin_history', data)).toMatchObject({ code: 'conflict' });
  });
});

describe('cursors', () => {
  const first = new Store();
  first.grant();
  const second = first.putBack('h2', first.time.at + 1000);
  second.grant();
  const third = second.putBack('h3', second.time.at + 1000);
  const { tables } = third.time.machine;

  test.each([
    ['of the newest history', 'h3', 99, undefined],
    ['of the first one, where it parted', 'c1', 2, undefined],
    ['of the first one, beyond', 'c1', 3, { history: 'h3', parted: 2 }],
    ['of the second one, where it parted', 'h2', 4, undefined],
    ['of the second one, beyond', 'h2', 5, { history: 'h3', parted: 4 }],
    ['of another log', 'other', 1, { history: 'h3', parted: undefined }],
  ])('%s', (_what, history, index, parting) => {
    expect(findHistoryDivergence(tables, 'c1', { history, index })).toEqual(parting);
  });

  test('a log that never went on from a copy has the history of its cluster', () => {
    expect(currentHistory(first.time.machine.tables, 'c1')).toBe('c1');
    expect(currentHistory(tables, 'c1')).toBe('h3');
  });

  test('groups that were there before follow, newer ones do not', () => {
    expect(requiredGroupHistory(tables, { id: 'job/1', incarnation: 2 })).toBe('h3:2');
    const { token } = third.time.machine.momentAt(0);
    expect(requiredGroupHistory(tables, { id: 'job/1', incarnation: token + 1 })).toBeUndefined();
    expect(requiredGroupHistory(undefined, { id: 'job/1', incarnation: 2 })).toBeUndefined();
  });
});

test('under the rules of the last release nothing begins, on old and new nodes alike', () => {
  const time = new Timeline({ projections: PROJECTIONS });
  time.apply('no_op', { leader_id: 'n1' });
  const data = { history: 'h', base: 'c1', after: 1 };
  expect(time.apply('begin_history', data)).toEqual({ kind: 'skipped', type: 'begin_history' });
  expect(time.machine.position.epoch).toBe(0);
});

test('the newest hundred histories are kept', () => {
  const { time } = new Store();
  for (let place = 0; place < 103; place += 1) {
    const after = time.machine.position.index;
    time.apply('begin_history', { history: `h${place}`, base: 'c1', after });
  }
  const { tables } = time.machine;
  expect(tables.of(HISTORIES).size).toBe(100);
  expect(findHistoryDivergence(tables, 'c1', { history: 'c1', index: 0 })).toMatchObject({
    history: 'h102',
  });
  expect(findHistoryDivergence(tables, 'c1', { history: 'h50', index: 10 })).toBeUndefined();
});
