/** A finished result outlasts outages and restarts, and is accepted at most once. */
import { mkdir, readdir, readFile, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { connect } from '../../src/client/client.ts';
import { encodeResult, type FinishedResult } from '../../src/client/worker/result-files.ts';
import { until } from '../support/condition.ts';
import { HELD } from '../support/faults/proxy.ts';
import { temporaryFolder } from '../support/folder.ts';
import { brisk, linkTo, startJobs, urlOf } from './outage.ts';
import { entriesOf, type Served, serveNode, serveUpgradedNode, startWorker } from './served.ts';

const LOSS = { loss: 0.12 };

/** Starts a worker behind a link, and waits until it runs the item `w1`. */
async function running(node: Served, options: Parameters<typeof startJobs>[1] = {}) {
  const quorate = connect(node.url);
  const link = await linkTo(node);
  await quorate.work.add({ work_id: 'w1' });
  const worker = startJobs(urlOf(link), options);
  return { quorate, link, worker, job: await worker.job('w1') };
}

/** Ends the claim of `w1` as the service does when its holder's process is gone. */
async function endClaim({ url }: Served): Promise<void> {
  const { work } = connect(url);
  const token = Number((await work.get('w1'))?.token);
  await work.extend({ work_id: 'w1', token, lease_seconds: 1 });
  await until('w1 is requeued', async () => (await work.get('w1'))?.expires_in === null);
}

/** Returns a directory with the result of `w1`, which a worker left there when it drained during an outage. */
async function leftOnDisk(node: Served): Promise<string> {
  const resultsDir = join(await temporaryFolder(), 'results');
  const { link, worker, job } = await running(node, { resultsDir });
  link.cut();
  job.finish(LOSS);
  await worker.event('kept', 'w1');
  await worker.stop();
  expect(worker.events.at(-1)?.detail).toContain(`stays in ${resultsDir}`);
  return resultsDir;
}

async function plant(directory: string, finished: FinishedResult): Promise<string> {
  const { name, text } = encodeResult(finished);
  await writeFile(join(directory, name), text);
  return name;
}

const UNKNOWN = {
  work_id: 'w1',
  token: 2,
  added_at: 1,
  claimed_at: 2,
  history: 'other',
  result: {},
};

describe('a result that is finished during an outage', () => {
  test('counts after its lease has ended, and the worker does not claim the item again', async () => {
    const node = await serveUpgradedNode();
    const { quorate, link, worker, job } = await running(node, { slots: 2 });
    link.cut();
    job.finish(LOSS);
    expect((await worker.event('kept', 'w1')).detail).toContain('waits in memory');
    await endClaim(node);
    link.heal();
    await worker.event('completed', 'w1');
    expect(await quorate.work.get('w1')).toMatchObject({ result: LOSS, claim_count: 1 });
  });

  test('is refused with the cause if the item was granted since, and its file is removed', async () => {
    const [node, resultsDir] = [await serveUpgradedNode(), await temporaryFolder()];
    const { quorate, link, worker, job } = await running(node, { resultsDir });
    link.cut();
    job.finish(LOSS);
    await worker.event('kept', 'w1');
    await endClaim(node);
    await until('it is granted', async () => (await quorate.work.claim({ node_id: 'n8' }))[0]);
    link.heal();
    expect((await worker.event('lost', 'w1')).detail).toMatch(/refused: stale-token: n8 holds w1/);
    await worker.stop();
    expect(await readdir(resultsDir)).toEqual([]);
    expect(await quorate.work.get('w1')).toMatchObject({ claimed_by: 'n8', result: null });
  });

  test.each([
    ['with', serveUpgradedNode],
    ['without', serveNode],
  ])('counts as completed if only the response was lost, %s rules version 3', async (_, serve) => {
    const { quorate, link, worker, job } = await running(await serve());
    job.finish({});
    await worker.event('completed', 'w1');
    await quorate.work.add({ work_id: 'w2' });
    const second = await worker.job('w2');
    link.set('back', HELD);
    second.finish(LOSS);
    await until('it is applied', async () => (await quorate.work.get('w2'))?.result ?? undefined);
    link.reset();
    link.heal();
    await worker.event('completed', 'w2');
    expect(worker.events.map(({ kind }) => kind)).not.toContain('lost');
  });

  test('outlasts any number of attempts, and a proxy that answers with its own errors', async () => {
    const node = await serveUpgradedNode();
    const quorate = connect(node.url);
    const link = await linkTo(node);
    link.cut();
    let failuresLeft = 0;
    // The worker gets no websocket, so it uses HTTP.
    const viaProxy: typeof fetch = async (url, init) => {
      const target = (url as string).replace(urlOf(link), node.url);
      if (failuresLeft === 0 || target.includes('/claim')) return fetch(target, init);
      failuresLeft -= 1;
      return new Response('<html>', { status: failuresLeft < 3 ? 404 : 502 });
    };
    await quorate.work.add({ work_id: 'w1' });
    const worker = startJobs(Array(14).fill(urlOf(link)), {}, { fetch: viaProxy });
    const job = await worker.job('w1');
    failuresLeft = 210;
    job.finish(LOSS);
    await worker.event('completed', 'w1');
    expect(failuresLeft).toBe(0);
  });

  test('is kept in memory, with one warning, if the directory cannot be written', async () => {
    const file = join(await temporaryFolder(), 'file');
    await writeFile(file, '');
    const node = await serveUpgradedNode();
    const { link, worker, job } = await running(node, { resultsDir: join(file, 'results') });
    link.cut();
    job.finish(LOSS);
    expect((await worker.event('kept', 'w1')).detail).toContain('waits in memory');
    link.heal();
    await worker.event('completed', 'w1');
    const warnings = worker.events.filter(({ kind }) => kind === 'warning');
    expect(warnings).toMatchObject([{ detail: expect.stringContaining('ENOTDIR') as unknown }]);
  });

  test('is written while its request hangs', async () => {
    const [node, resultsDir] = [await serveUpgradedNode(), await temporaryFolder()];
    const { link, worker, job } = await running(node, { resultsDir });
    link.set('there', HELD);
    job.finish(LOSS);
    const name = await until('it is written', async () =>
      (await readdir(resultsDir)).find((one) => one.endsWith('.json')),
    );
    expect(JSON.parse(await readFile(join(resultsDir, name), 'utf8'))).toMatchObject({
      result: LOSS,
    });
    link.heal();
    await worker.event('completed', 'w1');
    await worker.stop();
    expect(await readdir(resultsDir)).toEqual([]);
  });
});

describe('a result on disk', () => {
  test('is handed in by the next workers before they claim, and applied once', async () => {
    const node = await serveUpgradedNode();
    const resultsDir = await leftOnDisk(node);
    await endClaim(node);
    const workers = [startJobs(node.url, { resultsDir }), startJobs(node.url, { resultsDir })];
    await until('it is removed', async () => (await readdir(resultsDir)).length === 0);
    await Promise.all(workers.map(({ stop }) => stop()));
    const { work } = connect(node.url);
    expect(await work.get('w1')).toMatchObject({ result: LOSS, claim_count: 1 });
    expect((await work.stats()).totals.completed).toBe(1);
    expect(workers.flatMap(({ events }) => events).map(({ kind }) => kind)).not.toContain('lost');
  });

  test('is handed in by a worker that was already running beside the one that left it', async () => {
    const [node, resultsDir] = [await serveUpgradedNode(), await temporaryFolder()];
    const { quorate, link, worker, job } = await running(node, { resultsDir });
    const sibling = startJobs(node.url, { resultsDir });
    await sibling.event('connected');
    link.cut();
    job.finish(LOSS);
    await worker.stop();
    await sibling.event('completed', 'w1');
    expect(await quorate.work.get('w1')).toMatchObject({ result: LOSS, claim_count: 1 });
  });

  test('never completes an item with the same id and token in another cluster', async () => {
    const node = await serveUpgradedNode();
    const { work } = connect(node.url);
    await work.add({ work_id: 'w1' });
    const [claimed] = await work.claim({ node_id: 'n7' });
    const resultsDir = await temporaryFolder();
    const name = await plant(resultsDir, { ...UNKNOWN, token: Number(claimed?.token) });
    const worker = startJobs(node.url, { resultsDir });
    expect((await worker.event('kept', 'w1')).detail).toContain('another cluster');
    await worker.stop();
    expect(await work.get('w1')).toMatchObject({ status: 'claimed', result: null });
    expect(await readdir(resultsDir)).toEqual([name]);
  });

  test('is refused and removed if its item was purged', async () => {
    const node = await serveUpgradedNode();
    const resultsDir = await leftOnDisk(node);
    await endClaim(node);
    const quorate = connect(node.url);
    await quorate.work.cancel('w1');
    await quorate.queues.purge('default', { statuses: ['cancelled'] });
    const worker = startJobs(node.url, { resultsDir });
    expect((await worker.event('lost', 'w1')).detail).toContain('not-found');
    await worker.stop();
    expect(await readdir(resultsDir)).toEqual([]);
  });

  test('is skipped with a warning if it is torn, and other files are left alone', async () => {
    const [node, resultsDir] = [await serveUpgradedNode(), await temporaryFolder()];
    const { name, text } = encodeResult(UNKNOWN);
    await writeFile(join(resultsDir, name), text.slice(0, 20));
    await writeFile(join(resultsDir, 'notes.json'), '{}');
    await mkdir(join(resultsDir, `x${name}`));
    for (const key of ['old', 'new']) await writeFile(join(resultsDir, `${name}.${key}.tmp`), '');
    await utimes(join(resultsDir, `${name}.old.tmp`), 0, 0);
    const { worker, job } = await running(node, { resultsDir });
    job.finish(LOSS);
    await worker.event('completed', 'w1');
    await worker.stop();
    expect((await worker.event('warning')).detail).toContain(`${name} is skipped`);
    const left = [name, `${name}.new.tmp`, `x${name}`, 'notes.json'];
    expect((await readdir(resultsDir)).sort()).toEqual(left.sort());
  });

  test('stops the claims when there are 1000, and says so', async () => {
    const [node, resultsDir] = [await serveUpgradedNode(), await temporaryFolder()];
    await Promise.all(
      Array.from({ length: 1000 }, (_, token) => plant(resultsDir, { ...UNKNOWN, token })),
    );
    const link = await linkTo(node);
    link.cut();
    const worker = startJobs(urlOf(link), { resultsDir });
    expect((await worker.event('warning')).detail).toMatch(/^1000 results wait/);
    await worker.stop();
    expect(await readdir(resultsDir)).toHaveLength(1000);
  });
});

test('a grant whose response was lost is picked up after an outage of an hour', async () => {
  const node = await serveUpgradedNode();
  const [{ work }, link] = [connect(node.url), await linkTo(node)];
  let skipped = 0;
  const clock = { ...brisk, monotonic: () => brisk.monotonic() + skipped };
  node.group.onApplied(({ entry }) => {
    if (entry.type === 'claim_work' && skipped === 0) link.cut();
  });
  await work.add({ work_id: 'w1' });
  const worker = startJobs(urlOf(link), {}, { clock });
  await until('it is granted', async () => (await work.get('w1'))?.status === 'claimed');
  skipped = 3_600_000;
  await until('the call has timed out', () =>
    worker.events.some(({ detail }) => detail?.startsWith('commit-unknown')),
  );
  link.heal();
  await worker.job('w1');
  expect(await work.get('w1')).toMatchObject({ claim_count: 1 });
});

test('a worker whose websocket hangs for good finds out over a new one what it lost', async () => {
  const { quorate, link, worker } = await running(await serveUpgradedNode());
  for (const connection of link.connections)
    for (const direction of ['there', 'back'] as const) connection.set(direction, HELD);
  await quorate.work.cancel('w1', 'wrong data');
  expect((await worker.event('cancelled', 'w1')).detail).toBe('wrong data');
});

test('a result that JSON cannot represent fails its item, and is never stored as null', async () => {
  const [node, resultsDir] = [await serveUpgradedNode(), await temporaryFolder()];
  const { quorate, worker, job } = await running(node, { resultsDir });
  job.finish({ loss: Number.NaN });
  await worker.event('failed', 'w1');
  await worker.stop();
  expect(await quorate.work.get('w1')).toMatchObject({ status: 'failed' });
  expect(await readdir(resultsDir)).toEqual([]);
});

test('a job that is marked as finished keeps its result if the lease is lost before it returns', async () => {
  const node = await serveUpgradedNode();
  const { quorate, worker, job } = await running(node, { lease_seconds: 3 });
  job.markFinished();
  const token = Number((await quorate.work.get('w1'))?.token);
  const entries = entriesOf(node);
  await quorate.work.release({ work_id: 'w1', token });
  await until('an extension is refused', () => {
    const types = entries.map(({ type }) => type);
    return types.lastIndexOf('extend_work') > types.indexOf('release_work');
  });
  job.finish(LOSS);
  expect((await worker.event('lost', 'w1')).detail).toContain('the result was refused');
  expect(job.signal.aborted).toBe(false);
});

test.each([
  [3600, true],
  [undefined, undefined],
])('with lease_seconds %s, claims have keep_lease %s', async (lease_seconds, keep_lease) => {
  const node = await serveUpgradedNode();
  const quorate = connect(node.url);
  const entries = entriesOf(node);
  await quorate.work.add({ work_id: 'w1' });
  startWorker(quorate, async () => undefined, { lease_seconds });
  const claim = await until('it claims', () => entries.find(({ type }) => type === 'claim_work'));
  expect(Object(claim.data).keep_lease).toBe(keep_lease);
});
