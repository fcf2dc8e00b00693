/** When a node counts as cut off from the majority of a group. */
import { expect, test } from 'vitest';
import { ContactMonitor } from '../../../src/api/state/contact-monitor.ts';
import type { CheckedGroup } from '../../../src/api/state/group-contact.ts';
import type { ReadPoint } from '../../../src/protocols/engine.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';
import { Timers } from '../timers.ts';

class FakeGroup {
  readonly id: CheckedGroup['id'];
  readonly machine = { position: { index: 5 } };
  engine = 'raft';
  role = 'follower';
  leader: string | undefined = 'n2';
  age_ms = 0;
  point: ReadPoint = { kind: 'at', index: 5 };
  reads = 0;

  constructor(incarnation: number) {
    this.id = { id: incarnation === 0 ? 'main' : 'job/7', incarnation };
  }

  get checked(): CheckedGroup {
    return this as unknown as CheckedGroup;
  }

  status(): object {
    return this;
  }

  read(): Promise<ReadPoint> {
    this.reads += 1;
    return Promise.resolve(this.point);
  }

  /** Nothing arrives any more. @param leader the leader that this node still believes in */
  disconnect(leader?: string): void {
    this.leader = leader;
    this.age_ms = 60_000;
    this.point = { kind: 'refused', code: 'no-leader' };
  }

  reconnect(): void {
    this.leader = 'n3';
    this.age_ms = 0;
    this.point = { kind: 'at', index: 5 };
  }
}

function setUp() {
  const clock = new VirtualClock();
  const [main, job] = [new FakeGroup(0), new FakeGroup(3)];
  const contacts = new ContactMonitor(main.checked, clock);
  contacts.start();
  const watch = (group: FakeGroup): { calls: number; readonly stop: () => void } => {
    const watcher = {
      calls: 0,
      stop: contacts.of(group.checked).onCutOff(() => (watcher.calls += 1)),
    };
    return watcher;
  };
  const isCutOff = (group: FakeGroup): boolean => contacts.of(group.checked).isCutOff();
  return { clock, main, job, contacts, watch, isCutOff };
}

test('a node is cut off after more than three seconds without a leader, until a heartbeat arrives', async () => {
  const { clock, main, watch, isCutOff } = setUp();
  const watcher = watch(main);
  main.disconnect();
  await clock.advance(3_000);
  expect([watcher.calls, isCutOff(main)]).toEqual([0, false]);
  await clock.advance(500);
  expect([watcher.calls, isCutOff(main)]).toEqual([1, true]);
  main.reconnect();
  expect(isCutOff(main)).toBe(false);
});

test('elections do not add up', async () => {
  const { clock, main, watch } = setUp();
  const watcher = watch(main);
  for (let election = 0; election < 10; election++) {
    main.disconnect();
    await clock.advance(2_500);
    main.reconnect();
    await clock.advance(500);
  }
  expect(watcher.calls).toBe(0);
});

test('the first request to a node that was cut off earlier finds it cut off', async () => {
  const { clock, main, isCutOff } = setUp();
  main.disconnect();
  await clock.advance(4_000);
  expect(isCutOff(main)).toBe(true);
});

test('a learner keeps its leader, and is cut off after ten seconds of silence', async () => {
  const { clock, main, isCutOff } = setUp();
  main.disconnect('n2');
  await clock.advance(9_500);
  expect(isCutOff(main)).toBe(false);
  await clock.advance(500);
  expect(isCutOff(main)).toBe(true);
});

test('a node that is behind is in contact only while it applies entries', async () => {
  const { clock, main, watch } = setUp();
  const watcher = watch(main);
  main.age_ms = Number.POSITIVE_INFINITY;
  main.point = { kind: 'at', index: 1_000 };
  for (let second = 0; second < 30; second++) {
    main.machine.position.index += 1;
    await clock.advance(1_000);
  }
  expect(watcher.calls).toBe(0);
  await clock.advance(10_000);
  expect(watcher.calls).toBeGreaterThan(0);
});

test('a stall of the process counts as one check', () => {
  const [timers, main] = [new Timers(), new FakeGroup(0)];
  const contacts = new ContactMonitor(main.checked, timers.clock);
  contacts.start();
  main.disconnect();
  timers.pass(60_000);
  expect(contacts.of(main.checked).isCutOff()).toBe(false);
});

test('an idle group is probed every five seconds, and only while a client waits on it', async () => {
  const { clock, main, job, watch } = setUp();
  job.age_ms = 60_000;
  const watcher = watch(job);
  await clock.advance(30_000);
  expect([watcher.calls, job.reads, main.reads]).toEqual([0, 6, 0]);
  watcher.stop();
  await clock.advance(30_000);
  expect(job.reads).toBe(6);
});

test('an idle group is probed at once when main is in doubt, and goes on if it has its own majority', async () => {
  const { clock, main, job, watch } = setUp();
  const watcher = watch(job);
  main.disconnect();
  await clock.advance(500);
  expect(job.reads).toBe(1);
  await clock.advance(30_000);
  expect(watcher.calls).toBe(0);
});

test('short polls notice that a group has lost its majority while main has one', async () => {
  const { clock, main, job, isCutOff } = setUp();
  job.disconnect();
  expect(isCutOff(job)).toBe(false);
  await clock.advance(3_500);
  expect([isCutOff(job), isCutOff(main)]).toEqual([true, false]);
});

test('a group that has ended is not cut off', async () => {
  const { clock, job, watch } = setUp();
  const watcher = watch(job);
  job.disconnect();
  job.role = 'stopped';
  await clock.advance(30_000);
  expect(watcher.calls).toBe(0);
});

test('no timer runs after the stop, or on a node without a cluster', () => {
  const { clock, main, contacts } = setUp();
  contacts.stop();
  main.engine = 'solo';
  new ContactMonitor(main.checked, clock).start();
  expect(clock.waiting).toBe(0);
});
