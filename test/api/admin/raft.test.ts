import { afterEach, describe, expect, test, vi } from 'vitest';
import { Asking } from '../ask.ts';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';

describe('a node on its own', () => {
  let running: RunningNode;
  async function asking(): Promise<Asking> {
    running = await startNode();
    return new Asking(running.server);
  }
  afterEach(() => running.stop());

  test('says how it agrees with nobody, under the names of the source system and its own', async () => {
    const ask = await asking();
    const { status, body } = await ask.get('/raft/status');
    expect(status).toBe(200);
    expect(body).toMatchObject({
      node_id: 'n1',
      raft_enabled: false,
      raft_available: true,
      raft_initialized: true,
      consensus_mode: 'solo',
      config: { bind_port: null },
      work_queue: { is_ready: true, is_leader: true, leader_address: null },
      job_assignments: { is_ready: true, is_leader: true, leader_address: null },
      cluster_health: 'disabled',
      timestamp: expect.any(Number),
      role: 'leader',
      term: 1,
      leader_id: 'n1',
      commit_index: 1,
      applied_index: 1,
      last_index: 1,
      voters: [{ id: 'n1', store: expect.any(String), addresses: [] }],
      learners: [],
      peers: [],
      last_election: null,
      last_divergence: null,
      links: [],
      groups: [{ group: 'main', role: 'leader', term: 1, applied_index: 1 }],
    });
    expect((await ask.get('/v1/raft')).body).toMatchObject({ node_id: 'n1', role: 'leader' });
  });

  test('has one voter for ever, and says so', async () => {
    const ask = await asking();
    for (const said of [
      await ask.put('/v1/voters', { voters: ['n1', 'n2'] }),
      await ask.post('/v1/raft/transfer', { to: 'n2' }),
    ])
      expect(said.body).toMatchObject({ code: 'conflict', voters: ['n1'], leader_id: 'n1' });
  });

  test('takes a snapshot when told to', async () => {
    const ask = await asking();
    await ask.post('/v1/work', { work_id: 'w' });
    const { body } = await ask.post('/v1/raft/snapshot');
    expect(body).toMatchObject({ index: 2, snapshots: { taken: 1, last_index: 2 } });
  });

  test('names a full disk that takes no snapshot', async () => {
    const ask = await asking();
    const full = Object.assign(new Error('write failed'), { code: 'ENOSPC' });
    vi.spyOn(running.group.snapshots, 'take').mockRejectedValueOnce(full);
    expect((await ask.post('/v1/raft/snapshot')).text).toContain('the disk of this node is full');
  });

  test.each([
    ['/v1/voters', { voters: [] }, '/voters'],
    [
      '/v1/voters',
      { voters: ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i', 'j', 'k', 'l'] },
      '/voters',
    ],
    ['/v1/voters', { voters: ['a'], learners: ['not an id'] }, '/learners/0'],
    ['/v1/voters', {}, '/voters'],
    ['/v1/voters', { voters: ['a'], voter: 'b' }, '/voter'],
  ])('%s does not take %j', async (path, body, pointer) => {
    const ask = await asking();
    const said = await ask.put(path, body);
    expect(said.body).toMatchObject({ code: 'validation-failed', errors: [{ pointer }] });
  });

  test('a read of one thing is linearizable; a list is local and says how old it may be', async () => {
    const ask = await asking();
    await ask.post('/v1/work?forward=false', { work_id: 'w' });
    expect((await ask.get('/v1/work/w')).headers['quorate-age']).toBeUndefined();
    expect((await ask.get('/v1/work')).headers['quorate-age']).toBe('0.000');
    expect((await ask.get('/v1/work/w?consistency=local')).headers['quorate-age']).toBe('0.000');
    expect((await ask.get('/v1/work?consistency=linearizable')).headers).not.toHaveProperty(
      'quorate-age',
    );
  });
});
