import { expect, it } from 'vitest';
import type { Clock } from '../../../src/base/time.ts';
import { ProcessFamily } from '../../../src/worker/processes/process-family.ts';
import { parsePs, type ProcessEntry } from '../../../src/worker/processes/process-table.ts';

const MARK = '123456789000000001';

function entry(pid: number, fields: Partial<ProcessEntry> = {}): ProcessEntry {
  return { pid, parent: 1, group: pid, session: pid, identity: `${pid}@1`, marks: [], ...fields };
}

/** The family of the command with pid 10, on a clock that jumps to each timer. */
function setUp(list: (now: number) => readonly ProcessEntry[]) {
  let now = 0;
  const clock: Clock = {
    now: () => now,
    monotonic: () => now,
    after(delay, task) {
      now += delay;
      queueMicrotask(task);
      return () => undefined;
    },
  };
  const sent: { pid: number; signal: unknown; at: number }[] = [];
  const kill = (pid: number, signal: unknown): boolean => sent.push({ pid, signal, at: now }) > 0;
  const host = { clock, list: () => Promise.resolve(list(now)), kill };
  return { family: new ProcessFamily(host, MARK, [10]), sent };
}

it('keeps a descendant that loses its parent, and does not take over a reused pid', async () => {
  let table = [entry(10), entry(11, { parent: 10 }), entry(12, { marks: ['123456789000000002'] })];
  const { family } = setUp(() => table);
  const pids = async (): Promise<number[]> => (await family.scan()).map(({ pid }) => pid);
  expect(await pids()).toEqual([10, 11]);
  table = [entry(11)];
  expect(await pids()).toEqual([11]);
  table = [entry(10, { identity: '10@2' }), entry(11, { identity: '11@2' })];
  expect(await pids()).toEqual([]);
});

it('kills after the grace, reports a process that outlasts that, and waits for it', async () => {
  const stuck = entry(20, { group: 5, marks: [MARK] });
  const { family, sent } = setUp((now) => (now < 60_000 ? [entry(5), stuck] : []));
  const reports: unknown[] = [];
  await family.stop(20_000, (pids) => reports.push(pids));
  const [first, ...others] = sent;
  expect(first).toEqual({ pid: 20, signal: 'SIGTERM', at: 0 });
  expect(new Set(others.map(({ pid, signal }) => [pid, signal].join()))).toEqual(
    new Set(['20,SIGKILL']),
  );
  expect(others[0]!.at).toBeGreaterThanOrEqual(20_000);
  expect(others.at(-1)!.at).toBeGreaterThan(59_000);
  expect(reports).toEqual([[20]]);
});

it('parses the columns of `ps`, without zombies', () => {
  const text = [
    `  501     1   500 Ss   Sat Dec  5 11:08:12 2026     python3 a.py HOME=/u QUORATE_WORK_MARK=${MARK}`,
    '  502   501   500 Z    Sat Dec  5 11:08:13 2026     <defunct>',
  ].join('\n');
  const identity = '501@Sat Dec  5 11:08:12 2026';
  expect(parsePs(text)).toEqual([
    entry(501, { group: 500, session: 500, identity, marks: [MARK] }),
  ]);
});
