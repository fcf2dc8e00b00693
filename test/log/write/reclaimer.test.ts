/** Disk space comes back when the logs of groups are removed, however small each is. */
import { randomBytes } from 'node:crypto';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { everyNumber, groupKeys, keyWithNumber } from '../../../src/log/store/keys.ts';
import { Log } from '../../../src/log/log.ts';
import { Reclaimer } from '../../../src/log/write/reclaimer.ts';
import type { Range } from '../../../src/log/store/store.ts';
import { frame, optionsFor, temporaryDirectory } from '../../support/log/fixtures.ts';
import { memoryStore } from '../../support/log/memory-store.ts';

const MIB = 1024 * 1024;
const job = (number: number) => ({ id: `job/${100 + number}`, incarnation: 1 });

async function bytesIn(directory: string): Promise<number> {
  const files = await Promise.all(
    (await readdir(directory)).map((name) => stat(join(directory, name))),
  );
  return files.reduce((sum, { size }) => sum + size, 0);
}

test('many small groups that are removed give their space back', async () => {
  const directory = await temporaryDirectory();
  const log = await Log.open(optionsFor(directory));
  const groups = Array.from({ length: 24 }, (_, number) => job(number));
  for (const group of groups)
    await log.append(group, frame(1, { data: randomBytes(750_000).toString('base64') }), 'data');
  for (const group of groups) await log.remove(group);
  await log.close();
  expect(await bytesIn(join(directory, 'log'))).toBeLessThan(12 * MIB);
});

test('neighbours share a merge, which leaves out a large group between them', async () => {
  const store = await memoryStore(new Map())('/nowhere');
  const batch = store.batch();
  for (const number of [1, 2, 3, 4])
    batch.put(keyWithNumber(groupKeys(job(number)).block, 1), Buffer.alloc(3 * MIB));
  await batch.write({ sync: true });
  const merged: Range[] = [];
  // As in LevelDB, what is cleared keeps its size until it is merged.
  store.clear = () => Promise.resolve();
  store.reclaim = (range) => Promise.resolve(void merged.push(range));
  const blocks = (number: number): Range => everyNumber(groupKeys(job(number)).block);
  const reclaimer = new Reclaimer(store);
  for (const number of [4, 2, 2]) await reclaimer.clear(blocks(number));
  expect(merged).toEqual([]);
  await reclaimer.clear(blocks(1));
  expect(merged).toMatchObject([{ from: blocks(1).from, to: blocks(2).to }, blocks(4)]);
});
