/** Where work and jobs go when a node fails them, or is gone. */
import { describe, expect, test } from 'vitest';
import { ASSIGNMENTS } from '../../../src/projections/assignments/assignment-table.ts';
import { explainPlacement, PLACEMENTS } from '../../../src/projections/assignments/placement.ts';
import {
  TEMPORARY_EXCLUSIONS,
  EXCLUSION_MS,
} from '../../../src/projections/work-queue/scheduling/temporary-exclusions.ts';
import { QueueWorld } from '../../support/projections/queue-world.ts';

const WORKER = { worker: {}, reports: true, cpu_milli: 8000, memory_mib: 8000 };

class Fleet extends QueueWorld {
  constructor(nodes: Readonly<Record<string, object>>) {
    super();
    this.raiseRules();
    for (const [node_id, has] of Object.entries(nodes))
      this.do('register_node', { node_id, ...WORKER, ...has });
  }

  /** The node claims the item and fails it. @returns the fact */
  fail(work_id: string, node_id: string): object {
    const token = this.take(work_id, node_id);
    const failure = { work_id, token, error: 'no luck', delay_seconds: 0 };
    return this.do('fail_work', failure).facts[0]!;
  }

  dies(...ids: readonly string[]): this {
    const events = ids.map((node_id) => ({ node_id, event: 'dead', source: 'http' }));
    this.do('node_membership_event', { events });
    return this;
  }
}

describe('an item that failed on a node', () => {
  test('goes to another one that can take it, and the log says why', () => {
    const fleet = new Fleet({ a: {}, b: {} }).add('w');
    expect(fleet.fail('w', 'a')).toMatchObject({
      type: 'work_failed',
      passes_by: 'a',
      passes_by_until: fleet.now + EXCLUSION_MS,
      taker: 'b',
    });
    expect(fleet.claimIds('a')).toEqual([]);
    expect(fleet.claimIds('b')).toEqual(['w']);
  });

  test('stays with it where nobody else can take it', () => {
    const others = {
      b: { worker: { queues: ['other'] } },
      c: { cpu_milli: 100 },
      d: { worker: null },
    };
    const fleet = new Fleet({ a: {}, ...others }).add('w', { requires: { cpu_milli: 4000 } });
    expect(fleet.fail('w', 'a')).not.toHaveProperty('passes_by');
    expect(fleet.row('w').excluded_nodes).toEqual([]);
  });

  test('comes back to it when the others have left it for a minute', () => {
    const fleet = new Fleet({ a: {}, b: {} }).add('w', { excluded_nodes: ['z'] });
    fleet.fail('w', 'a');
    fleet.pass(EXCLUSION_MS - 1);
    expect(fleet.duties()).toEqual([]);
    fleet.pass(1);
    expect(fleet.duties()).toEqual(['activate_work']);
    expect(fleet.row('w').excluded_nodes).toEqual(['z']);
    expect(fleet.tables.of(TEMPORARY_EXCLUSIONS).size).toBe(0);
    const filter = { resources: { cpu_milli: 8000, memory_mib: 0 } };
    expect(fleet.claimIds('a', filter)).toEqual(['w']);
  });
});

const CANDIDATE = { gpu_power: 1000, capacity_free: 1000, load: 0 };

describe('a job', () => {
  test('passes the dead, the drained and the overloaded by, and says so', () => {
    const fleet = new Fleet({ a: {}, b: {}, c: {}, d: {} }).dies('a');
    fleet.do('drain_node', { node_id: 'b' });
    fleet.do('node_level_changed', { node_id: 'c', level: 'overloaded' });
    const candidates = ['a', 'b', 'c', 'd', 'e'].map((node_id) => ({ node_id, ...CANDIDATE }));
    fleet.do('place_job', { job_id: 'j', candidates });
    const explained = explainPlacement(fleet.tables, 'j')!.candidates;
    expect(explained.map(({ verdict }) => verdict)).toEqual([
      'dead',
      'drained',
      'overloaded',
      'chosen',
      'ranked lower',
    ]);
    const none = fleet.refused('place_job', { job_id: 'k', candidates: candidates.slice(0, 2) });
    expect(none.about['ruled_out']).toEqual([
      { node_id: 'a', reason: 'dead' },
      { node_id: 'b', reason: 'drained' },
    ]);
  });

  test('is forgotten once the candidates of ended jobs take too much memory, unless it still runs', () => {
    const fleet = new Fleet({});
    const candidates = Array.from({ length: 100 }, (_, place) => ({
      ...CANDIDATE,
      node_id: String(place).padStart(128, 'n'),
      gpu_model: 'g'.repeat(128),
    }));
    fleet.do('place_job', { job_id: 'runs', candidates });
    for (let job = 0; job < 850; job++) {
      const job_id = `j${job}`;
      fleet.do('place_job', { job_id, candidates });
      fleet.do('fail_job_assignment', {
        job_id,
        token: fleet.tables.of(ASSIGNMENTS).get(job_id)!.token,
        error: 'no luck',
      });
    }
    expect(['runs', 'j0', 'j849'].map((id) => fleet.tables.of(PLACEMENTS).has(id))).toEqual([
      true,
      false,
      true,
    ]);
  });

  test('moves to the next best node when its own is gone', () => {
    const strong = { gpu_model: 'H100', gpu_count: 8 };
    const fleet = new Fleet({ a: {}, b: {}, c: strong, voter: { roles: ['voter'] } });
    const candidates = ['a', 'b'].map((node_id) => ({ node_id, ...CANDIDATE }));
    fleet.do('place_job', { job_id: 'placed', candidates });
    fleet.do('assign_job', { job_id: 'named', node_id: 'a' });
    const nodeOf = (job_id: string) => fleet.tables.of(ASSIGNMENTS).get(job_id)?.node_id;
    fleet.dies('a');
    expect([nodeOf('placed'), nodeOf('named')]).toEqual(['b', 'c']);
    // Nobody is left: it stays, until its node is back.
    fleet.dies('b', 'c');
    expect(nodeOf('named')).toBe('c');
  });
});
