/** Every route that reads tables answers about the past exactly what it answered then. */
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { LOCAL_CALLER } from '../../../src/api/access/roles.ts';
import type { Endpoint, RequestContext } from '../../../src/api/endpoint/endpoint.ts';
import { readsPast } from '../../../src/api/endpoint/past.ts';
import { PastReader } from '../../../src/api/past/past-reader.ts';
import { ENDPOINTS } from '../../../src/api/server/endpoints.ts';
import { runSurvey } from '../../../src/api/state/fleet-survey.ts';
import { localView, REWIND_LIMITS, ViewHost } from '../../../src/api/server/view-host.ts';
import { realClock } from '../../../src/base/real-clock.ts';
import { NOTHING_DUE } from '../../../src/projections/state-machine/projection.ts';
import { RULES_VERSION } from '../../../src/projections/state-machine/rules.ts';
import { repetitions } from '../../property-runs.ts';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';
import { anyStep, type Step } from '../../support/projections/any-history.ts';
import { proposed } from '../../support/projections/command-table.ts';
import { DAWN } from '../../support/projections/world.ts';
import { between, seeded } from '../../support/random.ts';

const SEED = Number(process.env['TEST_SEED'] ?? 1);
const STEPS = 4000;
const INDICES = repetitions(1000);
/** The share of the recorded moments that is read again after trimming. */
const TRIMMED_SHARE = Math.max(0.1, 60 / INDICES);
const SNAPSHOT_EVERY = 450;
/** Steps that are not left to chance: upgrades, a datacenter, and a new history as after a restore. */
const EVENTS: ReadonlyMap<number, readonly [type: string, data: Record<string, unknown>]> = new Map<
  number,
  readonly [string, Record<string, unknown>]
>([
  ...Array.from(
    { length: RULES_VERSION - 1 },
    (_, at) => [300 + 600 * at, ['raise_rules_version', { version: 2 + at }]] as const,
  ),
  [1200, ['register_node', { node_id: 'manager', datacenter: 'east', roles: ['manager'] }]],
  [2500, ['begin_history', { history: 'restored', base: 'first', after: 1000 }]],
]);

/** Of the engine's commands, only these are drawn. Others would confuse the group that applies them. */
const OF_GROUPS = ['found_group', 'job_sealed', 'summarize_groups'];

const ROUTES = ENDPOINTS.filter(readsPast).filter(({ path }) => path !== '/v1/diff');
const random = seeded(SEED);

type Fields = Readonly<Record<string, string>>;

interface Question {
  readonly endpoint: Endpoint;
  readonly params: Fields;
  readonly query: Fields;
}

interface Moment {
  readonly index: number;
  /** The parameter that names the moment. */
  readonly when: Fields;
  readonly answers: readonly (readonly [Question, answer: string])[];
}

let running: RunningNode;
let now = DAWN;
/** The duties of the state machine, which the group does not see, so that no entry comes between steps. */
let due: RunningNode['group']['machine']['due'];
const moments: Moment[] = [];
const times: Moment[] = [];

