import { createHash } from 'node:crypto';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { toLogError } from '../../../src/log/format/log-error.ts';
import { fileSystem } from '../../../src/log/store/files.ts';
import { groupBytes } from '../../../src/log/format/group.ts';
import { groupDirectory, SnapshotStore } from '../../../src/log/snapshots/snapshot-file.ts';
import { JOB, MAIN, openedLog, temporaryDirectory } from '../../support/log/fixtures.ts';

async function written(
  snapshots: SnapshotStore,
  index: number,
  content: Uint8Array,
): Promise<string> {
  const writer = await snapshots.write(index);
  for (let from = 0; from < content.length; from += 70_000)
    await writer.write(content.subarray(from, from + 70_000));
  return (await writer.finish()).path;
}

/** One that came from a peer and is not installed yet. */
async function held(snapshots: SnapshotStore, index: number): Promise<void> {
  const writer = await snapshots.write(index);
  await writer.write(Buffer.from('state'));
  const bound = Buffer.concat([groupBytes(MAIN), uint64(index), Buffer.from('state')]);
  expect(await writer.hold(createHash('sha256').update(bound).digest())).toBe(true);
}

async function content(snapshots: SnapshotStore, index: number): Promise<Buffer> {
  const slices: Buffer[] = [];
  for await (const slice of await snapshots.open(index)) slices.push(slice);
  return Buffer.concat(slices);
}

function uint64(number: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(BigInt(number));
  return bytes;
}

const indices = async (snapshots: SnapshotStore): Promise<number[]> =>
  (await snapshots.list()).map(({ index }) => index);

describe('a snapshot file', () => {
  test('gives back what was written, whatever its size', async () => {
    const snapshots = new SnapshotStore(await temporaryDirectory(), MAIN);
    for (const bytes of [0, 1, 262_144, 700_001]) {
      const given = Buffer.alloc(bytes).map((_, at) => at * 7);
      await written(snapshots, bytes + 1, given);
      expect((await content(snapshots, bytes + 1)).equals(given)).toBe(true);
    }
  });

  test('that goes while the others are looked at is not listed, and what else fails is told', async () => {
    const directory = await temporaryDirectory();
    const snapshots = new SnapshotStore(directory, MAIN);
    for (const index of [3, 7, 9]) await written(snapshots, index, Buffer.from('state'));
    const code = (name: string): string => (name.includes('7.snapshot') ? 'ENOENT' : 'EIO');
    const failing = (...names: readonly string[]): SnapshotStore =>
      new SnapshotStore(directory, MAIN, {
        ...fileSystem,
        size: (path) =>
          names.some((name) => path.endsWith(name))
            ? Promise.reject(Object.assign(new Error('no'), { code: code(path) }))
            : fileSystem.size(path),
      });
    expect(await indices(failing('7.snapshot'))).toEqual([9, 3]);
    await expect(failing('9.snapshot').list()).rejects.toMatchObject({ code: 'EIO' });
  });

  test('is listed newest first, with its size, and only when it is finished', async () => {
    const snapshots = new SnapshotStore(await temporaryDirectory(), JOB);
    expect(await snapshots.list()).toEqual([]);
    await written(snapshots, 9, Buffer.alloc(10));
    await written(snapshots, 100, Buffer.alloc(20));
    const unfinished = await snapshots.write(200);
    expect(await indices(snapshots)).toEqual([100, 9]);
    expect((await snapshots.list())[0]).toMatchObject({
      bytes: (await readFile((await snapshots.list())[0]!.path)).length,
    });
    await unfinished.abandon();
    expect(await indices(snapshots)).toEqual([100, 9]);
  });

  test('no flipped bit goes unnoticed', async () => {
    const snapshots = new SnapshotStore(await temporaryDirectory(), MAIN);
    const path = await written(snapshots, 5, Buffer.from('what follows from five entries'));
    const whole = await readFile(path);
    const bits = fc.integer({ min: 0, max: whole.length * 8 - 1 });
    await fc.assert(
      fc.asyncProperty(bits, async (bit) => {
        const flipped = Buffer.from(whole);
        flipped[bit >> 3]! ^= 1 << (bit & 7);
        await writeFile(path, flipped);
        await expect(content(snapshots, 5)).rejects.toMatchObject({ code: 'damaged' });
      }),
      { numRuns: 300 },
    );
  });

  test.each([0, 1, 43, 50])('cut to %i bytes it is damaged', async (bytes) => {
    const snapshots = new SnapshotStore(await temporaryDirectory(), MAIN);
    const path = await written(snapshots, 5, Buffer.from('some content'));
    await writeFile(path, (await readFile(path)).subarray(0, bytes));
    await expect(snapshots.open(5)).rejects.toMatchObject({ code: 'damaged' });
  });

  test('of another group or index is damaged, though every byte is intact', async () => {
    const directory = await temporaryDirectory();
    const snapshots = new SnapshotStore(directory, MAIN);
    const other = new SnapshotStore(directory, { ...MAIN, incarnation: 3 });
    const path = await written(snapshots, 5, Buffer.from('some content'));
    await writeFile(path.replace('5.snapshot', '6.snapshot'), await readFile(path));
    await writeFile(await written(other, 5, Buffer.from('x')), await readFile(path));
    await expect(content(snapshots, 6)).rejects.toMatchObject({ code: 'damaged' });
    await expect(content(other, 5)).rejects.toMatchObject({ code: 'damaged' });
  });

  test('can be read in parts, for sending it', async () => {
    const snapshots = new SnapshotStore(await temporaryDirectory(), MAIN);
    await written(snapshots, 5, Buffer.from('0123456789'));
    const reader = await snapshots.open(5);
    expect(reader.bytes).toBe(10);
    expect((await reader.readAt(3, 4)).toString()).toBe('3456');
    expect((await reader.readAt(8, 100)).toString()).toBe('89');
    await reader.close();
  });

  test('that a crash left half written is gone when the log is opened again', async () => {
    const directory = await temporaryDirectory();
    const log = await openedLog(directory);
    await written(log.snapshots(JOB), 3, Buffer.from('whole'));
    const half = await log.snapshots(JOB).write(8);
    await half.write(Buffer.from('half'));
    await log.close();
    const again = await openedLog(directory);
    expect(await indices(again.snapshots(JOB))).toEqual([3]);
    expect(await readdir(join(directory, 'snapshots', 'job%2F42@17'))).toEqual(['3.snapshot']);
    // A crash would have closed its file.
    await half.abandon();
  });
});

