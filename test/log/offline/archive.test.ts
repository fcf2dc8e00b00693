import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Archive } from '../../../src/log/offline/archive.ts';
import { encodeChunk } from '../../../src/log/store/block.ts';
import { createIdentity } from '../../../src/log/store/identity.ts';
import { CHAIN_LINKS, everyNumber, groupKeys, keyWithNumber } from '../../../src/log/store/keys.ts';
import { openStore } from '../../../src/log/leveldb/open-store.ts';
import { Rewriter } from '../../../src/log/offline/rewriter.ts';
import { Log } from '../../../src/log/log.ts';
import { type Pair, pairs, type Store } from '../../../src/log/store/store.ts';
import {
  appendRange,
  frame,
  JOB,
  MAIN,
  optionsFor,
  temporaryDirectory,
} from '../../support/log/fixtures.ts';

test('a group that was quiet while others wrote tens of thousands of batches ends where its last block does', async () => {
  const directory = await temporaryDirectory();
  await mkdir(join(directory, 'log'), { recursive: true });
  const store = await openStore(join(directory, 'log'));
  const rewriter = new Rewriter(store);
  const { block, group } = groupKeys(JOB);
  const key = keyWithNumber(block, 1);
  const frames = Buffer.concat([1, 2, 3].map((index) => frame(index)));
  const touched = { last: 3, term: 1, hardState: 0 };
  await rewriter.write(
    [[key, encodeChunk(key, { first: 1, last: 3, frames })]],
    [{ group, ...touched }],
  );
  const other = { group: groupKeys(MAIN).group, last: 0, term: 0, hardState: 0 };
  for (let batch = 0; batch < CHAIN_LINKS; batch++) await rewriter.write([], [other]);
  await createIdentity(store, { clusterId: 'c', nodeId: 'n', drawId: () => 's', now: 0 });
  await rewriter.finish();
  await store.close();

  const opened = await Archive.open(directory);
  if (opened.kind !== 'archive') throw new Error(JSON.stringify(opened.faults));
  expect(opened.archive.faults).toEqual([]);
  expect(opened.archive.bounds(JOB)).toMatchObject({ first: 1, last: 3 });
  await opened.archive.close();
});

test('of a removed group a crash may leave blocks: it is not there, and its successor is', async () => {
  const directory = await temporaryDirectory();
  const successor = { ...JOB, incarnation: JOB.incarnation + 1 };
  await withLog(directory, (log) => appendRange(log, JOB, 1, 9));
  const blocks: Pair[] = [];
  await withStore(directory, async (store) => {
    for await (const pair of pairs(store.scan(everyNumber(groupKeys(JOB).block))))
      blocks.push(pair);
  });
  await withLog(directory, async (log) => {
    await appendRange(log, successor, 1, 3);
    await log.remove(JOB);
  });
  await withStore(directory, async (store) => {
    const writes = store.batch();
    for (const [key, value] of blocks) writes.put(key, value);
    await writes.write({ sync: true });
  });

  const opened = await Archive.open(directory);
  if (opened.kind !== 'archive') throw new Error(JSON.stringify(opened.faults));
  expect(blocks).not.toEqual([]);
  expect(opened.archive.groups()).toEqual([successor]);
  await opened.archive.close();
});

async function withLog(directory: string, work: (log: Log) => Promise<void>): Promise<void> {
  const log = await Log.open(optionsFor(directory));
  await work(log);
  await log.close();
}

async function withStore(directory: string, work: (store: Store) => Promise<void>): Promise<void> {
  const store = await openStore(join(directory, 'log'));
  await work(store);
  await store.close();
}
