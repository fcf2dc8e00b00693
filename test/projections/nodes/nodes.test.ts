/** The nodes of the fleet in the log, and what follows for work when one is drained or dies. */
import { describe, expect, test } from 'vitest';
import { listDatacenters } from '../../../src/projections/nodes/datacenters.ts';
import { listNodes, nodeView } from '../../../src/projections/nodes/node-queries.ts';
import { NODES, NODES_MAX } from '../../../src/projections/nodes/node-table.ts';
import { hasClaimableWork } from '../../../src/projections/work-queue/claim-work.ts';
import { CLAIM_FILTER } from '../../../src/projections/placement/claim-filter.ts';
import { QueueWorld } from '../../support/projections/queue-world.ts';

class Fleet extends QueueWorld {
  constructor(...ids: readonly string[]) {
    super();
    this.raiseRules();
    for (const node_id of ids) this.do('register_node', { node_id, gpu_count: 8 });
  }

  hears(node_id: string, event: string, incarnation = 0): this {
    const events = [{ node_id, event, incarnation, source: 'http', observers: ['n9'] }];
    this.do('node_membership_event', { events });
    return this;
  }

  node(node_id: string): ReturnType<typeof nodeView> {
    return nodeView(this.tables, node_id);
  }
}

describe('a node', () => {
  test('is known from its registration on, and may say anew what it has', () => {
    const fleet = new Fleet('n1');
    const { registered_index } = fleet.node('n1')!;
    fleet.do('register_node', { node_id: 'n1', gpu_model: 'H100', gpu_count: 4 });
    expect(fleet.node('n1')).toMatchObject({
      gpu_model: 'H100',
      gpu_count: 4,
      registered_index,
      state: 'alive',
      can_accept_jobs: true,
    });
  });

  test('follows the events of its newest incarnation', () => {
    const fleet = new Fleet('n1').hears('n1', 'suspect', 1).hears('n1', 'alive', 2);
    expect(fleet.hears('n1', 'dead', 1).node('n1')?.state).toBe('alive');
    expect(fleet.hears('n1', 'dead', 2).node('n1')?.state).toBe('dead');
    expect(
      listNodes(fleet.tables, { limit: 9, after: undefined, state: 'dead' }).rows,
    ).toHaveLength(1);
    fleet.do('register_node', { node_id: 'n1' });
    expect(fleet.node('n1')?.state).toBe('alive');
  });

  test('accepts no jobs while its load or health is not normal', () => {
    const fleet = new Fleet('n1');
    fleet.do('node_level_changed', { node_id: 'n1', level: 'overloaded' });
    expect(fleet.node('n1')?.can_accept_jobs).toBe(false);
    fleet.do('node_level_changed', { node_id: 'n1', level: 'normal' });
    expect(fleet.node('n1')?.can_accept_jobs).toBe(true);
  });

  test.each(['drain_node', 'undrain_node'])(
    'that never registered cannot be named by %s',
    (type) => {
      expect(new Fleet().refused(type, { node_id: 'n1' }).code).toBe('not-found');
    },
  );
});

describe('a drained node', () => {
  test('gets no new work, and its holder is told to finish', () => {
    const fleet = new Fleet('n1').add(['a', 'b']);
    const token = fleet.take('a', 'n1');
    fleet.do('drain_node', { node_id: 'n1' });
    expect(fleet.claimIds('n1')).toEqual([]);
    expect(hasClaimableWork(fleet.tables, fleet.moment, 'n1', CLAIM_FILTER.parse({}))).toBe(false);
    const named = fleet.refused('claim_work', { node_id: 'n1', work_id: 'b' });
    expect(named).toMatchObject({ code: 'conflict', about: { reason: 'drained' } });
    const extension = { items: [{ work_id: 'a', token }] };
    expect(fleet.do('extend_work', extension).results).toMatchObject([{ directive: 'drain' }]);
    fleet.do('complete_work', { work_id: 'a', token });
    fleet.do('undrain_node', { node_id: 'n1' });
    expect(fleet.claimIds('n1')).toEqual(['b']);
  });
});

describe('a node that dies', () => {
  test.each(['dead', 'left'])(
    '%s: its claims are offered again at once, and its token is stale',
    (event) => {
      const fleet = new Fleet('n1', 'n2').add('a');
      const token = fleet.take('a', 'n1', 3_600);
      fleet.hears('n1', event);
      expect(fleet.row('a')).toMatchObject({ status: 'pending', error: 'node-gone' });
      expect(fleet.refused('complete_work', { work_id: 'a', token }).code).toBe('stale-token');
      expect(fleet.claimIds('n2')).toEqual(['a']);
    },
  );
});

describe('a datacenter', () => {
  const healthOf = (fleet: Fleet): string | undefined => listDatacenters(fleet.tables)[0]?.health;

  function withNodes(): Fleet {
    const fleet = new Fleet();
    for (const node_id of ['m1', 'm2', 'm3'])
      fleet.do('register_node', { node_id, datacenter: 'east', roles: ['manager'] });
    for (const node_id of ['w1', 'w2', 'w3'])
      fleet.do('register_node', { node_id, datacenter: 'east' });
    return fleet;
  }

  test('is healthy, busy, degraded or unhealthy as its managers and workers are', () => {
    const fleet = withNodes();
    expect(healthOf(fleet)).toBe('healthy');
    for (const node_id of ['w1', 'w2', 'w3'])
      fleet.do('node_level_changed', { node_id, level: 'overloaded' });
    expect(healthOf(fleet)).toBe('busy');
    expect(healthOf(withNodes().hears('m1', 'dead').hears('m2', 'suspect'))).toBe('degraded');
    const withoutWorkers = withNodes().hears('w1', 'dead').hears('w2', 'left').hears('w3', 'dead');
    expect(healthOf(withoutWorkers)).toBe('unhealthy');
  });

  test('comes before those that are worse: jobs are sent to the first', () => {
    const fleet = withNodes();
    fleet.do('register_node', { node_id: 'x', datacenter: 'a-lonely-worker' });
    expect(listDatacenters(fleet.tables).map(({ dc_id }) => dc_id)).toEqual([
      'east',
      'a-lonely-worker',
    ]);
  });
});

test('I8: beyond the bound the node that has been gone for longest is forgotten', () => {
  const fleet = new Fleet();
  for (let node = 0; node < NODES_MAX; node += 1)
    fleet.do('register_node', { node_id: `n${node}` });
  expect(fleet.refused('register_node', { node_id: 'late' }).code).toBe('backpressure');
  fleet.hears('n7', 'dead').hears('n5', 'left').hears('n6', 'left');
  fleet.do('register_node', { node_id: 'late' });
  expect([fleet.tables.of(NODES).size, fleet.node('n5')]).toEqual([NODES_MAX, undefined]);
});
