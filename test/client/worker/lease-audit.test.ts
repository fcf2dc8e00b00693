/** A worker with a lease of an hour finds out what happened to its items while it was cut off. */
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { linkTo, startJobs, urlOf } from '../outage.ts';
import { serveUpgradedNode } from '../served.ts';

test('a worker that is back stops lost and cancelled items, and keeps the others', async () => {
  const node = await serveUpgradedNode();
  const [{ work }, link] = [connect(node.url), await linkTo(node)];
  await work.addAll(['taken', 'cancelled', 'kept'].map((work_id) => ({ work_id })));
  const worker = startJobs(urlOf(link), { slots: 3 });
  const kept = await worker.job('kept');
  link.cut();
  await work.release({ work_id: 'taken', token: Number((await work.get('taken'))?.token) });
  await work.claim({ node_id: 'n8', work_id: 'taken' });
  await work.cancel('cancelled', 'wrong data');
  link.heal();
  expect((await worker.event('lost', 'taken')).detail).toContain('granted again, to n8');
  expect((await worker.event('cancelled', 'cancelled')).detail).toBe('wrong data');
  expect(kept.signal.aborted).toBe(false);
});

test('a worker that is granted an item again stops the earlier attempt', async () => {
  const node = await serveUpgradedNode();
  const { work } = connect(node.url);
  await work.add({ work_id: 'w1' });
  const worker = startJobs(node.url, { slots: 2 });
  await worker.job('w1');
  await work.release({ work_id: 'w1', token: Number((await work.get('w1'))?.token) });
  await until('it runs again', () => worker.jobs.length === 2);
  expect(worker.jobs.map(({ signal }) => signal.aborted)).toEqual([true, false]);
});
