/** Drills as they run: in copies of the tree, from which a defence is taken away. */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { copyTree, removeCopy } from '../../../tools/drill/copies.ts';
import { judgeMutation } from '../../../tools/drill/judging.ts';
import type { Mutation } from '../../../tools/drill/mutation.ts';
import { MUTATIONS } from '../../../tools/drill/mutations.ts';
import { runAttempt, CORES, runTests, type Detection } from '../../../tools/drill/checks.ts';
import { runNode } from '../../../tools/drill/processes.ts';
import { Baseline } from '../../../tools/drill/baseline.ts';
import { until } from '../../support/condition.ts';

const PROJECT = join(import.meta.dirname, '../../..');

/** The tests share one copy, because tsx caches compiled files by their path. */
const root = copyTree();
afterAll(() => removeCopy(root));

/** Writes a file into the copy, and undoes the change after the test. */
function plant(path: string, text: string): void {
  const file = join(root, path);
  const before = existsSync(file) ? readFileSync(file) : undefined;
  onTestFinished(() => (before === undefined ? rmSync(file) : writeFileSync(file, before)));
  writeFileSync(file, text);
}

/** Returns the unmutated tree with these files added. */
function treeWith(files: Readonly<Record<string, string>>) {
  for (const [path, text] of Object.entries(files)) plant(path, text);
  const failed: string[] = [];
  return { tree: new Baseline(root, (what) => failed.push(what)), failed };
}

const FEW = { cores: 1, wholeNodes: 1 };
const TOLD = MUTATIONS.find(({ name }) => name === 'told-of-another-entry')!;

test('the known catcher runs first, and a search follows if it misses the mutation', async () => {
  const { tree, failed } = treeWith({});
  const known = { scenario: 'told-of-what-it-lacks.txt' };
  const again = await judgeMutation(tree, TOLD, FEW, known);
  expect(again).toMatchObject({ kind: 'caught', by: 'again told-of-what-it-lacks' });
  const other = { scenario: 'constrained-election.txt' };
  const searched = await judgeMutation(tree, TOLD, FEW, other);
  expect(searched).toMatchObject({ kind: 'caught', by: 'told-of-what-it-lacks', catcher: known });
  expect(failed).toEqual([]);
});

test('a scenario that also fails without the mutation is passed over for another', async () => {
  const { tree, failed } = treeWith({
    'test/conformance/raft/scenarios/a-stale-one.txt': 'nodes a\nexpect a role leader\n',
  });
  const verdict = await judgeMutation(tree, TOLD, FEW, { scenario: 'constrained-election.txt' });
  expect(verdict).toMatchObject({
    kind: 'caught',
    by: 'told-of-what-it-lacks',
    catcher: { scenario: 'told-of-what-it-lacks.txt' },
  });
  expect(failed).toEqual(['a-stale-one']);
});

/** Takes nothing away. */
const HARMLESS: Mutation = {
  name: 'harmless',
  why: 'Nothing goes wrong.',
  bugs: [],
  patches: [
    {
      file: 'protocols/raft/tick-health.ts',
      find: 'const LATE_MS: Milliseconds = 50;',
      replace: 'const LATE_MS: Milliseconds = 50 + 0;',
    },
  ],
  tests: ['test/fails-anyway.test.ts'],
};

const FAILS_ANYWAY = `
import { readFileSync } from 'node:fs';
import { test } from 'vitest';
test('reads what was not copied', () => void readFileSync('README.md'));
`;

test('a test that also fails without the mutation does not catch it', async () => {
  const { tree, failed } = treeWith({ 'test/fails-anyway.test.ts': FAILS_ANYWAY });
  expect(await judgeMutation(tree, HARMLESS, FEW)).toEqual({ kind: 'survived' });
  expect(failed).toEqual(['test/fails-anyway.test.ts']);
});

