/** All nodes of a cluster that was built with JOIN get new addresses at once. */
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { planCluster } from '../../support/processes/fixtures.ts';

const PATIENT = { timeoutMs: 120_000 };
const GOSSIP = { MEMBERSHIP_MODE: 'swim', SWIM_PORT: '0' };

/** Starts `a` alone and the others with its URL. The system chooses all ports. */
async function startAll(cluster: ClusterProcesses): Promise<void> {
  await cluster.start('a', GOSSIP);
  const settings = { ...GOSSIP, JOIN: cluster.node('a').url };
  await Promise.all(['b', 'c'].map((id) => cluster.start(id, settings)));
}

test('a cluster that grew from a single node comes back at new addresses, with its groups', async () => {
  const cluster = await planCluster();
  await startAll(cluster);
  await until('all vote', async () => (await cluster.members('a')).voters.length === 3);
  const before = connect(cluster.node('a').url, PATIENT);
  await before.groups.create({ id: 'job/1', kind: 'job' });
  await before.jobs.in('job/1').set('kept');
  await cluster.agreed();
  await cluster.stop();

  await startAll(cluster);
  const after = connect(cluster.node('c').url, PATIENT);
  await until('the log has the new addresses', async () =>
    (await after.cluster.raft()).voters.every(({ addresses }) => addresses.length === 2),
  );
  await cluster.kill('a');
  expect(await cluster.reads('b', await cluster.write('c'))).toBe(200);
  expect(await after.jobs.in('job/1').get('kept')).toMatchObject({ job_id: 'kept' });
});