/** The table from which the parameters of a path are drawn. */
const DRAWN_FROM: readonly (readonly [path: RegExp, table: string])[] = [
  [/^\/v1\/work\/|^\/api\/jobs\//, 'work'],
  [/^\/v1\/assignments\/.*explain/, 'placements'],
  [/^\/v1\/assignments\//, 'assignments'],
  [/\/datacenters\//, 'dc_jobs'],
  [/\/dc-managers\//, 'job_claims'],
  [/^\/v1\/jobs\//, 'jobs'],
  [/^\/v1\/locks\//, 'locks'],
  [/^\/v1\/queues\//, 'work_queues'],
  [/^\/v1\/training\//, 'training'],
  [/^\/v1\/webhooks\//, 'webhooks'],
  [/\{node_id\}/, 'nodes'],
  [/^\/v1\/stats\//, 'stats_windows'],
];

function anyRowFor(path: string): Readonly<Record<string, unknown>> {
  const name = DRAWN_FROM.find(([pattern]) => pattern.test(path))?.[1];
  const table = running.group.machine.allTables().find((one) => one.definition.name === name);
  const rows = [...(table?.rows() ?? [])] as Readonly<Record<string, unknown>>[];
  return rows[between(random, 0, rows.length - 1)] ?? {};
}

function questionFor(endpoint: Endpoint, alert_id: string | undefined): Question {
  const row: Readonly<Record<string, unknown>> = { alert_id, ...anyRowFor(endpoint.path) };
  const value = (name: string): string => (row[name] ?? row['work_id'] ?? 'none') as string;
  const names = [...endpoint.path.matchAll(/\{(\w+)\}/g)].map(([, name]) => name!);
  const params = Object.fromEntries(names.map((name) => [name, value(name)]));
  const ofStats = { job: value('job_id'), from: '0', step: '1000d' };
  return { endpoint, params, query: endpoint.path === '/v1/stats/windows' ? ofStats : {} };
}

/** A page of the past names today's history, as its header does. */
const PAGE_HISTORY = /"history":"(cluster-of-the-test|restored)",/;
const NEVER = new AbortController().signal;

/** Calls the endpoint without HTTP, which would take ten times as long. */
async function answerTo({ endpoint, params, query }: Question, when: Fields = {}): Promise<string> {
  const serving = { node: running.node, caller: LOCAL_CALLER, claims: { claims: () => [] } };
  const reply = await endpoint.reply(serving as unknown as RequestContext, {
    method: 'GET',
    path: endpoint.path.replaceAll(/\{(\w+)\}/g, (_, name: string) => params[name]!),
    params,
    query: { ...query, ...when },
    headers: {},
    body: undefined,
    gone: () => NEVER,
  });
  if (reply.kind !== 'content') return JSON.stringify([reply.problem.status, reply.problem.detail]);
  // The hash in an ETag depends on the order of fields, which a snapshot may change.
  const etag = reply.headers['etag']?.replace(/-\w+/, '') ?? 0;
  return `[200,${etag},${String(reply.body).replace(PAGE_HISTORY, '')}]`;
}

async function firstItemAlert(): Promise<string | undefined> {
  const { machine } = running.group;
  const input = { tables: machine.tables, moment: machine.readingAt(now), claims: [] };
  return (await runSurvey(input)).itemAlerts[0]?.alert.alert_id;
}

async function record(when: Fields): Promise<Moment> {
  const answers: [Question, string][] = [];
  const alert_id = await firstItemAlert();
  for (const question of ROUTES.map((route) => questionFor(route, alert_id)))
    answers.push([question, await answerTo(question)]);
  return { index: running.group.machine.position.index, when, answers };
}

async function write(type: string, data: Readonly<Record<string, unknown>>, extras = {}) {
  await running.group.propose({ type, data, ...extras }, 'control');
}

async function live({ pause, intent, extras, before }: Step, stepsLeft: number): Promise<void> {
  const { machine } = running.group;
  if (pause > 1 && random() < 0.04) {
    now += Math.floor(pause / 2);
    times.push(await record({ at_time: String(now) }));
  }
  now += pause;
  if (before === 'duties') for (const { type, data } of due(now).duties) await write(type, data);
  await write(intent.type, proposed(machine, intent), extras);
  const { index, at } = machine.position;
  // A step that is recognised as a retry writes no entry, and cannot be drawn.
  const isDrawn = at === now && random() < (INDICES - moments.length) / (0.65 * stepsLeft);
  if (isDrawn) moments.push(await record({ at: String(index) }));
}

beforeAll(async () => {
  // Time stands still between steps, so a live answer has the time of the last entry.
  vi.spyOn(realClock, 'now').mockImplementation(() => now);
  vi.spyOn(realClock, 'monotonic').mockImplementation(() => now - DAWN);
  // A short memory makes the way back load snapshots, too.
  const host = new ViewHost(ENDPOINTS, { ...REWIND_LIMITS, entries: 400 });
  const clock = { ...realClock, after: () => () => undefined };
  const past = new PastReader({ clock, startView: () => Promise.resolve(localView(host)) });
  running = await startNode({ served: { past } });
  const { machine, snapshots } = running.group;
  due = machine.due.bind(machine);
  vi.spyOn(machine, 'due').mockReturnValue(NOTHING_DUE);
  const isOrdinary = ({ intent: { type } }: Step): boolean =>
    OF_GROUPS.includes(type) ||
    (type !== 'raise_rules_version' && machine.command(type)?.origin !== 'engine');
  const steps = fc.sample(anyStep.filter(isOrdinary), {
    numRuns: STEPS,
    seed: SEED,
    unbiased: true,
  });
  for (const [number, step] of steps.entries()) {
    const [type, data] = EVENTS.get(number) ?? [];
    if (type !== undefined) await write(type, machine.command(type)!.schema.parse(data));
    if (number % SNAPSHOT_EVERY === SNAPSHOT_EVERY - 1) await snapshots.take();
    await live(step, STEPS - number);
  }
}, 900_000);

afterAll(async () => {
  await running.stop();
  vi.restoreAllMocks();
});

async function expectAsThen({ when, answers }: Moment, skipped = ''): Promise<void> {
  for (const [question, then] of answers.filter(([{ endpoint }]) => endpoint.path !== skipped)) {
    const answer = await answerTo(question, when);
    // The fields of a count come in no particular order.
    if (answer !== then)
      expect(JSON.parse(answer), `${question.endpoint.path} ${JSON.stringify(when)}`).toEqual(
        JSON.parse(then),
      );
  }
}

test('the history has upgrades and a restore, and changes the answer of every route', () => {
  expect(moments).toHaveLength(INDICES);
  expect(moments.at(-1)!.index).toBeGreaterThan(0.9 * running.group.machine.position.index);
  expect(running.group.machine.momentAt(0).rules).toBe(RULES_VERSION);
  expect(running.group.machine.position.epoch).toBeGreaterThan(0);
  const isStill = (_: Endpoint, place: number): boolean => {
    const answers = moments.map((moment) => moment.answers[place]![1]);
    return new Set(answers.filter((answer) => answer.startsWith('[200'))).size < 2;
  };
  expect(ROUTES.filter(isStill).map(({ path }) => path)).toEqual([]);
});

test('at random indices, reached forwards', async () => {
  for (const moment of moments) await expectAsThen(moment);
});

test('at the same indices, reached backwards, with every fifth route in turn', async () => {
  for (const [turn, moment] of moments.toReversed().entries()) {
    const answers = moment.answers.filter((_, route) => route % 5 === turn % 5);
    await expectAsThen({ ...moment, answers });
  }
});

test('at times between entries', async () => {
  expect(times.length).toBeGreaterThan(50);
  for (const moment of times) await expectAsThen(moment);
});

test('after trimming, from the oldest snapshot that the log continues, and 410 before it', async () => {
  const { log, group } = running;
  await log.trim(group.id, moments[INDICES / 4]!.index);
  const { first } = log.bounds(group.id);
  const listed = await log.snapshots(group.id).list();
  const oldest = listed.findLast(({ index }) => index >= first - 1)!.index;
  expect(first).toBeGreaterThan(1);
  const drawn = [...moments, ...times].filter(() => random() < TRIMMED_SHARE);
  // The history of a machine ends where the log begins.
  for (const moment of drawn.filter(({ index }) => index >= oldest).sort(() => random() - 0.5))
    await expectAsThen(moment, '/v1/nodes/{node_id}/history');
  const gone = drawn.filter(({ index }) => index < oldest);
  expect(gone.length).toBeGreaterThan(10);
  await expectAsThen(moments.at(-1)!, '/v1/nodes/{node_id}/history');
  for (const { when, answers } of gone)
    expect(await answerTo(answers[0]![0], when)).toMatch(new RegExp(`^\\[410,.* entry ${oldest},`));
});
