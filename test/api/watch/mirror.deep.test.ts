/**
 * Over a history of all commands, a mirror of each list equals REST at every index, wherever its changes come from. After
 * each entry, every 304 is true and no item has lost a value.
 */
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { LOCAL_CALLER } from '../../../src/api/access/roles.ts';
import type { RequestContext } from '../../../src/api/endpoint/endpoint.ts';
import { isWatchable } from '../../../src/api/endpoint/list-query.ts';
import { ENDPOINTS } from '../../../src/api/server/endpoints.ts';
import { firstRows } from '../../../src/api/watch/first-rows.ts';
import type { WatchItem } from '../../../src/api/watch/frames.ts';
import { ListPaths } from '../../../src/api/watch/list-paths.ts';
import { Pin } from '../../../src/api/watch/pin.ts';
import { tablesOf } from '../../../src/api/watch/row-changes.ts';
import { ByteBudget } from '../../../src/base/byte-budget.ts';
import { realClock } from '../../../src/base/real-clock.ts';
import type { Entry } from '../../../src/log/format/command.ts';
import { StateMachine } from '../../../src/projections/state-machine/state-machine.ts';
import { NOTHING_DUE } from '../../../src/projections/state-machine/projection.ts';
import { RULES_VERSION } from '../../../src/projections/state-machine/rules.ts';
import { repetitions } from '../../property-runs.ts';
import { type RunningNode, startNode, until } from '../../support/api/running-node.ts';
import { apply, type Rows, Watching } from '../../support/api/watching.ts';
import { anyStep, type Step } from '../../support/projections/any-history.ts';
import { proposed } from '../../support/projections/command-table.ts';
import { DAWN } from '../../support/projections/world.ts';
import { createConditionalReadCheck, createKeptValuesCheck } from '../row-checks.ts';

const SEED = Number(process.env['TEST_SEED'] ?? 1);
const STEPS = repetitions(6000, 2000);

const WORK_LISTS = [
  '/v1/work',
  '/v1/work?order=newest&status=waiting',
  '/v1/work?status=claimed',
  '/v1/work?status=failures,completed,cancelled&order=oldest',
  '/v1/work?queue=default',
  '/v1/work?holder=n1',
  '/v1/work?claimed_by=n2',
  '/v1/work?work_id=w1',
  '/v1/work?search=W2',
  '/v1/queues',
  '/v1/nodes',
  '/v1/nodes?state=alive',
];
const OTHER_LISTS = [
  '/v1/assignments',
  '/v1/assignments?node=n1&status=assigned',
  '/v1/assignments?job=j1',
  '/v1/locks',
  '/v1/locks?owner=ann',
  '/v1/jobs',
  '/v1/jobs?status=submitted',
  '/v1/dc-managers',
  '/v1/dc-managers?job=j1',
  '/v1/dc-jobs',
  '/v1/gates',
  `/v1/stats/windows?job=j1&from=0&to=${2 * DAWN}&step=1h`,
];
const CONNECTIONS = [WORK_LISTS, OTHER_LISTS];
const PATHS = CONNECTIONS.flat();
const LISTS = new ListPaths(ENDPOINTS);

/** Of the engine's commands, only these are generated. Others would confuse the group that applies them. */
const OF_GROUPS = ['found_group', 'job_sealed', 'summarize_groups'];

let running: RunningNode;
let url: string;
let now = DAWN;
/** REST's answers, by index and path. An answer is a sorted list of rows, one on each line. */
const recorded = new Map<number, ReadonlyMap<string, string>>();
const live: Watching[] = [];
const pins: Pin[] = [];
let rowChecks: readonly (() => Promise<void>)[] = [];

const head = (): number => running.group.machine.position.index;
const open = (path: string) => LISTS.parse({ watch: path }, LOCAL_CALLER).lists[0]!;

/** Leaves out the countdowns, which change without an entry, and sorts the fields. */
function textOf(row: Readonly<Record<string, unknown>>): string {
  const isLock = 'last_owner' in row;
  const still: typeof row = { ...row, expires_in: 0, ...(isLock && { retry_after_seconds: 0 }) };
  return JSON.stringify(
    Object.keys(still)
      .sort()
      .map((name) => [name, still[name]]),
  );
}

