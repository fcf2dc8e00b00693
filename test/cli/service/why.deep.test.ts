/** Stories in groups, and explanations of the past, on a node process. */
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { startNode } from '../../support/processes/fixtures.ts';
import { quorate } from '../command.ts';
import { temporaryDirectory } from '../log/written-directory.ts';

test('the story of a job goes on in its sealed group, and an earlier wait is explained', async () => {
  const { url } = await startNode({ directory: await temporaryDirectory() });
  const ask = async (line: string): Promise<string> =>
    (await quorate(line.split(' '), { QUORATE_URL: url })).out;
  const [client, group] = [connect(url), 'job/7'];
  await ask(`groups create ${group}`);
  await client.propose('set_job', { job_id: '7', target_dcs: ['east'] }, { group });
  await client.propose('assume_gate_leadership', { job_id: '7', leader_id: 'g1' }, { group });
  await client.propose('acquire_lock', { name: 'l', owner: 'o' }, { group });
  await client.groups.seal(group);
  await until('main has the seal', async () =>
    (await ask('why group job/7')).includes('is kept until'),
  );
  expect(await ask('why job 7')).toMatch(
    /job\/7 was created[^]*\n\njob\/7 [^]*g1 took the leadership of job 7/,
  );
  expect(await ask(`why lock l --group ${group}`)).toContain('o acquired l');

  await client.work.add({ work_id: 'w' });
  const { index } = await client.queues.pause('default');
  await client.work.cancel('w');
  expect(await ask('work explain w')).toBe('w does not wait: it is cancelled\n');
  expect(await ask(`work explain w --at ${index}`)).toContain('the queue default is paused');
});
