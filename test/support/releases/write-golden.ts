/**
 * Writes a golden log: a history as this build stores it, with its outcomes and state. Later builds must read that
 * history and compute the same results.
 *
 * ```
 *  frames.bin     the sealed frames of all entries, one behind the other
 *  outcomes.bin   their outcomes: [4: length][MessagePack], in the order of the entries
 *  snapshot.bin   the content of a snapshot taken on the way
 *  store/         the data directory of the node that wrote them
 *  expected.json  digest, roots and row counts at the end; index, digest and roots of the snapshot
 * ```
 *
 * The result is deterministic, because the seed is fixed and the clock is manual.
 */
import { NO_MEMBERS } from '../../../src/log/format/members.ts';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { type Command, decodeEntry, encodeCommand } from '../../../src/log/format/command.ts';
import { Log } from '../../../src/log/log.ts';
import { splitFrames } from '../../../src/log/format/frame.ts';
import type { Clock } from '../../../src/base/time.ts';
import { StateMachine } from '../../../src/projections/state-machine/state-machine.ts';
import type { Outcome } from '../../../src/projections/state-machine/outcome.ts';
import { MAIN_PROJECTIONS } from '../../../src/projections/registry.ts';
import { RULES_VERSION, rulesInForce } from '../../../src/projections/state-machine/rules.ts';
import {
  cutSnapshot,
  encodeSnapshot,
  restoreSnapshot,
  type SnapshotRoots,
} from '../../../src/projections/state-machine/snapshot.ts';
import { Group } from '../../../src/protocols/group/group.ts';
import { SoloEngine } from '../../../src/protocols/solo/solo-engine.ts';
import { yieldTurn } from '../../../src/base/real-clock.ts';
import { ABANDONING, anyStep, type Step } from '../projections/any-history.ts';
import { proposed, RECIPES } from '../projections/command-table.ts';
import { retryInSessions, retryWithKeys, type Script } from './retries.ts';

export const GOLDEN_GROUP = { id: 'main', incarnation: 0 } as const;
export const GOLDEN_NODE = 'golden-node';
export const GOLDEN_CLUSTER = 'golden-cluster';

export interface Expected {
  readonly rules_version: number;
  readonly last_index: number;
  readonly digest: string;
  readonly roots: Readonly<Record<string, string>>;
  /** Rows per table. */
  readonly rows: Readonly<Record<string, number>>;
  /** Entries per command type: applied with facts, and all. */
  readonly entries: Readonly<Record<string, { readonly all: number; readonly applied: number }>>;
  readonly snapshot: SnapshotRoots & { readonly index: number };
}

const SEED = 62;
/** Each run of the node begins a new term. */
const LIVES = 3;
const STEPS_PER_LIFE = 260;
/** The maximum number of extra commands in the last run, for types that were never applied. */
const MORE_STEPS_MAX = 10_000;
/** The longest pause between two commands in each run. Leases outlast the first pauses, but not the last. */
const PAUSE_MS_MAX = [500, 5_000, Number.POSITIVE_INFINITY];
/** Proposed together, so that some blocks hold several entries. */
const TOGETHER = 4;

class StandingClock implements Clock {
  #passed = 0;

  now(): number {
    return 1_700_000_000_000 + this.#passed;
  }

  monotonic(): number {
    return this.#passed;
  }

  /** Timers never fire. */
  after(): () => void {
    return () => undefined;
  }

  pass(milliseconds: number): void {
    this.#passed += milliseconds;
  }
}

interface Writing {
  /** Types of commands that had an effect. */
  readonly effective: Set<string>;
  readonly clock: StandingClock;
  readonly log: Log;
  readonly group: Group;
  readonly engine: SoloEngine;
}

/** Writes into `directory`, which must not be there yet. */
export async function writeGolden(directory: string): Promise<Expected> {
  await mkdir(directory);
  const clock = new StandingClock();
  const histories = fc.array(anyStep, { minLength: STEPS_PER_LIFE, maxLength: STEPS_PER_LIFE });
  const lives = fc.sample(histories, { seed: SEED, numRuns: LIVES });
  const effective = new Set<string>();
  for (const [place, steps] of lives.entries())
    await live(
      join(directory, 'store'),
      { clock, effective },
      hurried(steps, PAUSE_MS_MAX[place]!),
    );
  const expected = await writeFindings(directory, clock);
  // LevelDB's diagnostic log and its lock file are not part of the format.
  for (const name of ['LOG', 'LOG.old', 'LOCK'])
    await rm(join(directory, 'store', 'log', name), { force: true });
  return expected;
}

function hurried(steps: readonly Step[], most: number): readonly Step[] {
  return steps.map((step) => ({ ...step, pause: Math.min(step.pause, most) }));
}

function openLog(directory: string, clock: Clock): Promise<Log> {
  return Log.open({
    directory,
    nodeId: GOLDEN_NODE,
    clusterId: GOLDEN_CLUSTER,
    drawId: () => 'golden-store',
    clock,
    diskGauge: () => Promise.resolve(0.5),
    onPoison: (cause) => {
      throw cause;
    },
  });
}

