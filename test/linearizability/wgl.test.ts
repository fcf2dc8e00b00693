/** The checker accepts what is linearizable, however it is interleaved, and says when it does not know. */
import { assert, constantFrom, integer, oneof, property, record, uniqueArray } from 'fast-check';
import { expect, test } from 'vitest';
import { endingOf } from '../support/linearizability/frontier.ts';
import { answeredAt, type Operation } from '../support/linearizability/history.ts';
import { LOCK, type LockInput, type LockOutput } from '../support/linearizability/models/lock.ts';
import { modelOf } from '../support/linearizability/models/models.ts';
import {
  REGISTER,
  type RegisterInput,
  type RegisterOutput,
} from '../support/linearizability/models/register.ts';
import { simulatedHistory } from './simulated-history.ts';
import { check } from '../support/linearizability/verdict.ts';
import { findOrder } from '../support/linearizability/wgl.ts';
import { runs } from '../property-runs.ts';

type Row = readonly [
  client: string,
  calledAt: number,
  answeredAt: number | null,
  input: RegisterInput,
  output?: RegisterOutput,
];

/** Operations on one register; `null`: nobody heard. */
function history(...rows: readonly Row[]): readonly Operation[] {
  return rows.map(([client, calledAt, at, input, output], id) => ({
    id,
    client,
    key: 'register/x',
    input,
    calledAt,
    answer: at === null ? { kind: 'open' } : { kind: 'answered', at, output },
  }));
}

const write = (value: number): RegisterInput => ({ kind: 'write', value });
const read: RegisterInput = { kind: 'read' };
const value = (seen: number): RegisterOutput => ({ kind: 'value', value: seen });
const written: RegisterOutput = { kind: 'written' };

test('operations under way at the same time may take effect in any order', () => {
  const either = (seen: number): readonly Operation[] =>
    history(
      ['a', 1, 10, write(1), written],
      ['b', 2, 9, write(2), written],
      ['c', 11, 12, read, value(seen)],
    );
  expect(findOrder(either(1), REGISTER).kind).toBe('order');
  expect(findOrder(either(2), REGISTER).kind).toBe('order');
  expect(findOrder(either(0), REGISTER).kind).toBe('none');
});

test('an operation that was over before another began is before it in every order', () => {
  const stale = history(
    ['a', 1, 2, write(1), written],
    ['a', 3, 4, write(2), written],
    ['b', 5, 6, read, value(1)],
  );
  expect(findOrder(stale, REGISTER).kind).toBe('none');
});

test('what ended in the very microsecond in which another began counts as concurrent', () => {
  const touching = history(['a', 1, 3, write(1), written], ['b', 3, 4, read, value(0)]);
  expect(findOrder(touching, REGISTER).kind).toBe('order');
});

test('an operation nobody heard of may take effect at once, late, or never', () => {
  const seen = (...values: readonly number[]): readonly Operation[] =>
    history(
      ['a', 1, null, write(1)],
      ['b', 2, 3, write(2), written],
      ...values.map((one, at): Row => ['c', 10 + 2 * at, 11 + 2 * at, read, value(one)]),
    );
  expect(findOrder(seen(2, 2, 2), REGISTER).kind).toBe('order');
  expect(findOrder(seen(2, 2, 1), REGISTER).kind).toBe('order');
  expect(findOrder(seen(1, 2), REGISTER).kind).toBe('none');
  expect(findOrder(seen(1, 0), REGISTER).kind).toBe('none');
});

test('an operation nobody heard of takes effect once: not before it was called, and not twice', () => {
  const before = history(['b', 1, 2, read, value(1)], ['a', 3, null, write(1)]);
  expect(findOrder(before, REGISTER).kind).toBe('none');
  const twice = history(
    ['a', 1, null, write(1)],
    ['b', 2, 3, read, value(1)],
    ['c', 4, 5, write(2), written],
    ['b', 6, 7, read, value(1)],
  );
  expect(findOrder(twice, REGISTER).kind).toBe('none');
});

test('a search that uses up its budget says so, and that is no good verdict', () => {
  const operations = simulatedHistory({
    seed: 1,
    clients: 8,
    keys: 4,
    operations: 400,
    openPercent: 2,
  });
  expect(check(operations, modelOf, { steps: 10 }).kind).toBe('undecided');
});

/** A lock whose lease ran out long ago, and forty who asked for it meanwhile and heard nothing; times in seconds. */
function expired(...rows: readonly (readonly [number, number, LockInput, LockOutput])[]) {
  const asked = (owner: string): LockInput => ({ kind: 'acquire', owner, lease_ms: 4_000 });
  const first = [0, 1, asked('a'), { kind: 'granted', token: 10 }] as const;
  const answered = [first, ...rows].map(([from, to, input, output], id): Operation => {
    const answer = { kind: 'answered', at: to * 1e6, output } as const;
    return { id, client: 'c', key: 'lock/x', input, calledAt: from * 1e6, answer };
  });
  const open = Array.from({ length: 40 }, (_, at): Operation => {
    const input = asked(`o${at}`);
    const calledAt = 2e6 + at;
    return { id: 100 + at, client: 'o', key: 'lock/x', input, calledAt, answer: { kind: 'open' } };
  });
  return [...answered, ...open];
}