function linesOf(rows: Iterable<Readonly<Record<string, unknown>>>): string {
  return [...rows].map(textOf).sort().join('\n');
}

const REQUESTS = new Map(PATHS.map((path) => [path, open(path).request]));

/** Calls the endpoint without HTTP, which would take ten times as long. */
async function read(path: string): Promise<string> {
  const { route, query } = REQUESTS.get(path)!;
  const endpoint = ENDPOINTS.find((one) => one.path === route && one.method === 'GET')!;
  const serving = { node: running.node, caller: LOCAL_CALLER } as unknown as RequestContext;
  const reply = await endpoint.reply(serving, {
    method: 'GET',
    path: route,
    params: {},
    query: route === '/v1/stats/windows' ? query : { ...query, limit: '1000' },
    headers: {},
    body: undefined,
    gone: () => new AbortController().signal,
  });
  if (reply.kind === 'refusal') throw new Error(`${path}: ${reply.problem.detail}`);
  return linesOf(JSON.parse(String(reply.body)).items);
}

async function record(): Promise<void> {
  const before = recorded.get(head() - 1);
  const answers = new Map<string, string>();
  for (const path of PATHS) {
    const answer = await read(path);
    // Equal answers share one string.
    answers.set(path, answer === before?.get(path) ? before.get(path)! : answer);
  }
  recorded.set(head(), answers);
}

async function write(type: string, data: Readonly<Record<string, unknown>>, extras = {}) {
  await running.group.propose({ type, data, ...extras }, 'control');
  await record();
  for (const check of rowChecks) await check();
}

/** A single node stays in one term, so the test makes all state machines see new terms at the same entries. */
function allowElections(): () => void {
  const begun: number[] = [];
  const inTerm = (entry: Entry): Entry => {
    const elections = begun.filter((index) => index <= entry.index).length;
    return { ...entry, term: entry.term + elections };
  };
  const { prototype } = StateMachine;
  const { apply: decide, applyRecorded } = prototype;
  vi.spyOn(prototype, 'apply').mockImplementation(function (this: StateMachine, entry) {
    return decide.call(this, inTerm(entry));
  });
  vi.spyOn(prototype, 'applyRecorded').mockImplementation(function (
    this: StateMachine,
    entry,
    outcome,
  ) {
    return applyRecorded.call(this, inTerm(entry), outcome);
  });
  return () => begun.push(head() + 1);
}

beforeAll(async () => {
  // Time stands still between steps, so a live answer has the time of the last entry.
  vi.spyOn(realClock, 'now').mockImplementation(() => now);
  vi.spyOn(realClock, 'monotonic').mockImplementation(() => now - DAWN);
  running = await startNode();
  url = await running.server.listen({ port: 0, host: '127.0.0.1' });
  const { machine } = running.group;
  const due = machine.due.bind(machine);
  vi.spyOn(machine, 'due').mockReturnValue(NOTHING_DUE);
  const elect = allowElections();
  rowChecks = [createConditionalReadCheck(running.node), createKeptValuesCheck(running.node)];
  await record();
  for (const paths of CONNECTIONS) live.push(await new Watching(url, paths).reaches(head()));
  const isOrdinary = ({ intent: { type } }: Step): boolean =>
    OF_GROUPS.includes(type) ||
    (type !== 'raise_rules_version' && machine.command(type)?.origin !== 'engine');
  const sampling = { numRuns: STEPS, seed: SEED, unbiased: true };
  const tables = PATHS.flatMap((path) => tablesOf(open(path).filtered.source));
  for (const [number, step] of fc.sample(anyStep.filter(isOrdinary), sampling).entries()) {
    const { rules } = machine.momentAt(0);
    if (number % 150 === 149 && rules < RULES_VERSION)
      await write('raise_rules_version', { version: rules + 1 });
    if (number % 100 === 0)
      pins.push(new Pin(running.group, tables, new ByteBudget(Infinity, () => false)));
    now += step.pause;
    if (step.before === 'election') elect();
    if (step.before === 'duties')
      for (const { type, data } of due(now).duties) await write(type, data);
    await write(step.intent.type, proposed(machine, step.intent), step.extras);
    // Reading a pin builds its indexes, which must then follow all later changes.
    if (number % 200 === 5) for (const path of PATHS) rowsAt(pins.at(-1)!, path);
  }
  // Changes a list of each connection, so that all watches reach the last index without a heartbeat.
  for (const [type, data] of [
    ['register_node', { node_id: 'last' }],
    ['acquire_lock', { name: 'last', owner: 'last' }],
  ] as const)
    await write(type, machine.command(type)!.schema.parse(data));
}, 900_000);