async function live(
  directory: string,
  { clock, effective }: Pick<Writing, 'clock' | 'effective'>,
  steps: readonly Step[],
): Promise<void> {
  await mkdir(directory, { recursive: true });
  const log = await openLog(directory, clock);
  let engine!: SoloEngine;
  const group = await Group.open({
    id: GOLDEN_GROUP,
    log,
    clock,
    projections: MAIN_PROJECTIONS,
    startEngine: async (start) =>
      (engine = await SoloEngine.start({ log, nodeId: GOLDEN_NODE, clock, ...start })),
    snapshotInterval: 60_000,
    retention: { kind: 'all' },
    historyBytes: 0,
    yieldTurn,
    onFault: (fault) => {
      throw fault;
    },
    onLoopError: () => undefined,
  });
  const writing = { clock, effective, log, group, engine };
  await raiseRules(group);
  for (let from = 0; from < steps.length; from += TOGETHER)
    await writeTogether(writing, steps.slice(from, from + TOGETHER));
  // The last run starts from a snapshot.
  if (group.machine.position.term === LIVES - 1) await group.snapshots.take();
  if (group.machine.position.term === LIVES) await complete(writing);
  await group.stop();
  await log.close();
}

/** Proposes to the engine: the group would answer a known retry without writing an entry. */
function scriptOf({ clock, group, engine }: Writing): Script {
  return {
    propose: async (command) => {
      const { index } = group.machine.position;
      await engine.propose(encodeCommand(command), 'control');
      while (group.machine.position.index === index) await yieldTurn();
      return group.machine.momentAt(0).token;
    },
    now: () => clock.now(),
    pass: (milliseconds) => clock.pass(milliseconds),
  };
}

/** Goes on until every type of command had an effect. */
async function complete(writing: Writing): Promise<void> {
  const steps = hurried(fc.sample(anyStep, { seed: SEED, numRuns: MORE_STEPS_MAX }), 5_000);
  await failDependency(writing);
  await benchMachine(writing);
  for (const step of ABANDONING) await writeTogether(writing, [step]);
  for (let from = 0; missing(writing.effective).length > 0; from += TOGETHER) {
    if (from >= steps.length)
      throw new Error(`never applied: ${missing(writing.effective).join(', ')}`);
    await writeTogether(writing, steps.slice(from, from + TOGETHER));
    await writeTogether(
      writing,
      missing(writing.effective).map((type) => stepOf(type, from)),
    );
  }
  await retryWithKeys(scriptOf(writing));
  await retryInSessions(scriptOf(writing));
}

/** Random histories use few ids of items, and may never again have a dependency that fails. */
async function failDependency(writing: Writing): Promise<void> {
  const [queue, work_id] = ['scripted', 'dependency'];
  const dependent = {
    queue,
    work_id: 'dependent',
    depends_on: [work_id],
    on_dependency_failure: 'fail',
  };
  const intents = [
    { type: 'add_work', data: { queue, work_id } },
    { type: 'add_work', data: dependent },
    { type: 'cancel_work', data: { work_id } },
    { type: 'settle_dependents', data: { items: [{ which: 0, work_id: dependent.work_id }] } },
  ];
  for (const intent of intents)
    await writeTogether(writing, [{ pause: 0, before: 'nothing', extras: {}, intent }]);
}

/** Random histories hardly ever gather the evidence that benches a machine. */
async function benchMachine(writing: Writing): Promise<void> {
  const write = (type: string, data: Step['intent']['data']): Promise<void> =>
    writeTogether(writing, [{ pause: 0, before: 'nothing', extras: {}, intent: { type, data } }]);
  const attempt = async (type: string, node_id: string, work_id: string, more = {}) => {
    await write('claim_work', { node_id, work_id });
    const { token } = writing.group.machine.momentAt(0);
    await write(type, { which: 0, work_id, token, ...more });
  };
  for (const node_id of ['broken', 'sound']) await write('register_node', { node_id, worker: {} });
  for (const work_id of ['b1', 'b2', 'b3', 'b4', 'b5']) {
    await write('add_work', { queue: 'scripted', work_id });
    await attempt('fail_work', 'broken', work_id, { delay_seconds: 0 });
    await attempt('complete_work', 'sound', work_id);
  }
  await write('update_bench', {});
  await write('unbench_node', { node_id: 'broken' });
}

/** Some types need a state that is rare and short, so chance alone seldom draws them in time. */
function stepOf(type: string, seed: number): Step {
  const [data] = fc.sample(RECIPES[type]!.data, { seed, numRuns: 1 });
  return { pause: 0, before: 'nothing', extras: {}, intent: { type, data: data! } };
}

/** Raises the rules to the newest version. Only the first run has anything to raise. */
async function raiseRules(group: Group): Promise<void> {
  for (let version = 2; version <= RULES_VERSION; version += 1)
    if (rulesInForce(group.machine.tables) < version)
      await group.propose({ type: 'raise_rules_version', data: { version } }, 'control');
}

