/** Following all job groups with the client and with `quorate log follow`, on a real node. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type Client, connect, type GroupEnd } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { startNode } from '../../support/processes/fixtures.ts';
import { run } from '../../support/processes/running-command.ts';

async function createJobGroup(client: Client, job_id: string): Promise<void> {
  const group = `job/${job_id}`;
  await client.groups.create({ id: group, kind: 'job' });
  await client.propose('set_job', { job_id, target_dcs: ['east'] }, { group });
}

test('a stored position goes on with the groups that began and ended since', async () => {
  const folder = await temporaryFolder();
  const { url } = await startNode({ directory: join(folder, 'data') });
  const client = connect(url);
  const filter = { group: 'job/*', facts: ['job_set'] } as const;
  const followUntil = async (note: string): Promise<string[] | null> => {
    const words = ['--group', 'job/*', '--fact', 'job_set', '--after', '0'];
    const following = run(
      'log',
      'follow',
      ...words,
      '--bookmark',
      join(folder, 'seen'),
      '--url',
      url,
    );
    await until(note, () => [note, 'Caught up.'].every((text) => following.err().includes(text)));
    following.child.kill();
    expect(await following.ended).toBe(0);
    return following.out().match(/^job\/\S+/gm);
  };

  const first = client.subscribe(filter);
  await first.begin();
  await createJobGroup(client, 'one');
  expect((await first.next()).value).toMatchObject({ group: 'job/one', type: 'set_job' });
  const after = first.position;
  await first.return(undefined as never);
  expect(await followUntil('Following all job groups.')).toEqual(['job/one']);

  await client.groups.seal('job/one');
  await createJobGroup(client, 'two');
  expect(await followUntil('job/one is sealed.')).toEqual(['job/two']);

  const ends: GroupEnd[] = [];
  const groups: string[] = [];
  const stop = new AbortController();
  const second = client.subscribe({
    ...filter,
    after,
    signal: stop.signal,
    onGroupEnd: (end) => ends.push(end),
  });
  const reading = (async () => {
    for await (const { group } of second) groups.push(group);
  })();
  await until('the end and the entry have come', () => ends.length > 0 && groups.length > 0);
  stop.abort(new Error('stopped'));
  await expect(reading).rejects.toThrow('stopped');
  expect({ groups, ends }).toMatchObject({
    groups: ['job/two'],
    ends: [{ group: 'job/one', reason: 'sealed' }],
  });
});
