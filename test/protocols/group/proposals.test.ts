import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { decodeEntry } from '../../../src/log/format/command.ts';
import type { Outcome } from '../../../src/projections/state-machine/outcome.ts';
import { Proposer, type ProposerOptions } from '../../../src/protocols/group/proposals.ts';
import type { Engine, ProposalResult } from '../../../src/protocols/engine.ts';
import { isHeld } from '../../collect.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';
import { NodeMemory } from '../../../src/protocols/group/node-memory.ts';

const UNLIMITED = { memory: new NodeMemory(), machine: { command: () => undefined } };

const COMMAND = { type: 'add', data: {} };

/** What an engine is asked here is told by the test, when it likes. */
class Engines {
  readonly asked: Question<ProposalResult>[] = [];

  readonly engine = (): Engine => {
    const propose = (): Promise<ProposalResult> => this.#ask();
    const leader = 'node-1';
    return { propose, leader } as unknown as Engine;
  };

  #ask(): Promise<ProposalResult> {
    let [resolve, reject]: [(proposed: ProposalResult) => void, (error: Error) => void] = [
      () => undefined,
      () => undefined,
    ];
    const promise = new Promise<ProposalResult>((...both) => {
      [resolve, reject] = both;
    });
    this.asked.push({ promise, resolve, reject });
    return promise;
  }
}

interface Question<Value> {
  readonly promise: Promise<Value>;
  readonly resolve: (value: Value) => void;
  readonly reject: (error: Error) => void;
}

function answeringOf(engines: Engines, clock = new VirtualClock()): Proposer {
  const unasked = {} as Pick<ProposerOptions, 'machine' | 'history'>;
  return new Proposer({ ...UNLIMITED, ...unasked, clock, now: () => 0, engine: engines.engine });
}

function noted(answering: Proposer, index: number): WeakRef<object> {
  const outcome: Outcome = { kind: 'applied', facts: [] };
  answering.cacheOutcome(index, outcome, 100);
  return new WeakRef(outcome);
}

test('I8: what an entry led to is held while somebody may wait for it, and not where nobody does', async () => {
  const engines = new Engines();
  const clock = new VirtualClock();
  const answering = answeringOf(engines, clock);
  expect(await isHeld(noted(answering, 1))).toBe(false);

  const answer = answering.propose(COMMAND, 'data', 0);
  expect(await isHeld(noted(answering, 2))).toBe(true);
  engines.asked[0]?.resolve({ kind: 'committed', index: 2, term: 1 });
  expect(await answer).toMatchObject({ kind: 'answered', index: 2, outcome: { kind: 'applied' } });
  expect(await isHeld(noted(answering, 3))).toBe(false);

  const failing = answering.propose(COMMAND, 'data', 0);
  engines.asked[1]?.reject(new Error('the engine failed'));
  await expect(failing).rejects.toThrow('the engine failed');
  expect(await isHeld(noted(answering, 4))).toBe(false);

  const refused = answering.propose(COMMAND, 'data', 0);
  engines.asked[2]?.resolve({ kind: 'refused', code: 'no-leader' });
  expect(await refused).toEqual({ kind: 'refused', code: 'no-leader' });
  expect(await isHeld(noted(answering, 5))).toBe(false);

  const again = answering.propose(COMMAND, 'data', 1000);
  engines.asked[3]?.resolve({ kind: 'refused', code: 'no-leader' });
  await setImmediate();
  await clock.advance(500);
  engines.asked[4]?.reject(new Error('the next leader failed'));
  await expect(again).rejects.toThrow('the next leader failed');
  expect(await isHeld(noted(answering, 6))).toBe(false);
  answering.stop();
});

test('an outcome that made room for others before its caller was told lies with the log', async () => {
  const engines = new Engines();
  const machine = { ...UNLIMITED.machine, position: { index: 5_000 } };
  const outcome = { kind: 'applied', facts: [{ type: 'added' }] };
  const history = {
    fullOutcome: (index: number) =>
      index === 1 ? Promise.resolve(outcome) : Promise.reject(new Error('compacted')),
  };
  const told = { machine, history } as unknown as Pick<ProposerOptions, 'machine' | 'history'>;
  const answering = new Proposer({
    ...UNLIMITED,
    ...told,
    clock: new VirtualClock(),
    now: () => 0,
    engine: engines.engine,
  });
  const answers = [1, 2, 5_001].map((index) => {
    const answer = answering.propose(COMMAND, 'data', 0);
    if (index === 1) for (let at = 1; at <= 5_000; at++) noted(answering, at);
    engines.asked.at(-1)?.resolve({ kind: 'committed', index, term: 1 });
    return answer;
  });
  expect(await Promise.all(answers)).toEqual([
    { kind: 'answered', index: 1, term: 1, outcome, replayed: false },
    { kind: 'unknown' },
    { kind: 'unknown' },
  ]);
});

