/**
 * Directories that are put back from older copies: whoever comes with something of the entries that are lost is told so.
 * Directories that were only moved have lost nothing, and nobody is told anything.
 */
import { cp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type Client, connect, type QuorateError } from '../../../src/client/client.ts';
import { startCluster, startNode } from '../../support/processes/fixtures.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { quorate } from '../../support/processes/quorate-command.ts';
import { ask } from '../../support/processes/raw-http.ts';

/** What a client has of a log. */
interface Known {
  readonly index: number;
  readonly history: string | undefined;
  readonly etag: string;
  readonly token: number;
}

/** Takes a lock, and follows the log up to there. */
async function known(url: string, name: string): Promise<Known> {
  const client = connect(url);
  const { token } = await client.locks.acquire(name, { owner: 'ann' });
  const { headers } = await ask(`${url}/v1/locks/${name}`);
  const { index, history } = await newest(client, 0);
  return { index, history, token, etag: String(headers['etag']) };
}

/** Follows the log behind a cursor up to the entry that is newest now. */
async function newest(client: Client, after: number, history?: string) {
  const { applied } = await client.log.stats();
  for await (const entry of client.subscribe({ after, history }))
    if (entry.index >= applied) return entry;
  throw new Error('a subscription does not end');
}

async function replace(directory: string, copy: string): Promise<void> {
  await rm(directory, { recursive: true });
  await cp(copy, directory, { recursive: true, preserveTimestamps: true });
}

/** Writes the same lock again, in other entries. */
async function expectRefused(url: string, lost: Known, copied: Known): Promise<void> {
  const client = connect(url);
  for (let entry = 0; entry < 20; entry += 1) await client.work.add({ work_id: `new-${entry}` });
  const { token } = await client.locks.acquire('lost', { owner: 'bob' });
  expect(token).toBeGreaterThan(lost.token);

  const headers = { 'if-match': lost.etag };
  const body = { owner: 'bob', ttl_seconds: 60 };
  const written = await ask(`${url}/v1/locks/lost`, { method: 'PUT', headers, body });
  expect(written.status).toBe(412);
  const released = client.locks.release('lost', { owner: 'bob', token: lost.token });
  await expect(released).rejects.toMatchObject({ code: 'stale-token' });

  const cursor = { after: lost.index, history: lost.history };
  const refusal = (await client
    .subscribe(cursor)
    .next()
    .catch((error: unknown) => error)) as QuorateError | undefined;
  expect(refusal).toMatchObject({
    code: 'diverged',
    problem: { requested_history: lost.history, parted: copied.index },
  });
  const { history } = refusal!.problem;
  expect(refusal!.message).toContain(`history ${String(history)}`);
  expect(refusal!.message).toContain(`go on after entry ${copied.index}`);

  const resumed = await client.subscribe({ after: copied.index, history: copied.history }).next();
  expect(resumed.value).toMatchObject({ index: copied.index + 1, history });
}

test('a node alone notices that its directory was put back', async () => {
  const folder = await temporaryFolder();
  const [directory, copy] = [join(folder, 'data'), join(folder, 'copy')];
  let node = await startNode({ directory });
  const copied = await known(node.url, 'copied');
  await node.stop();
  await cp(directory, copy, { recursive: true });
  node = await startNode({ directory });
  const lost = await known(node.url, 'lost');
  await node.stop();
  for (let time = 0; time < 2; time += 1) {
    await replace(directory, copy);
    node = await startNode({ directory });
    await expectRefused(node.url, lost, copied);
    const after = ['--after', String(lost.index), '--history', String(lost.history)];
    const followed = await quorate('log', 'follow', '--url', node.url, ...after);
    expect(followed).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('are lost') as string,
    });
    await node.stop();
  }
});

test('a directory that was moved goes on, and so does everybody', async () => {
  const folder = await temporaryFolder();
  const directory = join(folder, 'data');
  let node = await startNode({ directory });
  const { index, history, token, etag } = await known(node.url, 'held');
  await node.stop();
  const moved = join(folder, 'moved');
  await cp(directory, moved, { recursive: true });
  node = await startNode({ directory: moved });
  const client = connect(node.url);
  const entry = await newest(client, index, history);
  expect(entry.index).toBeGreaterThan(index);
  expect(entry.history).not.toBe(history);
  const ifMatch = Number(etag.slice(1, -1));
  const renewed = await client.locks.renew('held', { owner: 'ann', token }, { ifMatch });
  expect(renewed.outcome).toBe('applied');
});

test('a cluster notices that a majority of its directories was put back', async () => {
  const cluster = await startCluster(['a', 'b', 'c']);
  const copies = await temporaryFolder();
  const url = (): string => cluster.node('a').url;
  // Histories came with that version.
  await until('rules version 2 is in force', async () => {
    const { rules_version } = await connect(url()).cluster.status();
    return rules_version >= 2;
  });
  const copied = await known(url(), 'copied');
  await cluster.agreed();
  await cluster.stop();
  for (const id of ['a', 'b'])
    await cp(cluster.directory(id), join(copies, id), { recursive: true });
  await Promise.all(['a', 'b', 'c'].map((id) => cluster.start(id)));
  await cluster.leader();
  const lost = await known(url(), 'lost');
  await cluster.stop();
  for (const id of ['a', 'b']) await replace(cluster.directory(id), join(copies, id));
  await cluster.empty('c');
  await Promise.all(['a', 'b', 'c'].map((id) => cluster.start(id)));
  await cluster.leader();
  await expectRefused(url(), lost, copied);
});

test('a member whose directory was moved begins no history', async () => {
  const cluster = await startCluster(['a', 'b', 'c']);
  const copies = await temporaryFolder();
  const { history } = await known(cluster.node('a').url, 'held');
  await cluster.node('b').stop();
  await cp(cluster.directory('b'), join(copies, 'b'), { recursive: true });
  await replace(cluster.directory('b'), join(copies, 'b'));
  await cluster.start('b');
  await cluster.ready('b');
  await cluster.write('b');
  const { headers } = await ask(`${cluster.node('b').url}/v1/locks/held`);
  expect(headers['quorate-history']).toBe(history);
});
