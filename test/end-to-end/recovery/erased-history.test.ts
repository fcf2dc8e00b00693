/** A secret that was purged leaves the files of the nodes. */
import { randomBytes } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { asked, quorate } from '../../cli/command.ts';
import { filesWith } from '../../support/files-with.ts';
import { planCluster, startCluster } from '../../support/processes/fixtures.ts';

const secret = randomBytes(24).toString('base64url');

async function post(url: string, body: object = {}): Promise<void> {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) });
  expect(response.ok, await response.text()).toBe(true);
}

async function quarantine(directory: string): Promise<void> {
  await mkdir(join(directory, 'damaged-1'));
  await writeFile(join(directory, 'damaged-1', '000001.log'), secret);
}

test('forget erases commands, outcomes and snapshots on the named nodes, and names the others', async () => {
  const cluster = await startCluster(['a', 'b', 'c'], { settings: { LOG_RETENTION: '30d' } });
  const urlOf = (id: string): string => cluster.node(id).url;
  const holders = (id: string): Promise<string[]> => filesWith(cluster.directory(id), secret);
  const client = connect(urlOf('a'), { timeoutMs: 120_000 });
  const kept = await cluster.write('a');
  // The id is also part of the outcomes.
  await client.work.add({ work_id: secret, config: { secret } });
  await client.cluster.snapshot();
  await client.work.cancel(secret);
  await post(`${urlOf('a')}/v1/queues/default/purge`);
  await quarantine(cluster.directory('b'));

  const forget = (...ids: string[]) => asked(['forget', '--yes', '--url', ids.map(urlOf).join()]);
  expect(await forget('a', 'b')).toMatchObject({ exit: 1, failures: [], remaining_nodes: ['c'] });
  expect([await holders('a'), await holders('b')]).toEqual([[], []]);
  expect(await holders('c')).not.toEqual([]);
  expect(await forget('c', 'a', 'b')).toMatchObject({ exit: 0, remaining_nodes: [] });
  expect(await holders('c')).toEqual([]);

  await cluster.kill('a');
  const source = ['--data-dir', cluster.directory('a')];
  expect(await quorate(['log', 'verify', ...source])).toMatchObject({ exit: 0 });
  const recovered = await quorate(['recover', ...source, '--to', cluster.directory('x')]);
  expect(recovered).toMatchObject({ exit: 0 });
  await cluster.start('a');
  expect(await cluster.reads('a', kept)).toBe(200);
});

test('a node that keeps its whole log refuses to forget, and one snapshot erases what retention trims', async () => {
  const cluster = await planCluster();
  await cluster.start('a', {});
  await cluster.ready('a');
  const { url } = cluster.node('a');
  await post(`${url}/v1/work`, { work_id: 'mistake', config: { secret } });
  for (const path of ['raft/snapshot', 'work/mistake/cancel', 'queues/default/purge'])
    await post(`${url}/v1/${path}`);
  expect(await quorate(['forget', '--yes', '--url', url])).toMatchObject({
    exit: 1,
    err: expect.stringContaining('LOG_RETENTION'),
  });
  await cluster.stop();

  await quarantine(cluster.directory('a'));
  await cluster.start('a', { LOG_RETENTION: '1 entries', HISTORY_BUDGET: '1KiB' });
  await cluster.ready('a');
  const { out } = await quorate(['raft', 'snapshot', '--url', cluster.node('a').url]);
  expect(out).toMatch(/a: the entries up to \d+ are erased/);
  expect(await filesWith(cluster.directory('a'), secret)).toEqual([]);
});
