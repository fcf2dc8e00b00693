/** A search gives what a full scan gives, whatever state its filters are in. */
import { cp, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { realClock } from '../../../src/base/real-clock.ts';
import type { Subject } from '../../../src/base/subject.ts';
import { Compacted } from '../../../src/log/format/log-error.ts';
import { fileSystem, type Files } from '../../../src/log/store/files.ts';
import { filterDirectory, FilterFiles } from '../../../src/log/store/filter-files.ts';
import { subjectsOf } from '../../../src/projections/subjects.ts';
import type { Group } from '../../../src/protocols/group/group.ts';
import {
  findEntries,
  type HistoryQuery,
  searchHistory,
} from '../../../src/protocols/group/history-search.ts';
import { SubjectFilters } from '../../../src/protocols/group/subject-filters.ts';
import { MAIN, openGroup, temporaryDirectory } from '../../cli/log/written-directory.ts';

type Query = Omit<HistoryQuery, 'yieldTurn'>;

/** Each round has a batch, a claim by filter and two refusals, one of which names an item only in its outcome. */
async function writeRounds(group: Group, prefix: string, rounds: number): Promise<void> {
  const propose = (type: string, data: object, actor: string) =>
    group.propose({ type, data: group.machine.command(type)!.schema.parse(data), actor }, 'data');
  const round = (at: number) => {
    const [id, actor] = [`${prefix}${at}`, `user-${Math.floor(at / 100)}`];
    return [
      propose(
        'add_work_batch',
        { items: [{ work_id: id }, { work_id: `${id}-b`, unique_key: id, queue: 'idle' }] },
        actor,
      ),
      propose('claim_work', { node_id: `n${at % 7}`, filter: { queues: ['default'] } }, 'worker'),
      propose('add_work', { work_id: `${id}-c`, unique_key: id, queue: 'idle' }, actor),
      propose('cancel_work', { work_id: `${id}-none` }, actor),
    ];
  };
  for (let first = 0; first < rounds; first += 100)
    await Promise.all(Array.from({ length: 100 }, (_, at) => round(first + at)).flat());
}

interface FilterChanges {
  readonly files?: Files;
  readonly version?: number;
}

async function open(directory: string, { files = fileSystem, version = 1 }: FilterChanges = {}) {
  const opened = await openGroup(directory);
  const { history } = opened.group;
  const filters = new SubjectFilters(
    history,
    new FilterFiles(filterDirectory(directory), files, version),
  );
  history.filters = filters;
  const close = () => filters.close().then(() => opened.close());
  onTestFinished(close);
  /** Runs one turn of the feed, up to an index. Returns where the turn began. */
  const build = async (to = Infinity): Promise<number> => {
    const from = (await filters.next(history.stored))!;
    for await (const chunk of history.read(from, { to })) await filters.consume(chunk);
    return from;
  };
  return { ...opened, history, filters, build, close };
}

async function search({ history }: Group, query: Query) {
  const found = { indexes: [] as number[], scanned: 0 };
  for await (const step of searchHistory(history, { ...query, yieldTurn: setImmediate })) {
    found.indexes.push(...step.entries.map(({ index }) => index));
    found.scanned += step.scanned;
  }
  return found;
}

async function expectEqualToScan(group: Group, numRuns = 8): Promise<void> {
  const all: { index: number; actor: string | undefined; subjects: Subject[] }[] = [];
  for await (const { entry, outcome } of findEntries(group.history, { yieldTurn: setImmediate }))
    all.push({ index: entry.index, actor: entry.actor, subjects: subjectsOf(entry, outcome) });
  const anyEntry = fc.nat(all.length - 1).map((at) => all[at]!);
  const queries = fc.record({
    of: anyEntry,
    also: anyEntry,
    byActor: fc.boolean(),
    newestFirst: fc.boolean(),
  });
  for (const { of, also, byActor, newestFirst } of fc.sample(queries, {
    numRuns,
    seed: all.length,
  })) {
    const subjects = [...of.subjects.slice(-1), ...also.subjects.slice(0, 1)];
    const actor = byActor ? of.actor : undefined;
    const from = Math.min(of.index, also.index);
    const expected = all
      .filter(
        (one) => one.index >= from && one.subjects.some((subject) => subjects.includes(subject)),
      )
      .filter((one) => actor === undefined || one.actor === actor)
      .map(({ index }) => index);
    const { indexes } = await search(group, { subjects, actor, from, newestFirst });
    expect(indexes).toEqual(newestFirst ? expected.toReversed() : expected);
  }
}

/** A directory with 3 601 entries and the filters of the first 3 072. */
let original: string;

beforeAll(async () => {
  original = await mkdtemp(join(tmpdir(), 'quorate-search-'));
  const { group, close } = await openGroup(original);
  await writeRounds(group, 'w', 900);
  const filters = new SubjectFilters(
    group.history,
    new FilterFiles(filterDirectory(original), fileSystem, 1),
  );
  for await (const chunk of group.history.read((await filters.next(group.history.stored))!, {}))
    await filters.consume(chunk);
  await filters.close();
  await close();
});
afterAll(() => rm(original, { recursive: true }));

async function copy(): Promise<string> {
  const directory = await temporaryDirectory();
  await cp(original, directory, { recursive: true });
  return directory;
}

const FIRST_FILE = 'filters/0000000000000001.bloom';

test('stored filters are used after a restart, and leave one stretch and the tail to read', async () => {
  const { group, build, history } = await open(await copy());
  expect(await build()).toBe(3073);
  const tail = history.stored.last - 3072;
  expect(await search(group, { subjects: ['work:w300'] })).toEqual({
    indexes: [1202, 1203],
    scanned: 1024 + tail,
  });
  expect((await search(group, { subjects: ['work:w300-b'] })).indexes).toEqual([1202, 1204]);
  expect((await search(group, { actor: 'nobody' })).scanned).toBe(tail);
  await expectEqualToScan(group, 40);
});

test.each([
  [
    'a flipped bit',
    (bytes: Buffer) => bytes.map((byte, at) => (at === bytes.length >> 1 ? byte ^ 4 : byte)),
    1025,
  ],
  ['a torn end', (bytes: Buffer) => bytes.subarray(0, -9), 2049],
  ['zeroes', (bytes: Buffer) => Buffer.alloc(bytes.length), 1],
  ['a huge length', (bytes: Buffer) => bytes.fill(255, 0, 4), 1],
])('filters with %s are scanned, and built again', async (_name, damage, rebuiltFrom) => {
  const directory = await copy();
  await writeFile(join(directory, FIRST_FILE), damage(await readFile(join(directory, FIRST_FILE))));
  const { group, build } = await open(directory);
  expect(await build(0)).toBe(rebuiltFrom);
  await expectEqualToScan(group, 4);
  await build();
  expect((await search(group, { actor: 'nobody' })).scanned).toBeLessThan(1024);
  await expectEqualToScan(group, 4);
});

test('filters of another version of the subjects are built again', async () => {
  expect(await (await open(await copy(), { version: 2 })).build(0)).toBe(1);
});

test('filters of another history hide no entry', async () => {
  const directory = await temporaryDirectory();
  await cp(filterDirectory(original), filterDirectory(directory), { recursive: true });
  const { group, build } = await open(directory);
  await writeRounds(group, 'other', 600);
  expect(await build(0)).toBe(1);
  expect(await readdir(filterDirectory(directory))).toEqual([]);
  expect((await search(group, { subjects: ['work:other7'] })).indexes).toEqual([30, 31]);
});

test('filters of outcomes that the log no longer has are not used', async () => {
  const { group, filters, history, build } = await open(await copy(), { version: 2 });
  await build(0);
  // Outcomes are rewritten when a node finds that it has diverged.
  const wrong = Buffer.from([0x81, 0xa4, ...Buffer.from('kind'), 0xa7, ...Buffer.from('skipped')]);
  for await (const chunk of history.read(1, { to: 100 }))
    await filters.consume(chunk.map((entry) => ({ ...entry, outcome: wrong })));
  await build();
  const { indexes, scanned } = await search(group, { subjects: ['work:w7-b'] });
  expect({ indexes, scanned }).toEqual({ indexes: [30, 32], scanned: history.stored.last });
  expect(await build(0)).toBe(1);
});

test('a missing file leaves a gap, which is filled up to the next file', async () => {
  const directory = await copy();
  const bytes = await readFile(join(directory, FIRST_FILE));
  await rm(join(directory, FIRST_FILE));
  await writeFile(
    join(directory, 'filters/0000000000001025.bloom'),
    bytes.subarray(4 + bytes.readUInt32BE(0)),
  );
  const { group, build } = await open(directory);
  expect(await build()).toBe(1);
  expect(await build()).toBe(group.history.stored.last + 1);
  await expectEqualToScan(group);
});

test('filters that cannot be written are used from memory', async () => {
  const files = { ...fileSystem, create: () => Promise.reject(new Error('ENOSPC')) };
  const { group, build } = await open(await copy(), { files, version: 2 });
  await expect(build()).rejects.toThrow('ENOSPC');
  expect((await search(group, { actor: 'nobody', to: 1024 })).scanned).toBe(0);
  await expectEqualToScan(group, 4);
});

test('filters of trimmed entries are deleted, and a trimmed start is an error', async () => {
  const directory = await copy();
  const { group, log, build, history } = await open(directory);
  await build(0);
  await log.trim(MAIN, 1700);
  await expect(search(group, { actor: 'nobody', from: 5 })).rejects.toThrow(Compacted);
  await expectEqualToScan(group, 4);
  await writeRounds(group, 'later', 100);
  await log.trim(MAIN, 3700);
  expect(history.stored.first).toBeGreaterThan(3072);
  await build();
  expect(await readdir(filterDirectory(directory))).toEqual([]);
});

test('an aborted search ends with the reason', async () => {
  const { group } = await open(await copy());
  const signal = AbortSignal.abort(new Error('gone'));
  await expect(search(group, { subjects: ['work:w1'], signal })).rejects.toThrow('gone');
});

test('the index at a time is the last entry stamped up to it', async () => {
  const { history } = await open(await copy());
  const times: number[] = [];
  for await (const { entry } of findEntries(history, { yieldTurn: setImmediate }))
    times.push(entry.at);
  for (const time of [0, times[0]!, times[2000]! - 1, times[2000]!, realClock.now() + 60_000])
    expect(await history.indexAt(time)).toBe(times.filter((at) => at <= time).length);
});
