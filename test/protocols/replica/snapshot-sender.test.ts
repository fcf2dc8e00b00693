import { readFile, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { packr } from '../../../src/log/format/command.ts';
import { fileSystem, type Files } from '../../../src/log/store/files.ts';
import { NO_MEMBERS } from '../../../src/log/format/members.ts';
import type { SnapshotStore } from '../../../src/log/snapshots/snapshot-file.ts';
import { Exchange } from '../../../src/protocols/raft/exchange.ts';
import {
  SnapshotSender,
  type SnapshotSent,
} from '../../../src/protocols/replica/snapshot-sender.ts';
import {
  LinkLost,
  type Network,
  PeerRefused,
  DialFailed,
} from '../../../src/protocols/transport/network.ts';
import { yieldTurn } from '../../../src/base/real-clock.ts';
import { until } from '../../support/condition.ts';
import { MAIN, openedLog, temporaryDirectory } from '../../support/log/fixtures.ts';
import { turns, VirtualClock } from '../../support/virtual-clock.ts';

/** A leader that has no snapshot and cannot take one. */
async function failing() {
  const clock = new VirtualClock();
  const told: SnapshotSent[] = [];
  const errors: unknown[] = [];
  const sending = new SnapshotSender({
    log: await openedLog(await temporaryDirectory()),
    group: MAIN,
    exchange: new Exchange({ nodeId: 'n1', clock, yieldTurn, onNoise: () => undefined }),
    clock,
    takeSnapshot: () => Promise.reject(new Error('no room')),
    host: { status: () => ({ term: 1 }) },
    onSent: (input) => told.push(input),
    onError: (error) => errors.push(error),
  });
  sending.send('n2', 40);
  await until('it has failed, and rests', () => errors.length === 1 && clock.waiting === 1);
  return { clock, told, errors, sending };
}

test('a snapshot that did not arrive is tried again after a second, not with every heartbeat', async () => {
  const { clock, told, errors, sending } = await failing();
  await clock.advance(999);
  sending.send('n2', 40);
  expect(told).toEqual([]);
  await clock.advance(1);
  expect(told).toEqual([{ peer: 'n2', index: 0, ok: false }]);
  sending.send('n2', 40);
  await until('it was tried again', () => errors.length === 2);
  sending.stop();
});

test('I9: a peer that rests keeps no timer of a group that stops', async () => {
  const { clock, told, sending } = await failing();
  sending.stop();
  expect(clock.waiting).toBe(0);
  expect(told).toEqual([]);
});

/** A leader with a snapshot of entry 40, whose follower says of whatever it is sent that it should begin again. */
async function refused(
  take: (snapshots: SnapshotStore) => Promise<number>,
  { files = fileSystem, verdict = 'begin again', network = refusing(verdict) } = {},
) {
  const clock = new VirtualClock();
  const errors: string[] = [];
  const log = await openedLog(await temporaryDirectory(), { files });
  const snapshots = log.snapshots(MAIN);
  await written(snapshots, 40);
  const exchange = new Exchange({ nodeId: 'n1', clock, yieldTurn, onNoise: () => undefined });
  exchange.use(network as Network);
  const sending = new SnapshotSender({
    log,
    group: MAIN,
    exchange,
    clock,
    takeSnapshot: () => take(snapshots),
    host: { status: () => ({ term: 1 }) },
    onSent: () => undefined,
    onError: (error) => errors.push(String(error)),
  });
  /** Sends once, as with a heartbeat. */
  const send = async (): Promise<void> => {
    sending.send('n2', 40);
    await until('it rests', () => clock.waiting === 1);
    await clock.advance(1_000);
  };
  return { clock, snapshots, errors, send, sending };
}

function refusing(verdict: string): Partial<Network> {
  return {
    ask: () => Promise.resolve(packr.pack(['from', 0])),
    transfer: async (_to, _header, chunks) => {
      for await (const chunk of chunks) void chunk;
      return packr.pack([verdict]);
    },
  };
}

async function written(snapshots: SnapshotStore, index: number): Promise<number> {
  const writer = await snapshots.write(index);
  const manifest = { version: 1, position: { index, term: 1 }, configuration: NO_MEMBERS };
  const packed = packr.pack(manifest);
  const length = Buffer.alloc(4);
  length.writeUInt32BE(packed.length);
  await writer.write(Buffer.concat([length, packed, Buffer.alloc(1_000_000)]));
  await writer.finish();
  return index;
}

async function rot(snapshots: SnapshotStore): Promise<void> {
  const [newest] = await snapshots.list();
  const bytes = await readFile(newest!.path);
  bytes[7]! ^= 0x10;
  await writeFile(newest!.path, bytes);
}

const indices = async (snapshots: SnapshotStore): Promise<number[]> =>
  (await snapshots.list()).map(({ index }) => index);

test('only who cannot be dialled is sent the log instead, until its link comes up anew', async () => {
  const reasons = [
    new PeerRefused('8 transfers'),
    new LinkLost('reset'),
    new DialFailed('refused'),
  ];
  const seen: boolean[] = [];
  const ask = (): Promise<Buffer> => Promise.resolve(packr.pack(['from', 0]));
  const transfer = (): Promise<Buffer> => Promise.reject(reasons[seen.length]);
  const { send, sending } = await refused(() => Promise.resolve(40), {
    network: { ask, transfer },
  });
  for (let times = 0; times < 3; times++) {
    await send();
    seen.push(sending.cannotReach('n2'));
  }
  sending.linkUp('n2');
  expect([...seen, sending.cannotReach('n2')]).toEqual([false, false, true, false]);
});

test('a group that stops breaks off what it sends: the peer keeps what has come, and goes on there', async () => {
  const took: number[] = [];
  const stops = { stop: (): void => undefined };
  const network: Partial<Network> = {
    ask: () => Promise.resolve(packr.pack(['from', 0])),
    transfer: async (_to, _header, chunks) => {
      for await (const chunk of chunks) {
        took.push(chunk.length);
        stops.stop();
      }
      return packr.pack(['taken']);
    },
  };
  const { sending, clock } = await refused(() => Promise.resolve(40), { network });
  stops.stop = () => sending.stop();
  sending.send('n2', 40);
  await until('it has begun', () => took.length > 0);
  await turns(20);
  expect([took.length, clock.waiting]).toEqual([1, 0]);
});

test('a rotten snapshot is there until another is: the log may not reach down to an older one', async () => {
  const before: number[][] = [];
  const { snapshots, errors, send } = await refused(async (its) => {
    before.push(await indices(its));
    return written(its, 50);
  });
  await rot(snapshots);
  await send();
  expect(before).toEqual([[40]]);
  expect(await indices(snapshots)).toEqual([50]);
  expect(errors).toEqual([
    expect.stringMatching('is damaged: it was moved to .*another one is sent'),
  ]);
});

test('where nothing was applied since, another of the same entry takes its place', async () => {
  const { snapshots, errors, send } = await refused(async (its) =>
    (await indices(its)).includes(40) ? 40 : written(its, 40),
  );
  await rot(snapshots);
  await send();
  for await (const slice of await snapshots.open(40)) expect(slice.length).toBeGreaterThan(0);
  expect(errors).toHaveLength(1);
});

test('a rotten snapshot stays where no other can be taken', async () => {
  const { snapshots, errors, send } = await refused(() => Promise.reject(new Error('no room')));
  await rot(snapshots);
  await send();
  expect(await indices(snapshots)).toEqual([40]);
  expect(errors).toEqual(['Error: no room']);
});

/** Of which one part cannot be read, in files that are opened while `isRotten` says so. */
function withBadSector(bad: { isRotten: boolean }, error: string, opened: string[]): Files {
  return {
    ...fileSystem,
    open: async (path) => {
      opened.push(path);
      const file = await fileSystem.open(path);
      const read: typeof file.read = (offset, length) =>
        bad.isRotten && offset < 600_000 && offset + length > 600_000
          ? Promise.reject(Object.assign(new Error(`${error}: read`), { code: error }))
          : file.read(offset, length);
      return { ...file, read };
    },
  };
}

test('a snapshot of which a part cannot be read is a damaged one', async () => {
  const files = withBadSector({ isRotten: true }, 'EIO', []);
  const { snapshots, errors, send } = await refused((its) => written(its, 50), { files });
  await send();
  expect(await indices(snapshots)).toEqual([50]);
  expect(errors).toEqual([
    expect.stringMatching('is damaged: it was moved to .*another one is sent'),
  ]);
});

test('a read that fails for want of something else says nothing of the snapshot', async () => {
  const files = withBadSector({ isRotten: true }, 'ENOMEM', []);
  const { snapshots, errors, send } = await refused((its) => written(its, 50), { files });
  await send();
  expect(await indices(snapshots)).toEqual([40]);
  expect(errors).toEqual(['Error: ENOMEM: read']);
});

test.each(['begin again', 'unknown-group'])(
  'a whole snapshot that is answered with %s is examined once, not every second; what cannot be read, at once',
  async (verdict) => {
    const opened: string[] = [];
    const bad = { isRotten: false };
    const files = withBadSector(bad, 'EIO', opened);
    const leader = await refused((its) => written(its, 50), { files, verdict });
    for (let times = 1; times <= 5; times++) await leader.send();
    // Each of them opened it to send it, and the first to examine it.
    expect(opened).toHaveLength(6);
    bad.isRotten = true;
    await leader.send();
    expect(await indices(leader.snapshots)).toEqual([50]);
    expect(leader.errors).toHaveLength(1);
  },
);

test('what was whole is examined again in the end: it may have rotted since', async () => {
  const opened: string[] = [];
  const files = withBadSector({ isRotten: false }, 'EIO', opened);
  const { clock, send } = await refused((its) => written(its, 50), { files });
  await send();
  await clock.advance(10 * 60_000);
  await send();
  expect(opened).toHaveLength(4);
});
