import { mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { OutputRead } from '../../../src/api/responses/output.ts';
import { folderNameOf } from '../../../src/worker/output/attempt-files.ts';
import { AttemptWriter } from '../../../src/worker/output/attempt-writer.ts';
import { OutputStore, type OutputStoreOptions } from '../../../src/worker/output/output-store.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

const KIB = 1024;
const NEVER = new AbortController().signal;

const keyOf = (work_id: string) => ({ work_id, added_at: 5, token: 7 });
const numbered = (count: number): string =>
  Array.from({ length: count }, (_, at) => `línea ${at}\n`).join('');

async function open(changes: Partial<OutputStoreOptions> = {}) {
  const warnings: string[] = [];
  const options = {
    folder: await temporaryFolder(),
    attemptBytes: 64 * KIB,
    totalBytes: 1024 * KIB,
    ageMs: 3_600_000,
    slots: 1,
    warn: (problem: string) => warnings.push(problem),
    ...changes,
    clock: new VirtualClock(Date.now()),
  };
  const store = new OutputStore(options);
  const read = (work_id: string, more: Partial<OutputRead> = {}) =>
    store.read({ ...keyOf(work_id), offset: 0, wait_ms: 0, ...more }, NEVER);
  const write = async (work_id: string, text: string): Promise<void> => {
    const writer = store.open(keyOf(work_id))!;
    void writer.append(Buffer.from(text));
    writer.close();
    await writer.closed;
  };
  /** Returns all text, with the size of each gap in brackets. */
  const readAll = async (work_id: string, offset = 0): Promise<string> => {
    const part = await read(work_id, { offset });
    const end = part.offset + Buffer.byteLength(part.text);
    const gap = part.offset > offset ? `[${part.offset - offset}]` : '';
    return gap + part.text + (end < part.size ? await readAll(work_id, end) : '');
  };
  return { ...options, store, read, write, readAll, warnings };
}

function bytesIn(folder: string): number {
  const files = readdirSync(folder, { recursive: true }).map((name) =>
    statSync(join(folder, String(name))),
  );
  return files.filter((file) => file.isFile()).reduce((sum, { size }) => sum + size, 0);
}

test('output is read again after a restart, whole or from its last lines', async () => {
  const first = await open();
  await first.write('w1', numbered(3000));
  // This attempt never ends, as if its worker were killed.
  first.store.open(keyOf('quiet'));
  await first.read('quiet');
  const { read, readAll } = await open({ folder: first.folder });
  expect(await readAll('w1')).toBe(numbered(3000));
  const tail = async (lines: number) => readAll('w1', (await read('w1', { tail: lines })).offset);
  expect(await tail(2)).toBe('línea 2998\nlínea 2999\n');
  expect((await tail(2000)).split('\n', 1)).toEqual(['línea 1000']);
  expect([await tail(0), await tail(9999)]).toEqual(['', numbered(3000)]);
  expect(await read('quiet')).toMatchObject({ kind: 'output', size: 0 });
  expect(await read('w1', { added_at: 6 })).toMatchObject({ kind: 'unknown' });
});

test('beyond its limit, an attempt keeps its start and its end, and the gap has its true size', async () => {
  const { folder, write, readAll } = await open();
  await write('w1', numbered(20_000));
  const [head, gap, tail] = (await readAll('w1')).split(/[[\]]/) as [string, string, string];
  expect(bytesIn(folder)).toBeLessThanOrEqual(64 * KIB);
  expect(head).toMatch(/^línea 0\n[^]*\n$/);
  expect(tail).toMatch(/^línea \d+\n[^]*línea 19999\n$/);
  expect(Buffer.byteLength(head + tail) + Number(gap)).toBe(Buffer.byteLength(numbered(20_000)));
});

test('a line longer than a file is split between characters', async () => {
  const { write, readAll } = await open();
  await write('w1', `${'日'.repeat(9000)}\n`);
  expect(await readAll('w1')).toBe(`${'日'.repeat(9000)}\n`);
});

test('the oldest attempts make room, and all expire in time, but other files stay', async () => {
  const { folder, store, clock, write, read } = await open({ totalBytes: 128 * KIB });
  mkdirSync(join(folder, 'notes'));
  for (const id of ['a', 'b', 'c', 'd']) await write(id, numbered(4000));
  const kinds = () => Promise.all(['a', 'b', 'c', 'd'].map(async (id) => (await read(id)).kind));
  expect(await kinds()).toEqual(['unknown', 'unknown', 'output', 'output']);
  expect(bytesIn(folder)).toBeLessThanOrEqual(128 * KIB);
  await clock.advance(3_600_000);
  await store.sweep();
  expect(readdirSync(folder)).toEqual(['notes']);
});

test('the running attempt of another worker in the directory is not removed', async () => {
  const other = await open();
  const writer = other.store.open(keyOf('w1'))!;
  void writer.append(Buffer.from('busy\n'));
  await until('it is written', () => writer.size > 0);
  const { store, clock, read } = await open({ folder: other.folder, ageMs: 0 });
  await clock.advance(1_000);
  await store.sweep();
  expect(await read('w1')).toMatchObject({ text: 'busy\n' });
  await clock.advance(600_000);
  await store.sweep();
  expect(await read('w1')).toMatchObject({ kind: 'unknown' });
});

test('a waiting read returns with the next line, and at the end', async () => {
  const { store, read, clock } = await open();
  const writer = store.open(keyOf('w1'))!;
  const next = read('w1', { wait_ms: 9_000 });
  await until('the read waits', () => clock.waiting > 0);
  void writer.append(Buffer.from('one\n'));
  expect(await next).toMatchObject({ text: 'one\n', is_writing: true });
  const last = read('w1', { offset: 4, wait_ms: 9_000 });
  await until('the read waits', () => clock.waiting > 0);
  writer.close();
  expect(await last).toMatchObject({ text: '', size: 4, is_writing: false });
});

test('writes that fail leave a gap and one warning', async () => {
  const { folder, store, readAll, warnings } = await open();
  const obstacle = join(folder, folderNameOf(keyOf('w1')));
  writeFileSync(obstacle, '');
  const writer = store.open(keyOf('w1'))!;
  for (const size of [5, 10]) {
    void writer.append(Buffer.from('lost\n'));
    await until('it is dropped', () => writer.size === size);
  }
  rmSync(obstacle);
  void writer.append(Buffer.from('kept\n'));
  writer.close();
  await writer.closed;
  expect(await readAll('w1')).toBe('[10]kept\n');
  expect(warnings).toEqual([expect.stringContaining('jobs go on')]);
});

test('a disk that hangs pauses the command once, and then its oldest output is dropped', async () => {
  const [clock, folder] = [new VirtualClock(), await temporaryFolder()];
  let recover = (): void => undefined;
  const recovered = new Promise<void>((resolve) => (recover = resolve));
  const writer = new AttemptWriter({
    folder,
    clock,
    bytesMax: 2 ** 30,
    inTurn: (task) => recovered.then(task),
    reserve: () => Promise.resolve(),
    onError: (error) => expect.unreachable(String(error)),
    onClosed: () => undefined,
  });
  const chunk = Buffer.alloc(1024 * KIB, 'x\n');
  const pauses = Array.from({ length: 20 }, () => writer.append(chunk)).filter(Boolean);
  expect(pauses).toHaveLength(1);
  await clock.advance(500);
  await pauses[0];
  recover();
  writer.close();
  await writer.closed;
  expect(readdirSync(folder)).toEqual([`${13 * 1024 * KIB}.log`, `${20 * 1024 * KIB}.end`]);
});