describe('keeping snapshots', () => {
  const overhead = 44;

  async function storeOf(count: number): Promise<SnapshotStore> {
    const snapshots = new SnapshotStore(await temporaryDirectory(), MAIN);
    for (let at = 1; at <= count; at++)
      await written(snapshots, at * 10, Buffer.alloc(100 - overhead));
    return snapshots;
  }

  test('the newest are kept whatever they take', async () => {
    const snapshots = await storeOf(6);
    const removed = await snapshots.keep({ newest: 3, historyBytes: 0 });
    expect(removed.map(({ index }) => index).sort((one, other) => one - other)).toEqual([
      10, 20, 30,
    ]);
    expect(await indices(snapshots)).toEqual([60, 50, 40]);
  });

  test('the older ones stay within their bytes, evenly spread', async () => {
    const snapshots = await storeOf(12);
    await snapshots.keep({ newest: 3, historyBytes: 300 });
    const kept = await indices(snapshots);
    expect(kept.slice(0, 3)).toEqual([120, 110, 100]);
    expect(kept.slice(3)).toHaveLength(3);
    expect([kept[3], kept[5]]).toEqual([90, 10]);
    expect(kept[4]).toBeGreaterThanOrEqual(30);
    expect(kept[4]).toBeLessThanOrEqual(70);
  });

  test('snapshots that the trimmed log does not continue are deleted first', async () => {
    const snapshots = await storeOf(12);
    await snapshots.keep({ newest: 3, historyBytes: 400, floor: 60 });
    expect(await indices(snapshots)).toEqual([120, 110, 100, 90, 80, 70, 60]);
  });

  test('a received copy goes when a newer one is finished, what is yet to be installed stays', async () => {
    const directory = await temporaryDirectory();
    const snapshots = new SnapshotStore(directory, MAIN);
    for (const index of [10, 30]) await held(snapshots, index);
    await written(snapshots, 20, Buffer.from('state'));
    await snapshots.keep({ newest: 3, historyBytes: 0 });
    const names = await readdir(groupDirectory(directory, MAIN));
    expect(names.sort()).toEqual(['20.snapshot', '30.received']);
  });

  test('at a start, a received one that the log stands on is one of them, and any other goes', async () => {
    const directory = await temporaryDirectory();
    const snapshots = new SnapshotStore(directory, MAIN);
    await written(snapshots, 20, Buffer.from('state'));
    for (const index of [30, 40]) await held(snapshots, index);
    expect((await snapshots.settleHeld(30)).map(({ index }) => index)).toEqual([30, 20]);
    const names = await readdir(groupDirectory(directory, MAIN));
    expect(names.sort()).toEqual(['20.snapshot', '30.snapshot']);
  });

  test('at a start, the directory of a group without any is read once', async () => {
    let read = 0;
    const snapshots = new SnapshotStore(await temporaryDirectory(), JOB, {
      ...fileSystem,
      names: (path) => {
        read += 1;
        return fileSystem.names(path);
      },
    });
    expect(await snapshots.settleHeld(0)).toEqual([]);
    expect(read).toBe(1);
  });

  test('one that is discarded twice is kept, as two may find out about it', async () => {
    const directory = await temporaryDirectory();
    const snapshots = new SnapshotStore(directory, MAIN);
    for (const index of [10, 20]) await written(snapshots, index, Buffer.from('state'));
    const paths = [await snapshots.discard(20, 'damaged'), await snapshots.discard(20, 'damaged')];
    expect(new Set(paths).size).toBe(1);
    const names = await readdir(groupDirectory(directory, MAIN));
    expect(names.sort()).toEqual(['10.snapshot', '20.damaged']);
  });

  test('of the discarded the newest of each kind is kept: what is wrong is no evidence of damage', async () => {
    const directory = await temporaryDirectory();
    const snapshots = new SnapshotStore(directory, MAIN);
    for (const index of [10, 20, 30, 40]) await written(snapshots, index, Buffer.from('state'));
    await snapshots.discard(40, 'damaged');
    await snapshots.discard(30, 'damaged');
    await snapshots.discard(20, 'wrong');
    await snapshots.discard(10, 'wrong');
    const names = await readdir(groupDirectory(directory, MAIN));
    expect(names.sort()).toEqual(['10.wrong', '30.damaged']);
  });

  test('nothing is removed that fits', async () => {
    const snapshots = await storeOf(5);
    expect(await snapshots.keep({ newest: 3, historyBytes: 200 })).toEqual([]);
  });
});

test('a directory of snapshots that the disk cannot read is damage', async () => {
  const lost = toLogError(Object.assign(new Error('scandir'), { code: 'EIO' }));
  const files = { ...fileSystem, names: () => Promise.reject(lost) };
  await expect(openedLog(await temporaryDirectory(), { files })).rejects.toMatchObject({
    code: 'damaged',
  });
});