async function writeTogether(
  { clock, effective, group }: Writing,
  steps: readonly Step[],
): Promise<void> {
  const commands = steps.flatMap(({ pause, intent, extras, before }) => {
    clock.pass(pause);
    const data = readable(intent.type, proposed(group.machine, intent));
    return [...first[before](group), { type: intent.type, data, ...extras }];
  });
  await Promise.all(
    commands.map(async (command) => {
      const answer = await group.propose(command, 'control');
      if (answer.kind === 'answered' && hasEffect(answer.outcome)) effective.add(command.type);
    }),
  );
}

const first: Readonly<Record<Step['before'], (group: Group) => readonly Command[]>> = {
  nothing: () => [],
  election: () => [],
  'unknown type': () => [{ type: 'of_the_future', data: { any: 'thing' } }],
  duties: (group) =>
    group.machine.due(group.now()).duties.map((duty) => ({ ...duty, actor: 'duty' })),
};

/** Keeps the rules version unchanged, because this build could not read a log with a higher one. */
function readable(type: string, data: Command['data']): Command['data'] {
  if (type !== 'raise_rules_version') return data;
  return { version: RULES_VERSION + 10 };
}

/** Reads the history back from the disk, and records its outcomes and state. */
async function writeFindings(directory: string, clock: Clock): Promise<Expected> {
  const log = await openLog(join(directory, 'store'), clock);
  const frames: Buffer[] = [];
  log.setCommitted(GOLDEN_GROUP, log.bounds(GOLDEN_GROUP).last);
  for await (const chunk of log.read(GOLDEN_GROUP, 1)) frames.push(...splitFrames(chunk.frames));
  const snapshot = await writeSnapshot(directory, log);
  await log.close();

  const machine = new StateMachine({ projections: MAIN_PROJECTIONS });
  const applied = frames.map((frame) => machine.apply(decodeEntry(frame)));
  const outcomes = applied.map(({ outcomeBytes }) => framed(outcomeBytes));
  await writeFile(join(directory, 'frames.bin'), Buffer.concat(frames));
  await writeFile(join(directory, 'outcomes.bin'), Buffer.concat(outcomes));
  const expected: Expected = {
    rules_version: RULES_VERSION,
    last_index: machine.position.index,
    ...rootsOf(machine),
    rows: Object.fromEntries(
      machine.allTables().map(({ definition, size }) => [definition.name, size]),
    ),
    entries: countedByType(applied.map(({ entry, outcome }) => ({ type: entry.type, outcome }))),
    snapshot,
  };
  await writeFile(join(directory, 'expected.json'), `${JSON.stringify(expected, undefined, 2)}\n`);
  return expected;
}

function framed(bytes: Uint8Array): Buffer {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(bytes.length);
  return Buffer.concat([length, bytes]);
}

async function writeSnapshot(directory: string, log: Log): Promise<Expected['snapshot']> {
  const snapshots = log.snapshots(GOLDEN_GROUP);
  const [newest] = await snapshots.list();
  if (newest === undefined) throw new Error('no snapshot was taken on the way');
  const reader = await snapshots.open(newest.index);
  const content = await reader.readAt(0, reader.bytes);
  await writeFile(join(directory, 'snapshot.bin'), content);
  const machine = new StateMachine({ projections: MAIN_PROJECTIONS });
  const { sealed } = await restoreSnapshot(machine, reader);
  return { index: newest.index, ...sealed };
}

/** Returns the roots that a snapshot of the current state would have. */
export function rootsOf(machine: StateMachine): SnapshotRoots {
  const identity = { group: 'main', incarnation: 0, configuration: NO_MEMBERS };
  const slices = encodeSnapshot(cutSnapshot(machine), identity);
  let step = slices.next();
  while (step.done !== true) step = slices.next();
  return step.value;
}

/** Returns the types of commands that had no effect yet. The log would prove nothing about them. */
function missing(effective: ReadonlySet<string>): readonly string[] {
  const exempt = new Set(['no_op', 'configuration', 'raise_rules_version']);
  return MAIN_PROJECTIONS.flatMap(({ commands }) => Object.keys(commands)).filter(
    (type) => !exempt.has(type) && !effective.has(type),
  );
}

function hasEffect(outcome: Outcome): boolean {
  return outcome.kind === 'applied' && outcome.facts.length > 0;
}

function countedByType(
  entries: readonly { readonly type: string; readonly outcome: Outcome }[],
): Expected['entries'] {
  const counts = new Map<string, { all: number; applied: number }>();
  for (const { type, outcome } of entries) {
    const count = counts.get(type) ?? { all: 0, applied: 0 };
    count.all += 1;
    count.applied += Number(hasEffect(outcome));
    counts.set(type, count);
  }
  return Object.fromEntries([...counts].sort(([one], [other]) => (one < other ? -1 : 1)));
}

/** Splits the content of `outcomes.bin` into outcomes. */
export function splitOutcomes(bytes: Buffer): Buffer[] {
  const outcomes: Buffer[] = [];
  for (let offset = 0; offset < bytes.length;) {
    const end = offset + 4 + bytes.readUInt32BE(offset);
    outcomes.push(bytes.subarray(offset + 4, end));
    offset = end;
  }
  return outcomes;
}
