/**
 * A node that starts again stands where it stood, whatever of its past it starts from: a snapshot and the
 * log above it, or the log alone; with its recorded outcomes, or without the newest of them.
 */
import { readdir, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { openStore } from '../../../src/log/leveldb/open-store.ts';
import { groupKeys, keyWithNumber } from '../../../src/log/store/keys.ts';
import { pageOf } from '../../../src/log/format/outcome-page.ts';
import { connect, type QuorateError } from '../../../src/client/client.ts';
import { unlessRefused } from '../../support/processes/refused.ts';
import { launchNode, startNode } from '../../support/processes/fixtures.ts';
import { until } from '../../support/condition.ts';
import { digestOf, offlineDigest, type DigestAt } from '../../support/processes/digest.ts';
import { temporaryFolder } from '../../support/folder.ts';
import {
  auditNode,
  auditLog,
  Ledger,
  readLogEntries,
  NO_BREACHES,
  NO_LOG_BREACHES,
  findMissingEffects,
} from '../../support/processes/ledger.ts';
import { Load } from '../../support/processes/load.ts';

const SETTINGS = { RAFT_SNAPSHOT_INTERVAL: '1s' };
/** Enough for a snapshot to be worth it, in a second or two. */
const PAYLOAD = { http: 8, pipelined: 8, bytes: 4 * 1024 };

interface Past {
  readonly directory: string;
  readonly ledger: Ledger;
  /** The index of a snapshot that is more than two outcome pages old. */
  readonly snapshot: number;
  /** When the node was last asked. */
  readonly standing: DigestAt;
}

/** A node that took a snapshot, wrote on, and was killed. */
async function past(settings: Readonly<Record<string, string>> = SETTINGS): Promise<Past> {
  const directory = join(await temporaryFolder(), 'data');
  const ledger = new Ledger();
  const node = await startNode({ directory, settings });
  const load = await Load.start(node.url, { ledger, ...PAYLOAD });
  const snapshot = await until('a snapshot', async () => (await snapshotOf(node.url)) ?? false);
  await until('entries above it', () => ledger.head > snapshot + 600);
  await load.stop();
  const standing = await digestOf(node.url);
  await node.kill();
  return { directory, ledger, snapshot, standing };
}

async function snapshotOf(url: string): Promise<number | undefined> {
  const { snapshots } = await connect(url).cluster.status();
  const { taken, last_index } = snapshots;
  return taken === 0 ? undefined : last_index;
}

/** What was written until now is worth no other one, and what retention gives up is gone. */
async function takeSnapshot(url: string): Promise<void> {
  const { cluster } = connect(url, { timeoutMs: 60_000 });
  await until('a snapshot is taken', () => unlessRefused(cluster.snapshot(), [409, 503, 504]));
}

/** Everything is there, and the digest at the old head is what it was. */
async function expectToStandWhereItStood({ directory, ledger, standing }: Past): Promise<void> {
  const node = await startNode({ directory, settings: SETTINGS });
  expect(await auditNode(node.url, ledger)).toEqual(NO_BREACHES);
  await expectOnlyItsOwnAbove(node.url, standing.index);
  const live = await digestOf(node.url);
  expect((await node.stop()).code).toBe(0);
  expect(await offlineDigest(directory, live.index)).toEqual(live);
  expect(await offlineDigest(directory, standing.index)).toEqual(standing);
}

/** A start adds the first entry of its term, and nothing else but what a node says of its own snapshots. */
async function expectOnlyItsOwnAbove(url: string, index: number): Promise<void> {
  const types = [...(await readLogEntries(url, index)).values()].map(({ type }) => type);
  expect(types.filter((type) => type !== 'state_root')).toEqual(['no_op']);
}

test('I3: a node that starts from a snapshot and the log above it stands where it stood', async () => {
  const old = await past();
  await removeLaterSnapshots(old);
  await expectToStandWhereItStood(old);
});

test('I3: a node whose snapshots are gone replays its log, and stands where it stood', async () => {
  const old = await past();
  await rm(join(old.directory, 'snapshots'), { recursive: true });
  await expectToStandWhereItStood(old);
});

test('I3: outcome pages that a crash took are derived again, and say the same', async () => {
  const old = await past();
  // A snapshot makes the pages below it durable, so a crash can take only those above the newest one.
  await removeLaterSnapshots(old);
  await removePages(old.directory, old.standing.index);
  await expectToStandWhereItStood(old);
});

test('a log shorter than its newest snapshot is refused: what the snapshot stands on is gone', async () => {
  const old = await past();
  await rm(join(old.directory, 'log'), { recursive: true });
  const node = launchNode({ directory: old.directory, settings: SETTINGS });
  expect((await node.ended()).code).not.toBe(0);
  expect(node.output).toMatch(/snapshot/);
});

test('with a retention of few entries old ones answer compacted, and the node starts from what is left', async () => {
  const settings = { ...SETTINGS, LOG_RETENTION: '300 entries' };
  const { directory, ledger } = await past(settings);
  const node = await startNode({ directory, settings });
  // The log of the life before may be worth one, whenever that comes: more of it goes then.
  await takeSnapshot(node.url);
  const oldest = await until('old entries are gone', () => trimmedTo(node.url));
  const snapshot = await newestSnapshot(directory);
  expect(oldest).toBeGreaterThan(1);
  expect(snapshot).toBeGreaterThanOrEqual(oldest - 1);
  expect(await auditLog(node.url, ledger, oldest - 1)).toEqual(NO_LOG_BREACHES);
  const standing = await digestOf(node.url);
  await node.kill();

  // Without the interval, so that the first entry of the new term causes no snapshot, which would trim further.
  const again = await startNode({
    directory,
    settings: { LOG_RETENTION: settings.LOG_RETENTION },
  });
  expect(await connect(again.url).log.get(standing.index)).toMatchObject({ index: standing.index });
  expect(await trimmedTo(again.url)).toBe(oldest);
  await expectOnlyItsOwnAbove(again.url, standing.index);
  // What the trimmed entries did is still there.
  expect(await findMissingEffects(again.url, ledger)).toEqual([]);
});

/** The oldest entry there is, as a reader is told who asks for the first; undefined while that is there. */
async function trimmedTo(url: string): Promise<number | undefined> {
  try {
    await connect(url).log.read({ after: 0, limit: 1 });
    return undefined;
  } catch (error) {
    const problem = { oldest: expect.any(Number), nearest_snapshot: expect.any(Number) };
    expect(error).toMatchObject({ code: 'compacted', status: 410, problem });
    return Number((error as QuorateError).problem['oldest']);
  }
}

async function snapshotFiles(directory: string): Promise<readonly string[]> {
  const snapshots = join(directory, 'snapshots', 'main@0');
  const names = (await readdir(snapshots)).filter((name) => name.endsWith('.snapshot'));
  return names.map((name) => join(snapshots, name));
}

async function newestSnapshot(directory: string): Promise<number> {
  const files = await snapshotFiles(directory);
  return Math.max(0, ...files.map((file) => Number.parseInt(basename(file), 10)));
}

/** Removes the snapshots that the interval caused after the one that `past` waited for. */
async function removeLaterSnapshots({ directory, snapshot }: Past): Promise<void> {
  for (const file of await snapshotFiles(directory))
    if (Number.parseInt(basename(file), 10) > snapshot) await rm(file);
}

/** The newest page and the one before, as if they had been in the page cache only. */
async function removePages(directory: string, head: number): Promise<void> {
  const store = await openStore(join(directory, 'log'));
  const { page } = groupKeys({ id: 'main', incarnation: 0 });
  const writes = store.batch();
  for (const lost of [pageOf(head), pageOf(head) - 1]) writes.delete(keyWithNumber(page, lost));
  await writes.write({ sync: true });
  await store.close();
}
