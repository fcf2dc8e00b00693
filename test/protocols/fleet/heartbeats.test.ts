/** What silence, goodbyes and loads of nodes lead to in the log. Time is virtual, and the table `nodes` is the real one. */
import { describe, expect, test } from 'vitest';
import { type HeartbeatResult, Fleet } from '../../../src/protocols/fleet/fleet.ts';
import { PROCESSES_MAX } from '../../../src/protocols/fleet/process-liveness.ts';
import { type Report, REPORT } from '../../../src/protocols/fleet/report.ts';
import { NODES } from '../../../src/projections/nodes/node-table.ts';
import { QueueWorld } from '../../support/projections/queue-world.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

const MINUTE = 60_000;

/** A leader with its table and its clock, without a log. */
class Leader {
  readonly world = new QueueWorld();
  readonly clock = new VirtualClock(this.world.moment.at);
  readonly fleet: Fleet;
  isLeader = true;
  readonly entries: string[] = [];

  constructor() {
    this.world.do('raise_rules_version', { version: 2 });
    this.fleet = new Fleet({
      nodeId: 'leader',
      clock: this.clock,
      group: this.#group(),
      exchange: undefined,
      interval: 5_000,
      peerTimeout: 15_000,
      loadMax: 80,
      onError: (error) => {
        throw error;
      },
    });
    this.fleet.start();
  }

  #group(): ConstructorParameters<typeof Fleet>[0]['group'] {
    const { world, clock } = this;
    const isLeader = (): boolean => this.isLeader;
    return {
      machine: world,
      leader: 'leader',
      get isLeader() {
        return isLeader();
      },
      now: () => clock.now(),
      propose: async ({ type, data }) => {
        this.entries.push(type);
        this.#at(() => world.do(type, data));
      },
    };
  }

  /** Decides at the time of the clock. */
  #at<Result>(act: () => Result): Result {
    this.world.pass(this.clock.now() - this.world.moment.at);
    return act();
  }

  register(...ids: readonly string[]): this {
    const data = { reports: true, cpu_milli: 8000 };
    for (const node_id of ids) this.apply('register_node', { node_id, ...data });
    return this;
  }

  /** An entry that the leader applies. */
  apply(type: string, data: object): void {
    const outcome = this.#at(() => this.world.do(type, data));
    this.fleet.note({ entry: { type }, outcome: { kind: 'applied', ...outcome } } as never);
  }

  report(node_id: string, report: Partial<Report> = {}): Promise<HeartbeatResult> {
    return this.fleet.report(node_id, REPORT.parse(report));
  }

  /** Lets time pass while these nodes report. */
  async pass(seconds: number, reports: Readonly<Record<string, Partial<Report>>> = {}) {
    for (let passed = 0; passed < seconds; passed += 5) {
      for (const [id, report] of Object.entries(reports)) await this.report(id, report);
      await this.clock.advance(5_000);
    }
  }

  state(node_id: string): string {
    return this.world.tables.of(NODES).get(node_id)!.state;
  }

  level(node_id: string): string {
    return this.world.tables.of(NODES).get(node_id)!.level;
  }
}

test('silence for the timeout is death, and those that die together share an entry', async () => {
  const leader = new Leader().register('a', 'b', 'c');
  await leader.pass(30, { a: {} });
  expect(['a', 'b', 'c'].map((id) => leader.state(id))).toEqual(['alive', 'dead', 'dead']);
  expect(leader.entries).toEqual(['node_membership_event']);
  await leader.pass(10, { a: {}, b: {} });
  expect(leader.state('b')).toBe('alive');
});

test('a node that never reports is not watched', async () => {
  const leader = new Leader();
  leader.world.do('register_node', { node_id: 'by-hand' });
  await leader.pass(60);
  expect(leader.state('by-hand')).toBe('alive');
  expect(await leader.report('by-hand')).toEqual({ kind: 'unknown-node' });
});

test('a new leader declares nobody dead for one timeout', async () => {
  const leader = new Leader().register('a');
  leader.isLeader = false;
  await leader.pass(600);
  leader.isLeader = true;
  await leader.pass(15);
  expect(leader.state('a')).toBe('alive');
  await leader.pass(5);
  expect(leader.state('a')).toBe('dead');
});

