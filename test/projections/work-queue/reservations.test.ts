import { describe, expect, test } from 'vitest';
import { CLAIM_FILTER } from '../../../src/projections/placement/claim-filter.ts';
import { type Claim, hasClaimableWork } from '../../../src/projections/work-queue/claim-work.ts';
import { RESERVATIONS } from '../../../src/projections/work-queue/scheduling/reservation-table.ts';
import { RESERVATION_MS } from '../../../src/projections/work-queue/scheduling/reservations.ts';
import { QueueWorld } from '../../support/projections/queue-world.ts';

const capacity = { gpus: 8, cpu_milli: 64_000, memory_mib: 0 };

function filterWith(free: number): object {
  return {
    gpu: { model: 'H100', count: free },
    resources: { cpu_milli: 32_000, memory_mib: 0 },
    max: 100,
  };
}

/** Every machine has eight GPUs. Twenty items of one GPU wait, behind whatever a test adds. */
class Fleet extends QueueWorld {
  constructor(rules?: number) {
    super();
    const small = Array.from({ length: 20 }, (_, number) => `small-${number}`);
    this.raiseRules(rules).add(small, { priority: 0, requires: { min_gpus: 1 } });
  }

  addBig(work_id: string, columns: object = {}): this {
    return this.add(work_id, { priority: 90, requires: { min_gpus: 8 }, ...columns });
  }

  claimWith(node_id: string, free: number, more: object = { capacity }): readonly string[] {
    const { results } = this.do('claim_work', { node_id, filter: filterWith(free), ...more });
    return (results as Claim[]).map(({ work_id }) => work_id);
  }

  isWorthClaiming(node_id: string, free: number): boolean {
    const filter = { ...CLAIM_FILTER.parse(filterWith(free)), capacity };
    return hasClaimableWork(this.tables, this.moment, node_id, filter);
  }

  get waiting(): Readonly<Record<string, string>> {
    const rows = [...this.tables.of(RESERVATIONS).rows()];
    return Object.fromEntries(rows.map(({ work_id, node_id }) => [work_id, node_id]));
  }
}

test('a machine keeps freed GPUs for the most urgent item, and then gets it', () => {
  const fleet = new Fleet().addBig('big');
  expect([1, 3, 7].flatMap((free) => fleet.claimWith('a', free))).toEqual([]);
  expect(fleet.waiting).toEqual({ big: 'a' });
  expect(fleet.claimWith('a', 8)).toEqual(['big']);
  expect(fleet.waiting).toEqual({});
});

test('one machine waits for each big item, and the others go on', () => {
  const fleet = new Fleet().addBig('big-1').addBig('big-2');
  expect(['a', 'b', 'c'].map((node) => fleet.claimWith(node, 2).length)).toEqual([0, 0, 2]);
  expect(fleet.waiting).toEqual({ 'big-1': 'a', 'big-2': 'b' });
});

test('a waiting machine still runs more urgent items, and items that need nothing it keeps', () => {
  const fleet = new Fleet().addBig('big');
  fleet.claimWith('a', 2);
  fleet.add('urgent', { priority: 100, requires: { min_gpus: 1 } });
  fleet.add('cpu', { priority: 0, requires: { cpu_milli: 4000 } });
  expect(fleet.claimWith('a', 2)).toEqual(['urgent', 'cpu']);
});

test('an older item of the same priority is not passed, also within one claim', () => {
  const fleet = new Fleet().add('first', { priority: 90, requires: { min_gpus: 1 } }).addBig('big');
  fleet.add('later', { priority: 90, requires: { min_gpus: 1 } });
  expect(fleet.claimWith('a', 8)).toEqual(['first']);
});

test.each([
  ['CPUs', { cpu_milli: 48_000 }, { cpu_milli: 1000 }],
  ['a whole GPU', { min_gpus: 2 }, { min_gpu_milli: 100 }],
])('a machine also waits for %s', (_, big, small) => {
  const fleet = new Fleet()
    .addBig('big', { requires: big })
    .add('tiny', { priority: 1, requires: small });
  expect(fleet.claimWith('a', 1)).not.toContain('tiny');
  expect(fleet.waiting).toEqual({ big: 'a' });
});

