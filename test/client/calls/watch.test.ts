/** The watch of each list, against a node. */
import { expect, test } from 'vitest';
import { connect, type Watch } from '../../../src/client/client.ts';
import { serveUpgradedNode } from '../served.ts';

/** Returns the changes up to the first `synced` at or after an index, as short texts. */
async function changesUpTo(watch: Watch<unknown>, index = 0): Promise<readonly string[]> {
  const changes: string[] = [];
  for (;;) {
    const { value } = await watch.next();
    if ('key' in value) changes.push(`${value.kind} ${value.key}`);
    if (value.kind === 'synced' && value.index >= index) return changes;
  }
}

test('each list is watched with its filter', async () => {
  const client = connect((await serveUpgradedNode()).url);
  const { work, queues, assignments, locks, nodes, jobs } = client;
  const stop = new AbortController();
  const options = { signal: stop.signal };
  const from = Date.now() - 1000;
  const watches = {
    work: work.watch({ queue: 'a', status: ['pending', 'held'] }, options),
    queues: queues.watch(options),
    assignments: assignments.watch({ node: 'n1' }, options),
    locks: locks.watch({ owner: 'ann' }, options),
    nodes: nodes.watch({ state: 'alive' }, options),
    jobs: jobs.watch({ status: 'running' }, options),
    managers: jobs.watchManagers({ job: 'j1' }, options),
    stats: jobs.watchStats({ job: 'j1', from: new Date(from - 60_000), step: '1h' }, options),
  };
  for (const watch of Object.values(watches)) expect(await changesUpTo(watch)).toEqual([]);

  for (const queue of ['a', 'b']) await work.add({ work_id: `w-${queue}`, queue });
  await work.cancel('w-a');
  for (const node_id of ['n1', 'n2']) await assignments.assign({ job_id: `a-${node_id}`, node_id });
  for (const owner of ['ann', 'bob']) await locks.acquire(`of-${owner}`, { owner });
  await nodes.register({ node_id: 'gpu-1' });
  for (const job_id of ['j1', 'j2']) {
    await jobs.set(job_id, { target_dcs: ['east'] });
    await jobs.manage({ job_id, dc_id: 'east' }, { manager_id: 'm1' });
  }
  await jobs.set('j1', { status: 'running' });
  const measuring = client.measure('gpu-1');
  measuring.add('j1', 5);
  await measuring.stop();

  const { applied } = await client.log.stats();
  const found: Record<string, readonly string[]> = {};
  for (const [name, watch] of Object.entries(watches)) {
    // A quiet watch reports its position only every few seconds, so each is read until it has a row.
    let changes: readonly string[] = [];
    while (changes.length === 0) changes = await changesUpTo(watch);
    found[name] = changes.slice(0, 1);
    expect(watch.position?.index).toBeLessThanOrEqual(applied);
  }
  stop.abort();
  expect(found).toEqual({
    work: ['put w-a'],
    queues: ['put a'],
    assignments: ['put a-n1'],
    locks: ['put of-ann'],
    nodes: ['put gpu-1'],
    jobs: ['put j1'],
    managers: ['put j1/east'],
    stats: [`put ${from - 60_000}`],
  });
  expect(await jobs.stats({ job: 'j1' })).toMatchObject({ items: [{ count: 1, max: 5 }] });
});

test('a watch goes on from a page', async () => {
  const { work } = connect((await serveUpgradedNode()).url);
  await work.add({ work_id: 'listed' });
  const { index: after, history } = await work.list({ status: 'pending' });
  await work.add({ work_id: 'later' });
  const { index } = await work.cancel('listed');
  const watch = work.watch({ status: 'pending' }, { after, history });
  expect(await changesUpTo(watch, index)).toEqual(['put later', 'remove listed']);
  await watch.return(undefined as never);
});

test('a watch from the head misses no write after begin', async () => {
  const { locks } = connect((await serveUpgradedNode()).url);
  await locks.acquire('old', { owner: 'ann' });
  const watch = locks.watch({}, { after: 'head' });
  await watch.begin();
  const { index } = await locks.acquire('new', { owner: 'ann' });
  expect(await changesUpTo(watch, index)).toEqual(['put new']);
  await watch.return(undefined as never);
});