test('a catcher runs once on the unmutated tree, and again after each timeout', async () => {
  const scenario = 'told-of-what-it-lacks.txt';
  const { tree } = treeWith({});
  const detection: Detection = {
    by: 'in words',
    seeds: undefined,
    catchers: [{ scenario }],
    timedOut: false,
  };
  const caught = { kind: 'caught', by: 'in words', seeds: undefined, catcher: { scenario } };
  expect(await tree.confirm(detection, CORES)).toEqual(caught);
  plant(join('test/conformance/raft/scenarios', scenario), 'nonsense');
  expect(await tree.confirm(detection, CORES)).toEqual(caught);
  expect(await tree.confirm({ ...detection, timedOut: true }, CORES)).toBeUndefined();
});

test('a catcher that passed before the drill is not checked again', async () => {
  const { tree } = treeWith({});
  const known = { scenario: 'told-of-what-it-lacks.txt' };
  await tree.verify([TOLD], new Map([[TOLD.name, known]]));
  plant(join('test/conformance/raft/scenarios', known.scenario), 'nonsense');
  const detection = await runAttempt(tree.root, CORES, { scenarios: [known.scenario], seeds: [] });
  expect(detection).toMatchObject({ catchers: [known], timedOut: false });
  expect(await tree.confirm(detection!, CORES)).toMatchObject({ catcher: known });
});

const WAITS = `
import { test } from 'vitest';
import { until } from './support/condition.ts';
test('waits for what does not come', () => until('it comes', () => false, 10));
`;
const HANGS = `
import { test } from 'vitest';
test('hangs', () => new Promise(() => {}), 100);
`;

test.each([
  ['waits for too long', WAITS, true],
  ['hangs', HANGS, true],
  ['fails', FAILS_ANYWAY, false],
])('the report of a test that %s shows whether it timed out', async (_what, text, timedOut) => {
  const { tree } = treeWith({ 'test/planted.test.ts': text });
  expect(await runTests(tree.root, ['test/planted.test.ts'])).toMatchObject({ timedOut });
});

test('where a mutation names no test files, none are run', async () => {
  expect(await runTests(root, [])).toBeUndefined();
});

test('a process that spins in silence is ended, with those that it started', async () => {
  const spin = 'for (;;) {}';
  const start = `require('node:child_process').spawn(process.execPath, ['-e', ${JSON.stringify(spin)}], { stdio: 'ignore' }).pid`;
  const { stdout, wasSilent } = await runNode(
    ['-e', `console.log(${start}); ${spin}`],
    PROJECT,
    2_000,
  );
  expect(wasSilent).toBe(true);
  const child = Number(stdout);
  expect(child).toBeGreaterThan(0);
  await until('what it started is gone', () => !isRunning(child));
});

test('a stall of the parent does not count as silence of the child', async () => {
  const speak = `let said = 0; setInterval(() => { console.log(said += 1); if (said === 40) process.exit(); }, 100);`;
  const speaking = runNode(['-e', speak], PROJECT, 2_000);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3_000);
  expect(await speaking).toMatchObject({ wasSilent: false, code: 0 });
});

function isRunning(pid: number): boolean {
  try {
    // One that has ended and is waited for by nobody still has its number.
    return !readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') Z ');
  } catch {
    return false;
  }
}

test('a drill prints the bug, the mutation and its catcher', async () => {
  const words = ['tools/drill/drill.ts', '--only', 'told-of-another-entry', '--seeds', '5'];
  const { stdout } = await promisify(execFile)(process.execPath, ['--import', 'tsx', ...words], {
    cwd: PROJECT,
  });
  expect(stdout).toMatch(/B35 +told-of-another-entry +told-of-what-it-lacks/);
  expect(stdout).toContain('1 of 1 noticed or explained');
}, 300_000);

test('a drill of nothing is refused', async () => {
  const words = ['tools/drill/drill.ts', '--tier', 'build', '--only', 'no-such-mutation'];
  const drilled = promisify(execFile)(process.execPath, ['--import', 'tsx', ...words], {
    cwd: PROJECT,
  });
  await expect(drilled).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringContaining('choose none of the mutations'),
  });
});
