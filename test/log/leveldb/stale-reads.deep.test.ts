import { randomBytes } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { LevelStore } from '../../../src/log/leveldb/level-store.ts';
import { temporaryDirectory } from '../../support/log/fixtures.ts';

const KEYS = 10_000;
const keyOf = (at: number): Buffer => Buffer.from(`h/${String(at).padStart(8, '0')}`);

async function putAll(store: LevelStore, version: number, bytes: number): Promise<void> {
  for (let from = 0; from < KEYS; from += 50) {
    const batch = store.batch();
    for (let at = from; at < from + 50; at++) {
      const value = randomBytes(bytes);
      value.writeUInt32BE(version, 0);
      batch.put(keyOf(at), value);
    }
    await batch.write({ sync: false });
  }
}

// With these sizes, LevelDB's own `Get` returned the second version of a key.
test.each([926, 939])(
  'a key that was changed while somebody read has its newest value (%i bytes)',
  async (bytes) => {
    const store = await LevelStore.open(await temporaryDirectory());
    await putAll(store, 1, bytes);
    const view = store.view();
    await putAll(store, 2, bytes);
    await putAll(store, 3, bytes);
    await setTimeout(1_500);
    const stale: number[] = [];
    for (let at = 0; at < KEYS; at++)
      if ((await store.get(keyOf(at)))?.readUInt32BE(0) !== 3) stale.push(at);
    expect(stale).toEqual([]);
    await view.close();
    await store.close();
  },
);
