import { expect, test } from 'vitest';
import { encodeCommand } from '../../../src/log/format/command.ts';
import { Log } from '../../../src/log/log.ts';
import type { Members } from '../../../src/log/format/members.ts';
import { LogTime } from '../../../src/protocols/log-time.ts';
import type { Entry } from '../../../src/protocols/raft/core/entry.ts';
import { RaftLog } from '../../../src/protocols/raft/core/log.ts';
import { readRestoredState } from '../../../src/protocols/raft/restore.ts';
import { Persister } from '../../../src/protocols/raft/persister.ts';
import { realClock } from '../../../src/base/real-clock.ts';
import {
  frame,
  MAIN,
  openedLog,
  optionsFor,
  temporaryDirectory,
} from '../../support/log/fixtures.ts';
import { type Contents, memoryStore } from '../../support/log/memory-store.ts';

const WRITE = { snapshot: undefined, truncate_from: undefined, hard: undefined, then: [] };

function voters(...ids: string[]): Members {
  const members = ids.map((id) => ({ id, store: `${id}/1`, addresses: [id] }));
  return { voters: members, outgoing: [], learners: [] };
}

function entry(index: number, configuration?: Members): Entry {
  const written = { index, term: 1, frame: encodeCommand({ type: 'any', data: {} }) };
  return configuration === undefined ? written : { ...written, configuration };
}

test('a crash between members and the entry that brings them takes the members back', async () => {
  const contents: Contents = new Map();
  const states: Contents[] = [];
  const beforeWrite = (): Promise<void> => {
    states.push(new Map(contents));
    return Promise.resolve();
  };
  const log = await Log.open(
    optionsFor('/nowhere', { store: memoryStore(contents, { beforeWrite }) }),
  );
  const hard = { term: 1, vote: '', commit: 0, members: [] };
  const writing = new Persister({ log, group: MAIN, time: new LogTime(realClock), hard });
  await writing.found(voters('a', 'b', 'c'));
  // More than one batch holds: the last of them is written after the hard state.
  const entries = Array.from({ length: 1_200 }, (_, at) =>
    entry(at + 1, at === 1_199 ? voters('a', 'b', 'd') : undefined),
  );
  await writing.put({ ...WRITE, seq: 1, entries }, 0);
  await log.close();
  const membersAfter = async (disk: Contents): Promise<readonly number[]> => {
    const again = await Log.open(optionsFor('/nowhere', { store: memoryStore(disk) }));
    const { last, configurations } = await readRestoredState(again, MAIN, 0);
    await again.close();
    expect(configurations.every(({ index }) => index <= last.index)).toBe(true);
    return configurations.map(({ index }) => index);
  };
  const crashes = await Promise.all(states.map(membersAfter));
  const half = states.findIndex(
    (state, at) => at > 0 && state.size > 0 && crashes[at]?.length === 1,
  );
  expect(half).toBeGreaterThan(0);
  expect(await membersAfter(contents)).toEqual([0, 1_200]);
});

test('members that begin a cluster change neither term nor vote', async () => {
  const log = await openedLog(await temporaryDirectory());
  const hard = { term: 5, vote: 'b', commit: 0, members: [] };
  const writing = new Persister({ log, group: MAIN, time: new LogTime(realClock), hard });
  const founded = writing.found(voters('a', 'b'));
  await writing.put({ ...WRITE, seq: 1, entries: [], hard: { term: 6, vote: 'a', commit: 0 } }, 0);
  await founded;
  expect(log.hardState(MAIN)).toMatchObject({ term: 6, vote: 'a', members: [{ index: 0 }] });
});

test('who hears of a change before it is founded has founders on the disk when the change is taken back', async () => {
  const log = await openedLog(await temporaryDirectory());
  const hard = { term: 1, vote: '', commit: 0, members: [] };
  const writing = new Persister({ log, group: MAIN, time: new LogTime(realClock), hard });
  await writing.put({ ...WRITE, seq: 1, entries: [entry(1, voters('a', 'b', 'c', 'd'))] }, 0);
  await writing.found(voters('a', 'b', 'c'));
  expect(log.hardState(MAIN)?.members.map(({ index }) => index)).toEqual([0, 1]);
  await writing.put({ ...WRITE, seq: 2, entries: [entry(1)], truncate_from: 1 }, 0);
  expect(log.hardState(MAIN)?.members).toEqual([
    { index: 0, configuration: voters('a', 'b', 'c') },
  ]);
});

test('of a log with many terms, every entry that is known has its own', async () => {
  const log = await openedLog(await temporaryDirectory());
  const termOf = (index: number): number => Math.ceil(index / 3);
  const count = 900;
  for (let index = 1; index <= count; index++)
    void log.append(MAIN, frame(index, { term: termOf(index) }), 'control');
  await log.flush();
  const { floor, last, terms } = await readRestoredState(log, MAIN, count);
  const core = new RaftLog(floor, last, terms);
  expect(floor.index).toBeGreaterThan(1);
  expect(count - floor.index).toBeGreaterThan(255 * 3);
  for (let index = floor.index; index <= count; index++)
    expect([index, core.termOf(index)]).toEqual([index, termOf(index)]);
});

test('however many terms a log ends with, none of their entries is taken for committed', async () => {
  const log = await openedLog(await temporaryDirectory());
  const count = 300;
  for (let index = 1; index <= count; index++)
    void log.append(MAIN, frame(index, { term: index }), 'control');
  await log.flush();
  expect((await readRestoredState(log, MAIN, 0)).floor).toEqual({ index: 0, term: 0 });
  const { floor, terms } = await readRestoredState(log, MAIN, 10);
  expect([floor.index, terms.length]).toEqual([10, count - 9]);
});