test.each([
  ['is too big for it', { requires: { min_gpus: 16 } }],
  ['needs another model', { requires: { min_gpus: 8, gpu_models: ['A100'] } }],
  ['excludes it', { excluded_nodes: ['a'] }],
  ['is in another queue', { queue: 'other' }],
])('a machine does not wait for an item that %s', (_, columns) => {
  const fleet = new Fleet().addBig('big', columns);
  expect(fleet.claimWith('a', 2)).toHaveLength(2);
});

test('a reservation ends when its item is cancelled or claimed elsewhere', () => {
  const fleet = new Fleet().addBig('big-1').addBig('big-2');
  for (const node of ['a', 'b']) fleet.claimWith(node, 1);
  expect(fleet.claimWith('idle', 8)).toEqual(['big-1']);
  fleet.do('cancel_work', { work_id: 'big-2' });
  expect(fleet.waiting).toEqual({});
  expect(fleet.claimWith('a', 1)).toHaveLength(1);
});

test('a machine turns to a more urgent item, and frees the earlier one for others', () => {
  const fleet = new Fleet().addBig('big');
  fleet.claimWith('a', 1);
  fleet.addBig('urgent', { priority: 100 }).claimWith('a', 1);
  fleet.claimWith('b', 1);
  expect(fleet.waiting).toEqual({ urgent: 'a', big: 'b' });
});

test('a claim is worth an entry only while it would change the reservation', () => {
  const fleet = new Fleet().addBig('big');
  expect([0, 1].map((free) => fleet.isWorthClaiming('a', free))).toEqual([false, true]);
  fleet.claimWith('a', 1);
  expect([1, 2].map((free) => fleet.isWorthClaiming('a', free))).toEqual([false, true]);
});

describe('another machine takes over', () => {
  test('if it has less left to free', () => {
    const fleet = new Fleet().addBig('big');
    fleet.claimWith('a', 2);
    expect(fleet.claimWith('b', 6)).toEqual([]);
    expect(fleet.claimWith('a', 2)).toHaveLength(2);
  });

  test('if the waiting machine is drained', () => {
    const fleet = new Fleet().addBig('big');
    fleet.do('register_node', { node_id: 'a' });
    fleet.claimWith('a', 6);
    fleet.do('drain_node', { node_id: 'a' });
    fleet.claimWith('b', 1);
    expect(fleet.waiting).toEqual({ big: 'b' });
  });

  test('if the waiting machine takes too long, and it gets twice the time', () => {
    const fleet = new Fleet().addBig('big');
    fleet.claimWith('a', 7);
    fleet.pass(RESERVATION_MS).claimWith('b', 1);
    expect(fleet.claimWith('a', 7)).toHaveLength(7);
    fleet.pass(2 * RESERVATION_MS - 1).claimWith('c', 1);
    expect(fleet.waiting).toEqual({ big: 'b' });
    fleet.pass(1).claimWith('c', 1);
    expect(fleet.waiting).toEqual({ big: 'c' });
  });
});

describe('a claim without a capacity', () => {
  const registration = {
    node_id: 'a',
    gpu_model: 'H100',
    gpu_count: 8,
    worker: { queues: ['default'] },
  };

  test('waits only if its machine registered as a worker', () => {
    const fleet = new Fleet().addBig('big');
    fleet.do('register_node', registration);
    expect(['plain', 'a'].map((node) => fleet.claimWith(node, 2, {}).length)).toEqual([2, 0]);
  });

  test('never waits under rules version 2', () => {
    const fleet = new Fleet(2).addBig('big');
    fleet.do('register_node', registration);
    expect(fleet.claimWith('a', 2, {})).toHaveLength(2);
  });
});
