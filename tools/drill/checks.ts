/** Runs scenarios, seeds and test files in a copy of the tree, and returns those that fail. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Catcher } from './catchers.ts';
import { type ProcessResult, runNode } from './processes.ts';
import { type Attempt, parseLastLine, type Tries } from './attempt-protocol.ts';

export const CORES = 'tools/drill/attempt.ts';
export const WHOLE_NODES = 'tools/drill/attempt-whole.ts';
export type AttemptFile = typeof CORES | typeof WHOLE_NODES;
export const CORE_TESTS = 'test/protocols/raft/core';
/** An attempt prints a line before each scenario and seed. It counts as hung after this long without output. */
const CHECK_TIMEOUT_MS = 60_000;
/** An attempt that exceeds this heap also counts as hung. */
const HEAP_LIMIT = '--max-old-space-size=1024';
/** The timeout for test files, which print nothing until they end. A single named test gets the shorter timeout. */
const TESTS_TIMEOUT_MS = 180_000;

export interface Detection {
  /** Describes the failed checks, for display. */
  readonly by: string;
  /** The number of seeds tried until one failed. Undefined if none failed or they were not counted. */
  readonly seeds: number | undefined;
  /** The checks that failed, fastest first. */
  readonly catchers: readonly Catcher[];
  /** True if a check timed out or hung. */
  readonly timedOut: boolean;
}

/** Runs a single check. `file` selects the simulator for a seed. */
export function runCatcher(
  folder: string,
  catcher: Catcher,
  file: AttemptFile,
): Promise<Detection | undefined> {
  if ('test' in catcher)
    return runTests(
      folder,
      [catcher.test],
      catcher.name === undefined ? undefined : [catcher.name],
    );
  return runAttempt(folder, file, triesOf(catcher));
}

function triesOf(catcher: Exclude<Catcher, { readonly test: string }>): Tries {
  return 'seed' in catcher
    ? { scenarios: [], seeds: [catcher.seed] }
    : { scenarios: [catcher.scenario], seeds: [] };
}

export async function runAttempt(
  folder: string,
  file: AttemptFile,
  tries: Tries,
): Promise<Detection | undefined> {
  if (tries.scenarios !== 'all' && tries.scenarios.length + tries.seeds.length === 0)
    return undefined;
  const args = [HEAP_LIMIT, '--import', 'tsx', file, JSON.stringify(tries)];
  const ended = await runNode(args, folder, CHECK_TIMEOUT_MS);
  const last = parseLastLine(ended.stdout);
  if (last === undefined) throw new Error(`an attempt printed nothing: ${ended.stderr}`);
  if ('found' in last) return detectionIn(last.found);
  if (isHung(ended)) return hangResult(last.trying);
  throw new Error(`an attempt ended at ${describeCatcher(last.trying)}: ${ended.stderr}`);
}

/** Returns whether the process timed out, or aborted as it does when out of memory. */
function isHung({ wasSilent, signal }: ProcessResult): boolean {
  return wasSilent || signal === 'SIGABRT';
}

function hangResult(catcher: Catcher): Detection {
  const by = `timed out or ran out of memory (${describeCatcher(catcher)})`;
  return { by, seeds: undefined, catchers: [catcher], timedOut: true };
}

export function describeCatcher(catcher: Catcher): string {
  if ('scenario' in catcher) return catcher.scenario.replace('.txt', '');
  return 'seed' in catcher ? `seed ${catcher.seed}` : catcher.test;
}

function detectionIn(found: Attempt): Detection | undefined {
  const catchers = catchersIn(found);
  if (catchers.length === 0) return undefined;
  return { by: describeAttempt(found), seeds: found.seed, catchers, timedOut: false };
}

function catchersIn({ scenarios, seed }: Attempt): readonly Catcher[] {
  return [
    ...scenarios.map((scenario) => ({ scenario })),
    ...(seed === undefined ? [] : [{ seed }]),
  ];
}

