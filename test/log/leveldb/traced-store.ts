/** A program for strace to watch: `write DIRECTORY` or `scan DIRECTORY`. */
import { randomBytes } from 'node:crypto';
import { writeSync } from 'node:fs';
import { toLogError } from '../../../src/log/format/log-error.ts';
import { LevelStore } from '../../../src/log/leveldb/level-store.ts';
import { assertNoFlaws, scanStore } from '../../../src/log/leveldb/scanner.ts';

/** Writes enough for a second log file, then removes all of it. */
async function write(directory: string): Promise<void> {
  const store = await LevelStore.open(directory, Date.now);
  for (let round = 0; round < 6; round += 1) {
    const batch = store.batch();
    for (let at = 0; at < 1_000; at += 1)
      batch.put(Buffer.from(`k${round}/${at}`), randomBytes(1_000));
    await batch.write({ sync: true });
    writeSync(1, 'acknowledged\n');
  }
  await store.clear({ from: Buffer.from('k'), to: Buffer.from('l') });
  await store.close();
}

async function scan(directory: string): Promise<void> {
  try {
    assertNoFlaws(await scanStore(directory));
  } catch (error) {
    const { code, message } = toLogError(error);
    console.log(`${code}: ${message}`);
  }
}

const [verb, directory] = process.argv.slice(2);
await (verb === 'write' ? write : scan)(directory!);
