import { randomBytes } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { LevelStore } from '../../../src/log/leveldb/level-store.ts';
import { filesWith } from '../../support/files-with.ts';
import { memoryFolder } from '../../support/folder.ts';

const key = (text: string): Buffer => Buffer.from(text);
const RANGE = { from: key('c'), to: key('k') };

async function storeWithSecret() {
  const directory = await memoryFolder();
  const store = await LevelStore.open(directory);
  onTestFinished(() => store.close());
  const secret = randomBytes(32);
  const batch = store.batch();
  for (const name of ['a', 'z']) batch.put(key(name), key('kept'));
  batch.put(key('e'), secret);
  await batch.write({ sync: true });
  return { store, holders: () => filesWith(directory, secret) };
}

test.each([RANGE, undefined])(
  'a value in the same table as its deletion survives a compaction, but not an erasure of %j',
  async (range) => {
    const { store, holders } = await storeWithSecret();
    await store.clear(RANGE);
    await store.reclaim(RANGE);
    await store.reclaim(RANGE);
    expect(await holders()).toHaveLength(1);
    await store.erase(range);
    expect(await holders()).toEqual([]);
    expect(await store.getMany([key('a'), key('z')])).toEqual([key('kept'), key('kept')]);
  },
);

test('an erasure waits for a reader that can still see the value', async () => {
  const { store, holders } = await storeWithSecret();
  const view = store.view();
  await store.clear(RANGE);
  const erased = store.erase(RANGE);
  await store.reclaim(RANGE);
  await store.reclaim(RANGE);
  expect(await view.first(RANGE)).toBeDefined();
  await view.close();
  await erased;
  expect(await holders()).toEqual([]);
});