test('a node that says goodbye has left at once, unless another of its processes stays', async () => {
  const leader = new Leader().register('a');
  await leader.pass(5, { a: { machine: 'm', process: 1 } });
  await leader.pass(5, { a: { machine: 'm', process: 2 } });
  await leader.report('a', { machine: 'm', process: 1, leaves: true });
  await leader.clock.advance(1_000);
  expect(leader.state('a')).toBe('alive');
  await leader.report('a', { machine: 'm', process: 2, leaves: true });
  await leader.clock.advance(1_000);
  expect(leader.state('a')).toBe('left');
  await leader.pass(60);
  expect(leader.state('a')).toBe('left');
});

test('extending a lease is a sign of life', async () => {
  const leader = new Leader().register('a');
  const { world, clock } = leader;
  const token = world.add('w').take('w', 'a', 3_600);
  for (let round = 0; round < 6; round += 1) {
    await clock.advance(10_000);
    leader.apply('extend_work', { items: [{ work_id: 'w', token }] });
  }
  expect(leader.state('a')).toBe('alive');
});

/** One node with processes that report every five seconds, and an item for each that works. */
class Workers extends Leader {
  constructor(...processes: readonly number[]) {
    super();
    this.register('a');
    for (const process of processes) this.take(process);
  }

  /** Adds an item `w<process>`, which the process holds for an hour. @returns its token */
  take(process: number): number {
    const work_id = `w${process}`;
    const claim = { node_id: 'a', work_id, process, lease_seconds: 3_600 };
    const { results } = this.world.add(work_id).do('claim_work', claim);
    return (results[0] as { readonly token: number }).token;
  }

  /** Lets time pass while these processes report. */
  async run(seconds: number, ...processes: readonly number[]): Promise<void> {
    for (let passed = 0; passed < seconds; passed += 5) {
      for (const process of processes) await this.report('a', { machine: 'm', process });
      await this.clock.advance(5_000);
    }
  }
}

describe('when a process dies and its node lives on', () => {
  test('its claims are offered again after the timeout, and those of the others stay', async () => {
    const leader = new Workers(1, 2);
    await leader.run(20, 1, 2);
    // Number 1 is started again as 3.
    leader.take(3);
    await leader.run(5, 2, 3);
    expect(leader.world.status('w1')).toBe('claimed');
    await leader.run(10, 2, 3);
    expect(leader.world.row('w1')).toMatchObject({ status: 'pending', error: 'process-gone' });
    expect(['w2', 'w3'].map((id) => leader.world.status(id))).toEqual(['claimed', 'claimed']);
    expect([leader.state('a'), leader.entries]).toEqual(['alive', ['end_claims']]);
  });

  test('a claim that names no process stays', async () => {
    const leader = new Workers();
    leader.world.add('w').take('w', 'a', 3_600);
    await leader.run(60, 1);
    await leader.run(60, 2);
    expect([leader.world.status('w'), leader.entries]).toEqual(['claimed', []]);
  });

  test('the next leader finds it, after a timeout of its own', async () => {
    const leader = new Workers(1);
    leader.isLeader = false;
    await leader.run(600);
    leader.isLeader = true;
    await leader.run(15, 2);
    expect(leader.world.status('w1')).toBe('claimed');
    await leader.run(10, 2);
    expect(leader.world.status('w1')).toBe('pending');
  });

  test('a process that extends its leases is alive', async () => {
    const leader = new Workers();
    const token = leader.take(1);
    for (let round = 0; round < 6; round += 1) {
      leader.apply('extend_work', { items: [{ work_id: 'w1', token }] });
      await leader.run(10, 2);
    }
    expect(leader.world.status('w1')).toBe('claimed');
  });

  test('none is found gone where too many have one name to remember them', async () => {
    const leader = new Workers(0);
    const others = Array.from({ length: PROCESSES_MAX }, (_, number) => number + 1);
    await leader.run(30, ...others);
    expect(leader.world.status('w0')).toBe('claimed');
    await leader.run(90, 1);
    // The others are forgotten when a new one reports.
    await leader.run(20, 1, 1_000);
    expect(leader.world.status('w0')).toBe('pending');
  });
});

