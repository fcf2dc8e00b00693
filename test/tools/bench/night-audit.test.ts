import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { realpath } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { audit, type Evidence, INSTANT_MS } from '../../../tools/bench/fleet/night-audit.ts';
import { parseRuns, parseWithheld } from '../../../tools/bench/fleet/night-evidence.ts';
import { childrenOf, processesIn } from '../../../tools/bench/fleet/night-processes.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { lacks } from '../../support/processes/machine-permits.ts';

const first = { work_id: 'a', token: 1 };
const second = { work_id: 'a', token: 5 };
const FIRST_RUN = { ...first, worker: 'w1', startedAt: 0, endedAt: 10_000, isFinished: true };
const SECOND_RUN = {
  ...second,
  worker: 'w2',
  startedAt: 30_000,
  endedAt: 60_000,
  isFinished: true,
};
const FIRST_GRANT = { ...first, index: 1, at: 0 };
const SECOND_GRANT = { ...second, index: 5, at: 30_000 };
const ACCEPTED = { ...second, run: 5, isLate: false };

/** The first result was held up by a cut, and was refused after the item had been granted again. */
const NIGHT: Evidence = {
  items: ['a'],
  runs: [FIRST_RUN, SECOND_RUN],
  grants: [FIRST_GRANT, SECOND_GRANT],
  acceptances: [ACCEPTED],
  refusals: [{ ...first, index: 6 }],
  withheld: [],
  kills: [],
  leftovers: [],
};
const WITHHELD = 'a lost: the result was refused: w2 has completed the item since\n';
const LOST = 'the result of a (token 1) on w1 was lost';

test('a result that is refused after a new grant passes, and counts as repeated work', () => {
  expect(audit(NIGHT)).toEqual({
    fates: { accepted: 1, acceptedLate: 0, superseded: 1, killedAtFinish: 0, lost: 0 },
    acceptedTwice: 0,
    jobSeconds: 40,
    repeatedSeconds: 10,
    failures: [],
  });
});

test.each<[string, Partial<Evidence>, object]>([
  ['accepted late', { acceptances: [{ ...ACCEPTED, isLate: true }] }, { acceptedLate: 1 }],
  [
    'finished after a new grant',
    { refusals: [], grants: [FIRST_GRANT, { ...SECOND_GRANT, at: 9_000 }] },
    { superseded: 1 },
  ],
  [
    'finished as its worker was killed',
    { refusals: [], kills: [{ worker: 'w1', at: 10_000 + INSTANT_MS }] },
    { killedAtFinish: 1 },
  ],
  ['withheld', { refusals: [], withheld: parseWithheld('w1', WITHHELD) }, { superseded: 1 }],
  [
    'never finished',
    { refusals: [], runs: [{ ...FIRST_RUN, isFinished: false }, SECOND_RUN] },
    { accepted: 1, superseded: 0 },
  ],
])('a result that was %s passes', (_what, change, fates) => {
  expect(audit({ ...NIGHT, ...change })).toMatchObject({ fates, failures: [] });
});

test.each<[string, Partial<Evidence>, string]>([
  ['a result that was never handed in', { refusals: [] }, LOST],
  ['a refusal before the new grant', { refusals: [{ ...first, index: 4 }] }, LOST],
  [
    'a result that did not survive a later kill',
    { refusals: [], kills: [{ worker: 'w1', at: 10_001 + INSTANT_MS }] },
    LOST,
  ],
  [
    'a loss while another worker was killed',
    { refusals: [], kills: [{ worker: 'w2', at: 10_000 }] },
    LOST,
  ],
  [
    'a loss that another worker reports',
    { refusals: [], withheld: parseWithheld('w2', WITHHELD) },
    LOST,
  ],
  ['a second acceptance', { acceptances: [ACCEPTED, ACCEPTED] }, 'a was accepted 2 times'],
  ['an item without a result', { items: ['a', 'b'] }, 'b was never completed'],
  ['the result of another run', { acceptances: [{ ...ACCEPTED, run: 1 }] }, 'is not that of'],
  [
    'the result of an unfinished run',
    { runs: [FIRST_RUN, { ...SECOND_RUN, isFinished: false }] },
    'is not that of',
  ],
  [
    'an accepted result of an older grant',
    { runs: [FIRST_RUN], acceptances: [{ ...first, run: 1, isLate: true }] },
    'also granted again',
  ],
  ['a run without a grant', { grants: [SECOND_GRANT] }, 'without a grant'],
  ['two runs of one grant', { runs: [...NIGHT.runs, { ...SECOND_RUN }] }, 'without a grant'],
  ['a process that is left', { leftovers: ['7 (sleep)'] }, 'a process is left: 7 (sleep)'],
  ['a night without work', { items: [], runs: [], acceptances: [] }, 'no item was added'],
])('%s fails the audit', (_what, change, failure) => {
  expect(audit({ ...NIGHT, ...change }).failures).toEqual([expect.stringContaining(failure)]);
});

test('a record yields a run for each start', () => {
  expect(parseRuns('w1.a.1', 'started 0.0\nrunning 1.5\nstarted 2.0\nfinished 10.0\n')).toEqual([
    { ...FIRST_RUN, endedAt: 1_500, isFinished: false },
    { ...FIRST_RUN, startedAt: 2_000 },
  ]);
});

test.skipIf(lacks('/proc'))('a process in its own session is found', async () => {
  const cwd = await realpath(await temporaryFolder());
  const child = spawn('sleep', ['600'], { cwd, detached: true });
  onTestFinished(() => void child.kill());
  await once(child, 'spawn');
  expect(await processesIn(cwd)).toMatchObject([{ pid: child.pid }]);
  const known = await childrenOf(process.pid);
  expect((await processesIn('/nowhere', known)).map(({ pid }) => pid)).toContain(child.pid);
  child.kill();
  await once(child, 'exit');
  expect(await processesIn(cwd)).toEqual([]);
});