test('commands are proposed in the order in which they came, whether they carry a key or not', async () => {
  const proposed: string[] = [];
  const propose = (frame: Buffer): Promise<ProposalResult> => {
    proposed.push(decodeEntry(frame).type);
    return Promise.resolve({ kind: 'refused', code: 'backpressure' });
  };
  const answering = new Proposer({
    ...UNLIMITED,
    machine: { ...UNLIMITED.machine, recognise: () => undefined },
    clock: new VirtualClock(),
    now: () => 0,
    engine: () => ({ propose }),
  } as unknown as ProposerOptions);
  const once = { key: 'k', print: 'p' };
  const answers = ['first', 'second', 'third'].map((type, at) =>
    answering.propose({ type, data: {}, ...(at === 0 && { once }) }, 'data', 0),
  );
  expect(proposed).toEqual(['first', 'second', 'third']);
  expect(await Promise.all(answers)).toHaveLength(3);
});

test('commands of a session keep their order while the first is looked into', async () => {
  const proposed: unknown[] = [];
  const unknown: Outcome = {
    kind: 'refused',
    code: 'idempotency-expired',
    detail: 'no such session',
  };
  // The session comes into being here while the leader is asked whether it does.
  const remembered: (Outcome | undefined)[] = [unknown];
  let answerRead: () => void = () => undefined;
  const engine = {
    propose: (frame: Buffer): Promise<ProposalResult> => {
      proposed.push(decodeEntry(frame).data['seq']);
      return Promise.resolve({ kind: 'refused', code: 'backpressure' });
    },
    read: () => new Promise((resolve) => (answerRead = () => resolve({ kind: 'at', index: 1 }))),
  };
  const answering = new Proposer({
    ...UNLIMITED,
    machine: { ...UNLIMITED.machine, recognise: () => remembered.shift() },
    clock: new VirtualClock(),
    now: () => 0,
    engine: () => engine,
  } as unknown as ProposerOptions);
  const say = (session: number, seq: number): Promise<unknown> =>
    answering.propose({ type: 'add', data: { seq }, once: { session, seq } }, 'data', 0);
  const answers = [say(7, 1), say(7, 2), say(8, 9), say(7, 3)];
  await setImmediate();
  expect(proposed).toEqual([9]);
  answerRead();
  await Promise.all(answers);
  expect(proposed).toEqual([9, 1, 2, 3]);
});

test('a read waits for the next leader, until its timeout', async () => {
  const clock = new VirtualClock();
  const points = ['no-leader', 'not-leader'].map((code) => ({ kind: 'refused', code }));
  const asked: unknown[] = [];
  const read = (): Promise<unknown> => {
    asked.push(clock.monotonic());
    return Promise.resolve(points.shift() ?? { kind: 'at', index: 9 });
  };
  const answering = new Proposer({
    ...UNLIMITED,
    clock,
    engine: () => ({ read, leader: 'b' }),
  } as unknown as ProposerOptions);
  expect(await answering.read(0)).toMatchObject({ kind: 'refused', code: 'no-leader' });
  const patient = answering.read(1_000);
  await setImmediate();
  await clock.advance(100);
  expect(await patient).toEqual({ kind: 'at', index: 9 });
  expect(asked).toHaveLength(3);
});

test('an engine that cannot be asked is a promise that fails, and holds nothing', async () => {
  const unasked = {} as Pick<ProposerOptions, 'machine' | 'history'>;
  const engine = (): Engine => {
    throw new Error('the group has no engine');
  };
  const answering = new Proposer({
    ...UNLIMITED,
    ...unasked,
    clock: new VirtualClock(),
    now: () => 0,
    engine,
  });
  const asked = answering.propose(COMMAND, 'data', 0);
  await expect(asked).rejects.toThrow('the group has no engine');
  expect(await isHeld(noted(answering, 1))).toBe(false);
});

test('a group is not idle while a proposal or a read waits, also for the next leader', async () => {
  const engines = new Engines();
  const clock = new VirtualClock();
  const answering = answeringOf(engines, clock);
  expect(answering.isIdle).toBe(true);
  const answer = answering.propose(COMMAND, 'data', 1000);
  expect(answering.isIdle).toBe(false);
  engines.asked[0]?.resolve({ kind: 'refused', code: 'no-leader' });
  await setImmediate();
  expect([engines.asked.length, answering.isIdle]).toEqual([1, false]);
  await clock.advance(2000);
  engines.asked[1]?.resolve({ kind: 'refused', code: 'no-leader' });
  await answer;
  expect(answering.isIdle).toBe(true);
});