test('a node that comes and goes changes its state twice in ten minutes', async () => {
  const leader = new Leader().register('gray');
  for (let round = 0; round < 14; round += 1) {
    await leader.pass(35);
    await leader.pass(5, { gray: {} });
  }
  expect(leader.entries).toEqual(['node_membership_event', 'node_membership_event']);
  // One that stays away is dead all the same.
  await leader.pass(90);
  expect(leader.state('gray')).toBe('dead');
});

test('another machine with the name of a node is told whose it is', async () => {
  const leader = new Leader().register('a');
  await leader.report('a', { machine: 'one at 10.0.0.1' });
  expect(await leader.report('a', { machine: 'two at 10.0.0.2' })).toEqual({
    kind: 'taken',
    by: 'one at 10.0.0.1',
  });
  expect(await leader.report('a', { machine: 'one at 10.0.0.1' })).toMatchObject({ kind: 'heard' });
  // One that is gone has lost its name.
  await leader.pass(15);
  expect(await leader.report('a', { machine: 'two at 10.0.0.2' })).toMatchObject({ kind: 'heard' });
});

test('the load of a node is known until it is silent or leaves', async () => {
  const leader = new Leader().register('a');
  await leader.report('a', { load: REPORT.shape.load.parse({ cpu_percent: 85 }) });
  await leader.clock.advance(10_000);
  expect(leader.fleet.loadOf('a')).toMatchObject({ cpu_percent: 85 });
  await leader.clock.advance(5_000);
  expect(leader.fleet.loadOf('a')).toBeUndefined();
  await leader.report('a');
  expect(leader.fleet.loadOf('a')).toMatchObject({ cpu_percent: 0 });
  await leader.report('a', { leaves: true });
  expect(leader.fleet.loadOf('a')).toBeUndefined();
});

test('a load beyond the limit is an entry once it lasts, and so is its end', async () => {
  const leader = new Leader().register('a');
  const busy = { a: { load: REPORT.shape.load.parse({ cpu_percent: 85 }) } };
  const fair = { a: { load: REPORT.shape.load.parse({ cpu_percent: 75 }) } };
  const idle = { a: { load: REPORT.shape.load.parse({ load_average_1m: 2 }) } };
  await leader.pass(10, busy);
  await leader.pass(30, idle);
  expect(leader.entries).toEqual([]);
  await leader.pass(30, busy);
  expect(leader.level('a')).toBe('overloaded');
  await leader.pass(MINUTE / 1000, fair);
  expect(leader.level('a')).toBe('overloaded');
  await leader.pass(30, idle);
  expect(leader.level('a')).toBe('normal');
  expect(leader.entries).toEqual(['node_level_changed', 'node_level_changed']);
});

describe('a claim that keeps its lease', () => {
  const [WORKER, AGENT] = [{ a: { process: 1 } }, { a: { process: 2 } }];

  async function holding(): Promise<Leader> {
    const leader = new Leader().register('a');
    leader.world.raiseRules().add('w');
    await leader.pass(5, WORKER);
    await leader.pass(5, AGENT);
    leader.apply('claim_work', { node_id: 'a', process: 1, lease_seconds: 3600, keep_lease: true });
    return leader;
  }

  test.each([5, 10, 30, 600])(
    'outlasts an outage of %i s, after which another process reports first',
    async (seconds) => {
      const leader = await holding();
      await leader.pass(seconds);
      await leader.pass(10, AGENT);
      await leader.pass(120, WORKER);
      expect([leader.state('a'), leader.world.status('w')]).toEqual(['alive', 'claimed']);
    },
  );

  test('ends when the machine keeps reporting without its process', async () => {
    const leader = await holding();
    await leader.pass(25, AGENT);
    expect(leader.world.row('w')).toMatchObject({ status: 'pending', error: 'process-gone' });
  });
});
