/** Claims that keep their lease, and completions that arrive late. */
import { describe, expect, test } from 'vitest';
import type { Claim } from '../../../src/projections/work-queue/claim-work.ts';
import { KEPT_CLAIMS } from '../../../src/projections/work-queue/holders/kept-claims.ts';
import { LAPSED_CLAIMS } from '../../../src/projections/work-queue/holders/lapsed-claims.ts';
import { FleetWorld } from '../../support/projections/fleet-world.ts';

const LEASE_MS = 60_000;

describe('a claim with keep_lease', () => {
  function holding(): { world: FleetWorld; token: number } {
    const world = new FleetWorld(['a']).add(['kept', 'plain']);
    const claim = { node_id: 'a', work_id: 'kept', keep_lease: true, process: 1 };
    const [{ token }] = world.do('claim_work', claim).results as [Claim];
    world.take('plain', 'a');
    return { world: world.observe('a', 'dead'), token };
  }

  test('outlasts the death of its machine, unlike a plain claim', () => {
    const { world, token } = holding();
    expect([world.status('kept'), world.status('plain')]).toEqual(['claimed', 'pending']);
    world.do('end_claims', { items: [{ work_id: 'kept', token }] });
    world.do('complete_work', { work_id: 'kept', token });
    expect(world.tables.of(KEPT_CLAIMS).size).toBe(0);
  });

  test('ends with its lease, and the next claim does not inherit it', () => {
    const { world } = holding();
    expect(world.settle(LEASE_MS).row('kept').error).toBe('lease-expired');
    world.observe('a', 'alive').take('kept', 'a');
    expect(world.observe('a', 'dead').status('kept')).toBe('pending');
  });

  test('ends when the machine leaves', () => {
    expect(holding().world.observe('a', 'left').row('kept').error).toBe('node-gone');
  });

  test('ends when its process is gone from a machine that is alive', () => {
    const { world, token } = holding();
    world.observe('a', 'alive').do('end_claims', { items: [{ work_id: 'kept', token }] });
    expect(world.row('kept').error).toBe('process-gone');
  });
});

describe('a late completion', () => {
  function lapsed(columns: object = {}) {
    const world = new FleetWorld(['a', 'b']).add('w', columns);
    const token = world.take('w', 'a');
    world.pass(LEASE_MS);
    return { world, token, late: { work_id: 'w', token, late: true, result: { loss: 1 } } };
  }

  const ENDINGS: Readonly<Record<string, (world: FleetWorld) => unknown>> = {
    'is void but not yet expired': () => undefined,
    'has expired': (world) => world.settle(),
    'ended with its machine': (world) => world.observe('a', 'dead'),
  };

  test.each(Object.entries(ENDINGS))('counts once if the claim %s', (_name, end) => {
    const { world, token, late } = lapsed();
    end(world);
    expect(world.refused('complete_work', { work_id: 'w', token }).code).toBe('stale-token');
    expect(world.refused('complete_work', { ...late, token: token + 1 }).code).toBe('stale-token');
    world.do('complete_work', late);
    const result = { loss: 1 };
    expect(world.row('w')).toMatchObject({ status: 'completed', claimed_by: 'a', token, result });
    expect(world.claimIds('b')).toEqual([]);
    expect(world.refused('complete_work', late)).toEqual({
      code: 'illegal-transition',
      about: { status: 'completed', token },
    });
    expect(world.tables.of(LAPSED_CLAIMS).size).toBe(0);
  });

  const OBSTACLES: Readonly<Record<string, (world: FleetWorld) => unknown>> = {
    granted: (world) => world.take('w', 'b'),
    'granted and released': (world) =>
      world.do('release_work', { work_id: 'w', token: world.take('w', 'b') }),
    'granted and expired again': (world) => [world.take('w', 'b'), world.settle(LEASE_MS)],
    'cancelled and retried': (world) =>
      ['cancel_work', 'retry_work'].map((type) => world.do(type, { work_id: 'w' })),
    'purged and added again': (world) => [
      world.do('purge_work', { queue: 'default', statuses: ['pending'] }),
      world.add('w'),
    ],
  };

  test.each(Object.entries(OBSTACLES))('is refused if the item was %s since', (_name, act) => {
    const { world, late } = lapsed();
    act(world.settle());
    expect(world.refused('complete_work', late).code).toBe('stale-token');
  });

  test('is refused if a cancellation was requested before the lease ended', () => {
    const world = new FleetWorld(['a']).add('w');
    const late = { work_id: 'w', token: world.take('w', 'a'), late: true };
    world.do('cancel_work', { work_id: 'w' });
    expect(world.pass(LEASE_MS).refused('complete_work', late).code).toBe('stale-token');
    expect(world.settle().refused('complete_work', late).about).toEqual({ status: 'cancelled' });
  });

  test('rescues an item that timed out, and the items that failed only because of it', () => {
    const { world, late } = lapsed({ max_attempts: 1 });
    const after = (...depends_on: string[]) => ({ depends_on, on_dependency_failure: 'fail' });
    world.add('other').add('waits', { depends_on: ['w'] });
    world.add('child', after('w')).add('grandchild', after('child'));
    world.add('doomed', after('w', 'other')).add('unwanted', after('w'));
    world.do('cancel_work', { work_id: 'unwanted' });
    world.settle().do('cancel_work', { work_id: 'other' });
    const statuses = () =>
      ['w', 'waits', 'child', 'grandchild', 'doomed', 'unwanted'].map((id) => world.status(id));
    expect(statuses().join(' ')).toBe('timeout scheduled failed failed failed cancelled');
    world.settle().do('complete_work', late);
    world.settle();
    expect(statuses().join(' ')).toBe('completed pending pending scheduled failed cancelled');
    expect(world.complete('b', ['child']).status('grandchild')).toBe('pending');
  });

  test('leaves a dependent failed if its unique key was taken since', () => {
    const { world, late } = lapsed({ max_attempts: 1 });
    world.add('child', { depends_on: ['w'], on_dependency_failure: 'fail', unique_key: 'k' });
    world.settle().add('successor', { unique_key: 'k' }).do('complete_work', late);
    expect([world.status('w'), world.status('child')]).toEqual(['completed', 'failed']);
  });
});

test.each([1, 2])('rules version %i refuses both fields', (rules) => {
  const world = new FleetWorld([], rules);
  const needs = 'needs rules version 3';
  expect(() => world.apply('claim_work', { node_id: 'a', keep_lease: true })).toThrow(needs);
  expect(() => world.apply('complete_work', { work_id: 'w', late: true })).toThrow(needs);
});