const held = { holder: 'b', token: 11 };
const taken: LockOutput = { kind: 'granted', token: 11 };
const LOOK: LockInput = { kind: 'read' };
const TAKE: LockInput = { kind: 'acquire', owner: 'b', lease_ms: 4_000 };

test('who saw that a lease had run out saw it before the next grant, though it was over later', () => {
  const operations = expired(
    [20, 22, LOOK, { kind: 'seen', held: null }],
    [20, 21, TAKE, taken],
    [23, 24, LOOK, { kind: 'seen', held }],
  );
  const found = findOrder(operations, LOCK);
  expect(found.kind).toBe('order');
  expect(found.steps).toBeLessThan(1_000);
});

test('what no order explains is found out, however many there are that nobody heard of', () => {
  const stranger = { holder: 'nobody asked for it', token: 12 };
  const found = findOrder(expired([20, 21, LOOK, { kind: 'seen', held: stranger }]), LOCK);
  expect(found.kind).toBe('none');
  expect(found.steps).toBeLessThan(10_000);
});

/**
 * The question is NP-complete, so there are histories for which any search is too slow, and sooner or later chance draws
 * one: these draws are always the same.
 */
const SEED = 20261120;

const SIMULATIONS = record({
  seed: integer(),
  keys: integer({ min: 1, max: 8 }),
  operations: integer({ min: 1, max: 1200 }),
  openPercent: constantFrom(0, 1, 5),
});

test('whatever clients of atomic objects do, it is linearizable, even all of them on one object', () => {
  const kinds = ['lock', 'work', 'queue'];
  assert(
    property(SIMULATIONS, integer({ min: 1, max: 24 }), (options, clients) => {
      const operations = simulatedHistory({ ...options, clients, kinds });
      expect(check(operations, modelOf).kind).toBe('linearizable');
    }),
    { ...runs(150), seed: SEED },
  );
});

test('whatever a few clients of a register do, whose writes nobody numbers, it is linearizable', () => {
  assert(
    property(SIMULATIONS, integer({ min: 1, max: 5 }), (options, clients) => {
      const operations = simulatedHistory({ ...options, clients, kinds: ['register'] });
      expect(check(operations, modelOf).kind).toBe('linearizable');
    }),
    { ...runs(50), seed: SEED },
  );
});

test('search, frontier and brute force agree on every small history, right or wrong', () => {
  const some = integer({ min: 0, max: 2 });
  const input = oneof(
    record({ kind: constantFrom('read' as const) }),
    record({ kind: constantFrom('write' as const), value: some }),
    record({ kind: constantFrom('exchange' as const), expected: some, value: some }),
  );
  const operation = record({
    input,
    calledAt: integer({ min: 0, max: 12 }),
    takes: integer({ min: 0, max: 8 }),
    isOpen: constantFrom(false, false, false, true),
    seen: some,
    isExchanged: constantFrom(true, false),
  });
  const many = uniqueArray(operation, { maxLength: 6, selector: (one) => one });
  let linearizable = 0;
  let histories = 0;
  assert(
    property(many, (drawn) => {
      const operations = drawn.map((one, id): Operation => {
        const { input: asked, calledAt, takes, isOpen } = one;
        const answer = isOpen
          ? ({ kind: 'open' } as const)
          : ({ kind: 'answered', at: calledAt + takes, output: outputOf(one) } as const);
        return { id, client: 'c', key: 'register/x', input: asked, calledAt, answer };
      });
      const isLinearizable = someOrderExplains(operations, 0);
      expect(findOrder(operations, REGISTER).kind).toBe(isLinearizable ? 'order' : 'none');
      expect(endingOf(operations, REGISTER).kind).toBe(isLinearizable ? 'explained' : 'culprit');
      histories += 1;
      if (isLinearizable) linearizable += 1;
    }),
    runs(3_000),
  );
  // Neither answer is the answer to nearly everything.
  expect(linearizable / histories).toBeGreaterThan(0.1);
  expect(linearizable / histories).toBeLessThan(0.9);
});

function outputOf(drawn: {
  readonly input: RegisterInput;
  readonly seen: number;
  readonly isExchanged: boolean;
}): RegisterOutput {
  if (drawn.input.kind === 'read') return value(drawn.seen);
  if (drawn.input.kind === 'write') return written;
  return { kind: drawn.isExchanged ? 'exchanged' : 'unexpected' };
}

/** The definition, word by word: every order, with every part of the open operations. */
function someOrderExplains(left: readonly Operation[], state: number): boolean {
  if (left.every(({ answer }) => answer.kind === 'open')) return true;
  return left.some((first) => {
    const rest = left.filter((one) => one !== first);
    if (rest.some((one) => answeredAt(one) < first.calledAt)) return false;
    const step = REGISTER.step as (at: number, operation: Operation) => readonly number[];
    return step(state, first).some((next) => someOrderExplains(rest, next));
  });
}

test('the search takes a few steps for each operation, however long the history is', () => {
  const operations = simulatedHistory({
    seed: 7,
    clients: 24,
    keys: 20,
    operations: 20_000,
    openPercent: 1,
  });
  const verdict = check(operations, modelOf);
  expect(verdict).toMatchObject({ kind: 'linearizable', keys: 20 });
  expect('steps' in verdict && verdict.steps).toBeLessThan(10 * operations.length);
});
