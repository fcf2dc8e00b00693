/** The exported client with its defaults, against real processes. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { startWorker } from '../../client/served.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { startCluster } from '../../support/processes/fixtures.ts';
import { until } from '../../support/condition.ts';

const CLIENT = pathToFileURL(join(import.meta.dirname, '../../../dist/client/client.js'));
const PATIENT = { timeoutMs: 120_000 };

/** The leader comes first, so that clients begin there. */
async function addresses(cluster: ClusterProcesses): Promise<readonly string[]> {
  const leader = await cluster.leader();
  return [leader, ...cluster.ids.filter((id) => id !== leader)].map((id) => cluster.node(id).url);
}

test('a script that has used a session and a worker leaves nothing that keeps it alive', async () => {
  const urls = await addresses(await startCluster(['a']));
  // The timer fires only if something else keeps the process alive. Idle websockets are closed later than that.
  const script = `
    import { connect } from '${CLIENT.href}';
    const quorate = connect(${JSON.stringify(urls)});
    await Promise.all(Array.from({ length: 50 }, () => quorate.work.add({})));
    const done = new AbortController();
    let left = 50;
    await quorate.work({}, async () => void (--left || done.abort()), { slots: 8, signal: done.signal });
    console.log(String((await quorate.work.stats()).totals.completed));
    setTimeout(() => console.log('still alive'), 10_000).unref();`;
  const run = promisify(execFile)(process.execPath, ['--input-type=module', '-e', script]);
  expect(await run).toEqual({ stdout: '50\n', stderr: '' });
});

test('every job is added once and done once while the leader is killed under full load', async () => {
  const cluster = await startCluster(['a', 'b', 'c']);
  const quorate = connect(await addresses(cluster), PATIENT);
  const runs: unknown[] = [];
  const { events } = startWorker(quorate, async ({ config }) => void runs.push(config['number']), {
    slots: 64,
  });
  let sent = 0;
  let last = Number.POSITIVE_INFINITY;
  const add = async (): Promise<void> => {
    while (sent < last) await quorate.work.add({ config: { number: sent++ } });
  };
  const adding = Promise.all(Array.from({ length: 64 }, add));
  await until('both have a session', () => runs.length > 500);
  await cluster.kill(await cluster.leader());
  last = sent + 500;
  await adding;
  const completed = (): number => events.filter(({ kind }) => kind === 'completed').length;
  await until('all are done', () => completed() >= last);
  expect([runs.length, new Set(runs).size]).toEqual([last, last]);
  const { totals } = await quorate.work.stats({ consistency: 'linearizable' });
  expect(totals).toMatchObject({ added: last, claimed: last, completed: last });
});

test('a group besides main has its own session, which a later group of that name does not honour', async () => {
  const urls = await addresses(await startCluster(['a']));
  const group = 'job/7';
  // Clients with their own environment share no sessions.
  const [one, other] = [connect(urls, { environment: {} }), connect(urls, { environment: {} })];
  const setJobs = async (client: typeof one, prefix: string): Promise<void> => {
    for (let number = 0; number < 20; number++)
      await client.propose('set_job', { job_id: `${prefix}${number}` }, { group });
  };
  await one.groups.create({ id: group, kind: 'job' });
  await setJobs(one, 'old');
  await one.groups.destroy(group);
  await one.groups.create({ id: group, kind: 'job' });
  await setJobs(other, 'a');
  await setJobs(one, 'b');
  expect((await one.jobs.in(group).list()).items).toHaveLength(40);
  const { items } = await one.log.read({ group, after: 0, types: ['open_client_session'] });
  expect(items).toHaveLength(2);
});