function describeAttempt({ scenarios, law }: Attempt): string {
  const [first, ...more] = scenarios.map((scenario) => describeCatcher({ scenario }));
  const others = more.length > 0 ? ` and ${more.length} more` : '';
  const parts = [
    ...(first === undefined ? [] : [`${first}${others}`]),
    ...(law === undefined ? [] : [`law: ${law}`]),
  ];
  return parts.join('; ');
}

/** The result of one file in vitest's JSON report. */
interface FileReport {
  readonly name: string;
  readonly status: string;
  readonly message: string;
  readonly assertionResults: readonly TestReport[];
}

interface TestReport {
  readonly status: string;
  readonly fullName: string;
  readonly failureMessages: readonly string[];
}

/** Matches the timeouts of test helpers and of vitest. Vitest's JSON report may show one only as STACK_TRACE_ERROR. */
const TIMED_OUT = /waited .*in vain|timed out in \d+ ?ms|STACK_TRACE_ERROR/;
/** Makes report names unique, because several runs may share a copy. */
let reportsWritten = 0;

/**
 * Runs test files, or only the tests in `names`, and returns the failures. Throws if a file cannot be loaded, because that
 * does not show that a test detects the mutation.
 */
export async function runTests(
  folder: string,
  files: readonly string[],
  names?: readonly string[],
): Promise<Detection | undefined> {
  const [first] = files;
  // Without file arguments, vitest would run every test.
  if (first === undefined) return undefined;
  const reports = await runVitest(folder, files, names);
  if (reports === undefined) return hangResult({ test: first });
  const failed = reports.filter(({ status }) => status === 'failed');
  const unread = failed.find(({ assertionResults }) => assertionResults.length === 0);
  if (unread !== undefined) throw new Error(`${unread.name}: ${unread.message}`);
  if (failed.length === 0) return undefined;
  return {
    by: failed.map(({ name }) => name.slice(folder.length + 1)).join(', '),
    seeds: undefined,
    catchers: failed.map((report) => catcherIn(folder, report)),
    timedOut: failed.some(hasTimedOut),
  };
}

function hasTimedOut({ message, assertionResults }: FileReport): boolean {
  const messages = assertionResults.flatMap(({ failureMessages }) => failureMessages);
  return [message, ...messages].some((text) => TIMED_OUT.test(text));
}

function catcherIn(folder: string, { name: path, assertionResults }: FileReport): Catcher {
  const test = path.slice(folder.length + 1);
  const failed = assertionResults.find(({ status }) => status === 'failed');
  return failed === undefined ? { test } : { test, name: failed.fullName };
}

/** Returns vitest's report of each file, or undefined if vitest hung. */
async function runVitest(
  folder: string,
  files: readonly string[],
  names: readonly string[] | undefined,
): Promise<readonly FileReport[] | undefined> {
  const deep = files.some((file) => file.endsWith('.deep.test.ts')) ? ['--project', 'deep'] : [];
  // Stop at the first failure, because each further test might wait for its timeout.
  const words = [
    'run',
    '--project',
    'unit',
    ...deep,
    '--passWithNoTests',
    '--bail=1',
    '--reporter=json',
  ];
  const outputFile = join(folder, `report-${(reportsWritten += 1)}.json`);
  const args = ['node_modules/vitest/vitest.mjs', ...words, `--outputFile=${outputFile}`, ...files];
  const only = names === undefined ? [] : ['--testNamePattern', patternOf(names)];
  // Shorten the timeouts, because mutations often make tests hang.
  const timeouts = ['--testTimeout=30000', '--hookTimeout=30000'];
  const silence = names?.length === 1 ? CHECK_TIMEOUT_MS : TESTS_TIMEOUT_MS;
  const ended = await runNode([...args, ...only, ...timeouts], folder, silence);
  if (existsSync(outputFile))
    return (JSON.parse(readFileSync(outputFile, 'utf8')) as { testResults: FileReport[] })
      .testResults;
  if (isHung(ended)) return undefined;
  throw new Error(`no report of ${files.join(', ')}: ${ended.stderr}`);
}

function patternOf(names: readonly string[]): string {
  const exact = names.map((name) => name.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`));
  return `^(?:${exact.join('|')})$`;
}
