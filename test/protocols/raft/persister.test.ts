import { expect, test } from 'vitest';
import { encodeCommand } from '../../../src/log/format/command.ts';
import { readStamp, stampFrame } from '../../../src/log/format/frame.ts';
import type { Log } from '../../../src/log/log.ts';
import type { Members } from '../../../src/log/format/members.ts';
import type { Entry } from '../../../src/protocols/raft/core/entry.ts';
import { LogTime } from '../../../src/protocols/log-time.ts';
import { Persister } from '../../../src/protocols/raft/persister.ts';
import { realClock } from '../../../src/base/real-clock.ts';
import { MAIN, openedLog, temporaryDirectory } from '../../support/log/fixtures.ts';

function voters(...ids: string[]): Members {
  const members = ids.map((id) => ({ id, store: `${id}/1`, addresses: [id] }));
  return { voters: members, outgoing: [], learners: [] };
}

test('what brought its stamp keeps it, and what this node appends behind it is stamped no earlier', async () => {
  const log = await openedLog(await temporaryDirectory());
  const time = new LogTime(realClock);
  const hard = { term: 1, vote: '', commit: 0, members: [] };
  const writing = new Persister({ log, group: MAIN, time, hard });
  const ahead = Math.floor(realClock.now()) + 60_000;
  const frames = [1, 2, 3, 4].map((number) =>
    encodeCommand({ type: 'add_work', data: { number } }),
  );
  for (const [place, frame] of frames.slice(0, 2).entries())
    stampFrame(frame, { index: place + 1, term: 1, at: ahead + place });
  const brought = frames.slice(0, 2).map((frame) => Buffer.from(frame));
  const entries = frames.map((frame, place) => ({
    index: place + 1,
    term: place < 2 ? 1 : 2,
    frame,
  }));
  const write = { snapshot: undefined, truncate_from: undefined, hard: undefined, then: [] };
  await writing.put({ ...write, seq: 1, entries }, 0);

  expect(frames.slice(0, 2)).toEqual(brought);
  const places = frames.map((frame) => readStamp(frame));
  expect(places.map(({ term, index }) => [term, index])).toEqual([
    [1, 1],
    [1, 2],
    [2, 3],
    [2, 4],
  ]);
  expect(places[2]?.at).toBeGreaterThanOrEqual(ahead + 1);
  expect(places[3]?.at).toBe(places[2]?.at);
  expect(log.bounds(MAIN)).toEqual({ first: 1, last: 4, lastTerm: 2 });
  await log.close();
});

test('members that a snapshot or a truncation takes back go with it, in one write', async () => {
  const seen: unknown[] = [];
  const log: Log = await openedLog(await temporaryDirectory(), {
    onBatch: () => seen.push(log.hardState(MAIN)?.members.map(({ index }) => index)),
  });
  const hard = {
    term: 1,
    vote: '',
    commit: 0,
    members: [{ index: 0, configuration: voters('a') }],
  };
  const writing = new Persister({ log, group: MAIN, time: new LogTime(realClock), hard });
  const write = { snapshot: undefined, truncate_from: undefined, hard: undefined, then: [] };
  const entry = (index: number): Entry => ({
    index,
    term: 1,
    frame: encodeCommand({ type: 'raft.configuration', data: {} }),
    configuration: voters('a', 'b'),
  });
  await writing.put({ ...write, seq: 1, entries: [entry(1)] }, 0);
  await writing.put({ ...write, seq: 2, entries: [], truncate_from: 1 }, 0);
  expect(seen).toEqual([[0, 1], [0]]);

  const configuration = voters('a', 'c');
  const snapshot = { index: 20, term: 2, configuration };
  await writing.put({ ...write, seq: 3, entries: [], snapshot }, 20);
  expect(seen.slice(2)).toEqual([[20]]);
  expect(log.hardState(MAIN)?.members).toEqual([{ index: 20, configuration }]);
});

test('what has its place is not given another, wherever it stands in a write', async () => {
  const log = await openedLog(await temporaryDirectory());
  const hard = { term: 1, vote: '', commit: 0, members: [] };
  const writing = new Persister({ log, group: MAIN, time: new LogTime(realClock), hard });
  const [own, brought] = [1, 2].map((number) =>
    encodeCommand({ type: 'add_work', data: { number } }),
  ) as [Buffer, Buffer];
  stampFrame(brought, { index: 2, term: 1, at: 7 });
  const entries = [own, brought].map((frame, place) => ({ index: place + 1, term: 1, frame }));
  const write = { snapshot: undefined, truncate_from: undefined, hard: undefined, then: [] };
  await writing.put({ ...write, seq: 1, entries }, 0);
  expect(readStamp(brought)).toEqual({ index: 2, term: 1, at: 7 });
  expect(readStamp(own)).toMatchObject({ index: 1, term: 1 });
  await log.close();
});

test('who takes part is on the disk what the snapshot says that took the place of the log', async () => {
  const directory = await temporaryDirectory();
  const log = await openedLog(directory);
  const members = [{ index: 0, configuration: voters('n1') }];
  const hard = { term: 1, vote: '', commit: 0, members };
  const writing = new Persister({ log, group: MAIN, time: new LogTime(realClock), hard });
  const snapshot = { index: 40, term: 2, configuration: voters('n1', 'n2') };
  const write = { seq: 1, snapshot, truncate_from: undefined, hard: undefined };
  await writing.put({ ...write, entries: [], then: [] }, 40);
  await log.close();
  const { configuration } = snapshot;
  const again = await openedLog(directory);
  expect(again.hardState(MAIN)?.members).toEqual([{ index: 40, configuration }]);
});

test('what was committed at the end is known at the next start, and never taken back', async () => {
  const log = await openedLog(await temporaryDirectory());
  const hard = { term: 3, vote: 'a', commit: 5, members: [] };
  const writing = new Persister({ log, group: MAIN, time: new LogTime(realClock), hard });
  await writing.saveCommitIndex(4);
  expect(log.hardState(MAIN)).toBeUndefined();
  await writing.saveCommitIndex(9);
  expect(log.hardState(MAIN)).toEqual({ ...hard, commit: 9 });
});
