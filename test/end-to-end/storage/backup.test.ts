/** A backup of a busy cluster: whatever was acknowledged before it began is there after a restore. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { planCluster, startCluster } from '../../support/processes/fixtures.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { auditNode, Ledger, NO_BREACHES } from '../../support/processes/ledger.ts';
import { Load } from '../../support/processes/load.ts';
import { quorate } from '../../support/processes/quorate-command.ts';

const JOB = 'job/1';
const IDS = ['a', 'b', 'c'] as const;

interface BackedUp {
  readonly file: string;
  /** What clients were told before the backup began. */
  readonly promised: Ledger;
  /** A cursor that was given out after it. */
  readonly cursor: { readonly after: number; readonly history: string | undefined };
  readonly token: number;
}

/** Backs up a cluster of three while writers keep each of its nodes busy. */
async function backedUp(): Promise<BackedUp> {
  const cluster = await startCluster(IDS);
  const urls = IDS.map((id) => cluster.node(id).url);
  const client = connect(urls);
  await client.groups.create({ id: JOB, kind: 'job' });
  const data = { name: 'in-job', owner: 'ann', ttl_seconds: 3600 };
  await until('the group takes commands', () =>
    client.propose('acquire_lock', data, { group: JOB }).then(
      () => true,
      () => false,
    ),
  );
  const ledger = new Ledger();
  const loads = await Promise.all(
    urls.map((url) => Load.start(url, { ledger, http: 2, pipelined: 2 })),
  );
  await Promise.all(loads.map((load) => load.reaches(100)));

  const promised = ledger.upToNow();
  const file = join(await temporaryFolder(), 'fleet.backup');
  expect(await quorate('backup', file, '--url', urls.join(','))).toMatchObject({ code: 0 });
  const seen = Math.max(...loads.map((load) => load.acknowledged));
  await Promise.all(loads.map((load) => load.reaches(seen + 50)));
  await Promise.all(loads.map((load) => load.stop()));

  const { token } = await client.locks.acquire('after', { owner: 'ann' });
  const [newest] = await entriesAfter(urls[0]!, ledger.head - 1);
  await cluster.stop();
  return { file, promised, token, cursor: { after: newest!.index, history: newest!.history } };
}

async function entriesAfter(url: string, after: number) {
  const { value } = await connect(url).subscribe({ after }).next();
  return [value];
}

/** Everything is there, the other group too, and what came after the backup is refused. */
async function expectRestored(url: string, { promised, cursor, token }: BackedUp): Promise<void> {
  expect(promised.acknowledged.length).toBeGreaterThanOrEqual(300);
  expect(await auditNode(url, promised)).toEqual(NO_BREACHES);
  const client = connect(url);
  const { items } = await until('the group is led', () =>
    client.log
      .read({ group: JOB, types: ['acquire_lock'] }, { consistency: 'linearizable' })
      .catch(() => undefined),
  );
  expect(items).toMatchObject([{ data: { name: 'in-job' }, outcome: 'applied' }]);
  const anew = { name: 'anew', owner: 'bob', ttl_seconds: 3600 };
  expect(await client.propose('acquire_lock', anew, { group: JOB })).toMatchObject({
    outcome: 'applied',
  });
  await expect(client.subscribe(cursor).next()).rejects.toMatchObject({ code: 'diverged' });
  const newer = await client.locks.acquire('after', { owner: 'bob' });
  expect(newer.token).toBeGreaterThan(token);
}

test('writers on three nodes find everything on one new node, and on a new cluster of three', async () => {
  const backup = await backedUp();

  const alone = await planCluster();
  const restore = (directory: string) =>
    quorate('restore', backup.file, '--data-dir', directory, '--node-id', 'a');
  expect(await restore(alone.directory('a'))).toMatchObject({ code: 0 });
  await alone.start('a', {});
  await alone.ready('a');
  await expectRestored(alone.node('a').url, backup);
  await alone.stop();

  const anew = await planCluster();
  expect(await restore(anew.directory('a'))).toMatchObject({ code: 0 });
  await anew.start('a', {});
  for (const id of ['b', 'c']) await anew.start(id, { JOIN: anew.node('a').url });
  await until('all of them vote', async () => (await anew.members('a')).voters.length === 3);
  await anew.agreed();
  await expectRestored(anew.node('c').url, backup);
});
