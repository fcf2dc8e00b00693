/** A disk that loses the newest of what it had confirmed is found out by a few bytes beside the store. */
import { cp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Archive } from '../../../src/log/offline/archive.ts';
import { verifyStore } from '../../../src/log/recovery/store-check.ts';
import { type Files, fileSystem } from '../../../src/log/store/files.ts';
import { Log } from '../../../src/log/log.ts';
import {
  assertNoLostBatches,
  LastBatchMarker,
  lastBatchFile,
} from '../../../src/log/store/last-batch-marker.ts';
import {
  appendRange,
  CountingClock,
  frame,
  MAIN,
  openedLog,
  optionsFor,
  temporaryDirectory,
} from '../../support/log/fixtures.ts';

const ENTRIES = 20;
const GONE =
  /batch 20 was on the disk, but batch \d+ is the last one there; acknowledged data is missing/;

/** Of one batch an entry, killed once the last has been seen. */
async function killedLog(): Promise<string> {
  const live = await temporaryDirectory();
  const directory = join(await temporaryDirectory(), 'killed');
  const log = await Log.open(optionsFor(live));
  for (let index = 1; index <= ENTRIES; index += 1) await log.append(MAIN, frame(index), 'data');
  await expect
    .poll(() => assertNoLostBatches(markedIn(live, log), ENTRIES - 1).catch(() => 'seen'))
    .toBe('seen');
  await cp(live, directory, { recursive: true });
  await log.close();
  return directory;
}

const markedIn = (directory: string, { identity }: Log) => ({
  directory,
  files: fileSystem,
  storeId: identity.storeId,
});

/** The end of LevelDB's log as it would be had the last batches never been written. */
async function loseNewest(directory: string): Promise<void> {
  const store = join(directory, 'log');
  const [name] = (await readdir(store)).filter((each) => each.endsWith('.log'));
  const path = join(store, name!);
  const bytes = await readFile(path);
  await truncate(path, Math.floor(bytes.length / 2));
}

describe('a store whose newest batches are gone', () => {
  test('is not opened, nor found sound by any other reader; one that is whole is', async () => {
    const directory = await killedLog();
    await cp(directory, `${directory}-whole`, { recursive: true });
    expect((await openedLog(`${directory}-whole`)).bounds(MAIN).last).toBe(ENTRIES);
    await loseNewest(directory);
    await expect(Log.open(optionsFor(directory))).rejects.toMatchObject({
      code: 'damaged',
      message: expect.stringMatching(GONE),
    });
    await expect(verifyStore(directory)).rejects.toThrow(GONE);
    const opened = await Archive.open(directory);
    if (opened.kind !== 'archive') throw new Error(opened.kind);
    expect(opened.archive.faults).toMatchObject([{ reason: expect.stringMatching(GONE) }]);
    await opened.archive.close();
  });

  test('is opened where the word of it is gone, spoilt, or of another store', async () => {
    const directory = await killedLog();
    await loseNewest(directory);
    const word = await readFile(lastBatchFile(directory));
    const [spoilt, short] = [Buffer.from(word), word.subarray(0, 5)];
    spoilt[7]! ^= 1;
    for (const instead of [undefined, spoilt, short, Buffer.alloc(0), Buffer.alloc(12)]) {
      const copy = join(await temporaryDirectory(), 'copy');
      await cp(directory, copy, { recursive: true });
      if (instead === undefined) await rm(lastBatchFile(copy));
      else await writeFile(lastBatchFile(copy), instead);
      expect((await openedLog(copy)).bounds(MAIN).last).toBeLessThan(ENTRIES);
    }
    const files = fileSystem;
    await expect(
      assertNoLostBatches({ directory, files, storeId: 'another' }, 0),
    ).resolves.toBeUndefined();
  });
});

test('the last batch is marked when a log is closed, and its successor goes on from there', async () => {
  const directory = await temporaryDirectory();
  const clock = new CountingClock();
  const log = await Log.open(optionsFor(directory, { clock }));
  await appendRange(log, MAIN, 1, 3);
  for (let index = 4; index <= 9; index += 1) await log.append(MAIN, frame(index), 'data');
  await log.close();
  expect(clock.waiting).toBe(0);
  const { batches } = (await openedLog(directory)).recovery;
  const { identity } = log;
  const marked = { directory, files: fileSystem, storeId: identity.storeId };
  await expect(assertNoLostBatches(marked, batches)).resolves.toBeUndefined();
  await expect(assertNoLostBatches(marked, batches - 1)).rejects.toMatchObject({
    code: 'damaged',
  });
});

test('a log that begins empty is marked from its first batch on', async () => {
  const directory = await temporaryDirectory();
  const log = await openedLog(directory);
  const marked = markedIn(directory, log);
  await assertNoLostBatches(marked, 0);
  await log.append(MAIN, frame(1), 'data');
  await expect.poll(() => assertNoLostBatches(marked, 0).catch(() => 'seen')).toBe('seen');
});

test('where there was no room for a marker, there is one when there is', async () => {
  const directory = await temporaryDirectory();
  let isFull = true;
  let [tried, open] = [0, 0];
  const files: Files = {
    ...fileSystem,
    create: async (path) => {
      const file = await fileSystem.create(path);
      tried += 1;
      open += 1;
      return {
        ...file,
        append: (bytes) => (isFull ? Promise.reject(new Error('ENOSPC')) : file.append(bytes)),
        close: () => {
          open -= 1;
          return file.close();
        },
      };
    },
  };
  const marked = { directory, files, storeId: 'store' };
  const marker = new LastBatchMarker(marked, new CountingClock());
  marker.record(1);
  await expect.poll(() => tried === 1 && open === 0).toBe(true);
  isFull = false;
  marker.record(2);
  await marker.stop();
  await expect(assertNoLostBatches(marked, 1)).rejects.toThrow('batch 2 was on the disk');
});

test('a busy log is marked now and then, and a marker that cannot be written hinders nobody', async () => {
  const written: number[] = [];
  const counting: Files = {
    ...fileSystem,
    openInPlace: async (path) => {
      const note = await fileSystem.openInPlace(path);
      return {
        ...note,
        write: (bytes) => {
          written.push(Number(Buffer.from(bytes).readBigUInt64BE(4)));
          return Promise.reject(new Error('EIO'));
        },
      };
    },
  };
  const directory = await temporaryDirectory();
  const rests: (() => void)[] = [];
  const clock = {
    now: () => 0,
    monotonic: () => 0,
    after: (_: number, task: () => void) => {
      rests.push(task);
      return () => undefined;
    },
  };
  const marker = new LastBatchMarker({ directory, files: counting, storeId: 'store' }, clock);
  for (let batch = 1; batch <= 50; batch += 1) marker.record(batch);
  await expect.poll(() => rests.length).toBe(1);
  rests[0]!();
  await expect.poll(() => rests.length).toBe(2);
  expect(written).toEqual([50]);
  marker.record(51);
  await marker.stop();
  expect(written).toEqual([50, 51]);
});
