/** Machines that get no work: the dead, the departed, the slowed and the benched. */
import { describe, expect, test } from 'vitest';
import { nodeView } from '../../../src/projections/nodes/node-queries.ts';
import { OUTBOX } from '../../../src/projections/webhooks/outbox.ts';
import { BENCHED_MS, SLOWED_MS } from '../../../src/projections/work-queue/holders/bench.ts';
import {
  FAILURES_MAX,
  FAILURES_MAX_ON_PROBATION,
  failingRow,
  REMEMBERED_MAX,
} from '../../../src/projections/work-queue/holders/failing-nodes.ts';
import { FleetWorld } from '../../support/projections/fleet-world.ts';

/** The machine fails new items, which `good` then completes. */
function convict(world: FleetWorld, node_id: string, count = FAILURES_MAX): FleetWorld {
  const ids = world.addMany(count);
  return world.fail(node_id, ids).complete('good', ids).settle();
}

function benched(world: FleetWorld, ids: readonly string[]): readonly string[] {
  return ids.filter((id) => world.node(id).benched_until !== null);
}

describe.each(['dead', 'left'])('a machine that is %s', (state) => {
  test('gets nothing until it registers again', () => {
    const world = new FleetWorld(['a']).add('w').observe('a', state);
    expect(world.claimIds('a')).toEqual([]);
    const named = world.refused('claim_work', { node_id: 'a', work_id: 'w' });
    expect(named.about).toEqual({ reason: state });
    expect(world.register('a').claimIds('a')).toEqual(['w']);
  });

  test('got work under rules version 2', () => {
    expect(new FleetWorld(['a'], 2).add('w').observe('a', state).claimIds('a')).toEqual(['w']);
  });
});

describe('a machine that fails item after item', () => {
  test('pauses ever longer while a sound machine is busy, even an overloaded one', () => {
    const world = new FleetWorld(['bad', 'good']);
    world.do('node_level_changed', { node_id: 'good', level: 'overloaded' });
    const pauses = world.addMany(12, { max_attempts: 1 }).map((id) => {
      const pause = (world.fail('bad', [id]).node('bad').slowed_until ?? world.now) - world.now;
      world.settle(pause);
      return pause / 1000;
    });
    expect(pauses).toEqual([0, 0, 0, 0, 1, 2, 4, 8, 16, 30, 30, 30]);
    expect(benched(world, ['bad'])).toEqual([]);
  });

  test('gets nothing during a pause, and is cleared by one completion', () => {
    const world = new FleetWorld(['bad', 'good']);
    world.fail('bad', world.addMany(FAILURES_MAX)).add('next');
    expect(world.settle(SLOWED_MS.first - 1).claimIds('bad')).toEqual([]);
    expect(world.settle(1).claimIds('bad')).toEqual(['next']);
    world.do('complete_work', { work_id: 'next' });
    expect(world.fail('bad', world.addMany(1)).node('bad').slowed_until).toBeNull();
  });

  test('is not slowed if it is alone, and only its newest failures are remembered', () => {
    const world = new FleetWorld(['bad']);
    expect(world.fail('bad', world.addMany(50)).node('bad').slowed_until).toBeNull();
    expect(failingRow(world.tables, 'bad').work_ids).toHaveLength(REMEMBERED_MAX);
  });

  test('is benched once others have completed the items, and webhooks are told', () => {
    const world = new FleetWorld(['bad', 'good']);
    world.do('put_webhook', { id: 'h', url: 'https://hooks.example' });
    expect(benched(convict(world, 'bad', FAILURES_MAX - 1), ['bad'])).toEqual([]);
    convict(world, 'bad', 1).add('next').register('bad');
    expect(nodeView(world.tables, 'bad')?.can_accept_jobs).toBe(false);
    expect(world.settle(BENCHED_MS.first - 1).claimIds('bad')).toEqual([]);
    expect(world.settle(1).claimIds('bad')).toEqual(['next']);
    expect([...world.tables.of(OUTBOX).rows()].map(({ event }) => event)).toEqual([
      { type: 'node_benched', data: { node_id: 'bad', items: FAILURES_MAX, seconds: 60 } },
      { type: 'node_unbenched', data: { node_id: 'bad', reason: 'time' } },
    ]);
  });

  test('is benched sooner and longer each time, until an operator clears it', () => {
    const world = convict(new FleetWorld(['bad', 'good']), 'bad');
    const minutes = Array.from({ length: 8 }, () => {
      const length = world.node('bad').benched_until! - world.now;
      convict(world.settle(length), 'bad', FAILURES_MAX_ON_PROBATION);
      return length / 60_000;
    });
    expect(minutes).toEqual([1, 2, 4, 8, 16, 32, 60, 60]);
    world.do('unbench_node', { node_id: 'bad' });
    expect(world.do('unbench_node', { node_id: 'bad' }).facts).toEqual([]);
    expect(benched(convict(world, 'bad', FAILURES_MAX - 1), ['bad'])).toEqual([]);
    expect(world.refused('unbench_node', { node_id: 'nobody' }).code).toBe('not-found');
  });

  test('is left alone under rules version 2, or if it is not registered', () => {
    for (const world of [new FleetWorld(['bad', 'good'], 2), new FleetWorld(['good', 'other'])])
      expect(convict(world, 'bad').add('next').claimIds('bad')).toEqual(['next']);
  });
});

describe('no machine is held back', () => {
  test('for items that fail everywhere', () => {
    const machines = ['a', 'b', 'c'];
    const world = new FleetWorld(machines);
    for (const id of world.addMany(40)) for (const node_id of machines) world.fail(node_id, [id]);
    world.addMany(3);
    expect(machines.map((id) => world.settle().claim(id).length)).toEqual([1, 1, 1]);
  });

  test('for failures between completions', () => {
    const world = new FleetWorld(['flaky', 'good']);
    for (let round = 0; round < 5; round++)
      convict(world, 'flaky', FAILURES_MAX - 1).complete('flaky', world.addMany(1));
    expect(world.node('flaky')).toMatchObject({ benched_until: null, slowed_until: null });
  });

  test('for failures that it blames on the item, or for items that only it may run', () => {
    const world = new FleetWorld(['a', 'good']);
    world.fail('a', world.addMany(9), { retryable: false });
    world.fail('a', world.addMany(9, { target_node: 'a' }));
    expect(failingRow(world.tables, 'a').failures).toBe(0);
  });
});

describe('the bench', () => {
  const BAD = ['b1', 'b2', 'b3', 'b4', 'b5'];

  function crowded(): FleetWorld {
    const world = new FleetWorld([...BAD, 'good']);
    for (const node_id of ['v1', 'v2', 'v3'])
      world.do('register_node', { node_id, roles: ['voter'] });
    for (const node_id of BAD) convict(world.pass(1), node_id);
    return world;
  }

  test('holds a third of the machines that work, and a free seat goes to the next', () => {
    const world = crowded();
    expect(benched(world, BAD)).toEqual(['b1', 'b2']);
    world.do('unbench_node', { node_id: 'b1' });
    expect(benched(world.settle(), BAD)).toEqual(['b2', 'b3']);
  });

  test('is emptied as the fleet shrinks', () => {
    const world = crowded().observe('b5', 'dead').settle();
    expect(benched(world, BAD)).toEqual(['b2']);
    for (const node_id of ['b1', 'b3', 'b4', 'good']) world.do('drain_node', { node_id });
    expect(benched(world.settle(), BAD)).toEqual([]);
  });
});
