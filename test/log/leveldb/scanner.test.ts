import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LevelStore } from '../../../src/log/leveldb/level-store.ts';
import { scanStore } from '../../../src/log/leveldb/scanner.ts';
import { temporaryDirectory } from '../../support/log/fixtures.ts';

test('a .log file older than the manifest counts on is no evidence: LevelDB removes it unread', async () => {
  const directory = await temporaryDirectory();
  for (let times = 0; times < 2; times++) {
    const store = await LevelStore.open(directory);
    const batch = store.batch();
    batch.put(Buffer.from('a'), Buffer.from('b'));
    await batch.write({ sync: true });
    await store.close();
  }
  await writeFile(join(directory, '000001.log'), randomBytes(70_000));
  expect((await scanStore(directory)).flaws).toEqual([]);
  await writeFile(join(directory, '000099.log'), randomBytes(70_000));
  expect((await scanStore(directory)).flaws).toMatchObject([{ file: '000099.log' }]);
});
