import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { type GpuRecord, GpuRecords } from '../../../src/worker/gpus/gpu-records.ts';
import {
  ABANDONED_MS,
  GpuReservation,
  WAIT_MAX_MS,
} from '../../../src/worker/gpus/gpu-reservation.ts';
import { identify, pidScope } from '../../../src/worker/processes/process-identity.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';
import { lacks } from '../../support/processes/machine-permits.ts';

const DEVICES = [0, 1].map((index) => ({ name: String(index), index, uuid: `GPU-${index}/` }));
const ALIVE = identify(process.pid);
/** An earlier process with the PID of this one. */
const DEAD = { pid: process.pid, started: '1' };

let folder: string;
let clock: VirtualClock;
let said: string[];

beforeEach(async () => {
  folder = await temporaryFolder();
  clock = new VirtualClock(Date.now() + 1000);
  said = [];
});

/** Starts to reserve one GPU. `outcome` becomes its name, or the error. */
function reserve(): { reservation: GpuReservation; outcome?: string } {
  const reservation = new GpuReservation({
    offer: { candidates: DEVICES, count: 1, choose: (free) => free.slice(0, 1) },
    records: new GpuRecords(folder),
    clock,
    random: () => 25,
    tell: (line) => said.push(line),
  });
  onTestFinished(() => reservation.release());
  const attempt: ReturnType<typeof reserve> = { reservation };
  void reservation
    .acquire()
    .then(([device]) => device!.name, String)
    .then((outcome) => (attempt.outcome = outcome));
  return attempt;
}

/** Writes the record of another worker, by default one that has GPU 0. */
function record(fields: Partial<GpuRecord>, records = new GpuRecords(folder)): GpuRecords {
  records.write({
    scope: pidScope(),
    worker: ALIVE,
    holders: [],
    devices: [DEVICES[0]!],
    ...fields,
  });
  return records;
}

const RETRY_MS = 6000;

test.skipIf(lacks('/proc'))(
  'the record of a dead worker is removed, also if its PID is in use again',
  async () => {
    record({ worker: DEAD, holders: [DEAD] });
    const attempt = reserve();
    await clock.advance(0);
    expect(attempt.outcome).toBe('0');
    attempt.reservation.release();
    expect(readdirSync(folder)).toEqual([]);
  },
);

test('files that are not records are ignored', async () => {
  writeFileSync(join(folder, 'quorate-gpus-torn.json'), '{"scope":');
  const attempt = reserve();
  await clock.advance(0);
  expect(attempt.outcome).toBe('0');
});

test('a worker waits for another that is choosing', async () => {
  const other = record({ devices: null });
  const attempt = reserve();
  await clock.advance(RETRY_MS);
  expect(attempt.outcome).toBeUndefined();
  expect(readdirSync(folder)).toHaveLength(1);
  record({}, other);
  await clock.advance(RETRY_MS);
  expect(attempt.outcome).toBe('1');
});

test.skipIf(lacks('/proc'))(
  "a restarted worker waits for its predecessor's commands, and takes the same GPU",
  async () => {
    const command = spawn('sleep', ['600']);
    onTestFinished(() => void command.kill());
    record({ worker: DEAD, holders: [identify(command.pid!)] });
    const attempt = reserve();
    await clock.advance(RETRY_MS);
    expect(attempt.outcome).toBeUndefined();
    expect(said).toEqual([expect.stringContaining(`still use the GPUs (PID ${command.pid})`)]);
    command.kill();
    await once(command, 'exit');
    await clock.advance(RETRY_MS);
    expect(attempt.outcome).toBe('0');
  },
);

test.skipIf(lacks('/proc'))('the wait has a limit', async () => {
  record({ worker: DEAD, holders: [ALIVE] });
  const attempt = reserve();
  await clock.advance(0);
  await clock.advance(WAIT_MAX_MS + RETRY_MS);
  expect(attempt.outcome).toContain('after 10 minutes');
  expect(readdirSync(folder)).toHaveLength(1);
});

test('the record lists the holders, and every user can read it', async () => {
  const { reservation } = reserve();
  await clock.advance(0);
  const read = () => new GpuRecords(folder).readOthers();
  const undo = reservation.holdFor(process.pid);
  expect(read()).toMatchObject([{ holders: [ALIVE] }]);
  expect(statSync(read()[0]!.path).mode & 0o777).toBe(0o644);
  undo();
  expect(read()).toMatchObject([{ holders: [] }]);
});

test('a worker in another container keeps its GPU while it rewrites its record', async () => {
  record({ scope: 'other', worker: DEAD });
  const attempt = reserve();
  await clock.advance(RETRY_MS);
  expect(attempt.outcome).toBeUndefined();
  const now = new Date(clock.now());
  utimesSync(join(folder, readdirSync(folder)[0]!), now, now);
  await clock.advance(RETRY_MS);
  expect(attempt.outcome).toBe('1');
});

test('a record from another container expires', async () => {
  record({ scope: 'other' });
  const attempt = reserve();
  await clock.advance(ABANDONED_MS + RETRY_MS);
  expect(attempt.outcome).toBe('0');
});

test('the GPU numbers of another container do not count', async () => {
  record({ scope: 'other', devices: [{ index: 0 }] });
  const attempt = reserve();
  await clock.advance(0);
  expect(attempt.outcome).toBe('0');
});