afterAll(async () => {
  await running.stop();
  vi.restoreAllMocks();
});

function rowsAt(pin: Pin, path: string): Rows {
  const rows: Rows = new Map();
  for (const text of firstRows([open(path).filtered], pin))
    if (text !== undefined) apply(rows, JSON.parse(text) as WatchItem);
  return rows;
}

/** Returns the rows of a recorded answer, by key. */
function recordedRows(path: string, index: number): Rows {
  const lines = recorded.get(index)!.get(path)!.split('\n').filter(Boolean);
  const rows = lines.map((line) => Object.fromEntries(JSON.parse(line)));
  return new Map(rows.map((row) => [open(path).filtered.key(row), row]));
}

/** Applies the changes entry by entry to the list at `after`, and compares with REST after each. */
function expectEveryIndex(watching: Watching, paths: readonly string[], after: number): void {
  expect(watching.steps.filter((step) => step.startsWith('reset'))).toEqual([]);
  for (const [list, path] of paths.entries()) {
    const changes = watching.items.flatMap((item) =>
      'list' in item && item.list === list ? item : [],
    );
    const rows = recordedRows(path, after);
    let mirror = linesOf(rows.values());
    let next = 0;
    for (let index = after + 1; index <= watching.synced; index++) {
      const first = next;
      for (; changes[next]?.index === index; next++) {
        const change = changes[next]!;
        const before = rows.get(change.key);
        const isNew =
          change.kind === 'put' ? textOf(change.row) !== (before && textOf(before)) : before;
        if (!isNew) expect.fail(`${path}: entry ${index} did not change ${JSON.stringify(change)}`);
        apply(rows, change);
      }
      if (next > first) mirror = linesOf(rows.values());
      const answer = recorded.get(index)!.get(path);
      if (mirror !== answer) expect(mirror, `${path} at ${index}`).toBe(answer);
    }
    expect(next).toBe(changes.length);
  }
}

async function closeAll(watches: readonly Watching[]): Promise<void> {
  for (const watching of watches) await watching.close();
  await until('the feeds are gone', () => running.group.memory.clients.used === 0);
}

async function expectResumed(after: number): Promise<void> {
  for (const paths of CONNECTIONS) {
    const watching = await new Watching(url, paths, `after=${after}`).reaches(head());
    expectEveryIndex(watching, paths, after);
    await closeAll([watching]);
  }
}

test('the history changes every list, and the lists are all that can be watched', () => {
  const answersOf = (path: string) => new Set([...recorded.values()].map((one) => one.get(path)));
  expect(PATHS.filter((path) => answersOf(path).size < 3)).toEqual([]);
  expect(new Set(PATHS.map((path) => path.split('?')[0]))).toEqual(
    new Set(ENDPOINTS.filter(isWatchable).map(({ path }) => path)),
  );
  expect(running.group.machine.momentAt(0).rules).toBe(RULES_VERSION);
});

test('changes as entries are applied', async () => {
  const start = Math.min(...recorded.keys());
  for (const [at, paths] of CONNECTIONS.entries())
    expectEveryIndex(await live[at]!.reaches(head() - 1), paths, start);
  await closeAll(live);
});

test('first rows of an index that the log has long passed', () => {
  for (const pin of pins) {
    const { index } = pin.state!.moment;
    for (const path of PATHS)
      expect(linesOf(rowsAt(pin, path).values()), `${path} at ${index}`).toBe(
        recorded.get(index)!.get(path),
      );
    pin.release();
  }
});

test('changes from the undo ring', async () => {
  const past = vi.spyOn(running.node.past!, 'read');
  await expectResumed(Math.max(running.group.machine.undo.floor!, head() - 4000, 100));
  expect(past).not.toHaveBeenCalled();
});

test('changes from the view of the past', async () => {
  const past = vi.spyOn(running.node.past!, 'read');
  running.group.machine.undo.clear();
  await expectResumed(100);
  expect(past).toHaveBeenCalled();
});
