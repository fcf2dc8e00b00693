/**
 * Runs a cluster trace through the work queue of three nodes, kills the leader half-way, and audits the logs.
 *
 * ```
 *  trace ─▶ feeder ─┐           ┌─▶ node-1 ◀─┐            ┌─▶ subscriber (every entry, once; loses its node, goes on
 *                   ├─ client ──┼─▶ node-2 ◀─┼─ one, ws ──┘                at the next)
 *  fleet ─▶ pool ───┘           └─▶ node-3 ◀─┘
 *                                   ╳ the one that leads: SIGKILL, again on the same directory
 *                                   ▼ SIGTERM to all
 *                                 audit of each: replay, decide again, verify, look up every acknowledgement
 * ```
 */
import { join } from 'node:path';
import { type Audit, audit } from './audit.ts';
import { WorkerPool } from './worker-pool.ts';
import { feed } from './feeder.ts';
import { Fleet } from './fleet.ts';
import { readSettledDigests, type NodeDigest } from './nodes.ts';
import { arrivals, runningTimes } from './pace.ts';
import { shareOfNames } from './share.ts';
import { type Kill, POLLS, type Stage } from './stage.ts';
import { claimsOf, type RunFigures, summary } from './summary.ts';
import { TraceError } from './csv.ts';
import { QOS, readNodes, readTasks, type Task } from './trace.ts';

const SAMPLE = join(import.meta.dirname, 'sample');
/** The default length of the demo. */
const SECONDS = { sample: 6, trace: 60 };
/** Returns a lease of about a tenth of the run, in seconds, so that abandoned tasks are retried in time. */
const leaseFor = (durationMs: number): number =>
  Math.min(30, Math.max(2, Math.round(durationMs / 10_000)));
/** The fraction of tasks that their first worker abandons. */
const VANISHING = 0.02;
/** The demo times out after this multiple of its planned length, but not before the minimum below. */
const TIMEOUT_FACTOR = 6;
const TIMEOUT_MS_MIN = 180_000;

export interface TraceOptions {
  /** The CSV files of tasks and machines. Without them, the bundled sample is used. */
  readonly trace?: string;
  readonly nodes?: string;
  readonly seconds?: number;
}

/** The input and the length of a run. */
interface Play {
  readonly tasks: readonly Task[];
  readonly fleet: Fleet;
  /** The tasks that fit no machine of the fleet. */
  readonly impossible: readonly Task[];
  readonly durationMs: number;
}

async function playOf({ trace, nodes, seconds }: TraceOptions): Promise<Play> {
  if ((trace === undefined) !== (nodes === undefined))
    throw new TraceError('--trace and --nodes belong together: name both files, or neither');
  const tasks = await readTasks(trace ?? join(SAMPLE, 'tasks.csv'));
  const fleet = new Fleet(await readNodes(nodes ?? join(SAMPLE, 'nodes.csv')), QOS);
  const impossible = tasks.filter((task) => !fleet.couldRun(task));
  const usual = trace === undefined ? SECONDS.sample : SECONDS.trace;
  return { tasks, fleet, impossible, durationMs: (seconds ?? usual) * 1000 };
}

interface RunResult {
  readonly pool: WorkerPool;
  readonly kill: Kill;
  readonly elapsedMs: number;
}

/** Runs the demo, and returns whether all checks passed. */
export async function runTrace(stage: Stage, options: TraceOptions): Promise<boolean> {
  const { screen, cluster, subscriber } = stage;
  const play = await playOf(options);
  const { tasks, fleet, durationMs } = play;
  screen.say(
    `${tasks.length} tasks for ${fleet.workers.length} machines, in about ${durationMs / 1000} s` +
      (options.trace === undefined
        ? ' (the bundled sample; --trace and --nodes take a real one)'
        : ''),
  );
  // The demo may have been interrupted while it read its files.
  stage.stopping.signal.throwIfAborted();
  const began = performance.now();
  await cluster.startAll();
  const startMs = performance.now() - began;
  for (const { id, pid, url } of cluster.nodes)
    screen.say(`${id}, process ${pid}, listens on ${url}`);
  const leader = cluster.node(await cluster.leader());
  screen.say(`ready after ${Math.round(startMs)} ms; ${leader.id} leads`);
  const watched = cluster.nodes.find((node) => node !== leader) ?? leader;
  screen.say(`watch it in a browser: ${watched.url}`);
  // Subscribe at the leader, because it will be killed.
  subscriber.start(cluster.nodes.indexOf(leader));
  const course = await runThrough(stage, play);
  screen.end();

  const standings = await readSettledDigests(cluster);
  await subscriber.reaches(Math.max(...standings.map(({ index }) => index)));
  await subscriber.close();
  const exitCodes = await Promise.all(cluster.nodes.map(async (node) => (await node.stop()).code));
  screen.say(
    cluster.nodes.length > 1
      ? 'the nodes are stopped; auditing their directories'
      : 'the node is stopped; auditing its directory',
  );
  const figures = figuresOf(stage, play, { ...course, standings, exitCodes });
  const audits: Audit[] = [];
  for (const [place, { directory }] of cluster.nodes.entries())
    audits.push(await audit(directory, standings[place]!.index, stage.ledger));
  screen.say(summary(screen, figures, audits));
  return claimsOf(figures, audits).every(({ holds }) => holds);
}

/** Runs all tasks, and kills the leader half-way. */
async function runThrough(stage: Stage, play: Play): Promise<RunResult> {
  const { tasks, fleet, impossible, durationMs } = play;
  const { screen, sender, subscriber, cluster } = stage;
  const { signal } = stage.stopping;
  const possible = tasks.length - impossible.length;
  const pool = new WorkerPool({
    sender,
    fleet,
    tasks: new Map(tasks.map((task) => [task.name, task])),
    polls: POLLS,
    leaseSeconds: leaseFor(durationMs),
    runs: runningTimes(tasks, durationMs),
    vanishing: shareOfNames(VANISHING),
    signal,
  });
  const started = performance.now();
  screen.begin(tasks.length);
  const feeding = feed(sender, arrivals(tasks, durationMs), signal);
  pool.start();
  const broken = Promise.race([feeding.then(() => new Promise<never>(() => {})), pool.loops]);
  const deadline = started + Math.max(TIMEOUT_MS_MIN, durationMs * TIMEOUT_FACTOR);
  const until = async (ended: number, phase: string): Promise<void> => {
    await Promise.race([stage.reached({ ended: Math.floor(ended), phase, deadline }), broken]);
  };

  await until(possible / 2, 'first half');
  const [kill] = await Promise.all([
    stage.killLeader(),
    until((possible * 3) / 4, 'third quarter'),
  ]);
  if (cluster.nodes.length > 1) subscriber.loseNode();
  await until(possible, 'last quarter');
  await feeding;
  await cancelAll(stage, impossible);
  await until(tasks.length, 'cancelled what nobody could run');
  await pool.leave();
  return { pool, kill, elapsedMs: performance.now() - started };
}

interface Ending extends RunResult {
  readonly standings: readonly NodeDigest[];
  readonly exitCodes: readonly (number | null)[];
}

function figuresOf(stage: Stage, play: Play, ending: Ending): RunFigures {
  const { tally, subscriber, ledger } = stage;
  const { pool, kill, elapsedMs, standings, exitCodes } = ending;
  return {
    tasks: play.tasks.length,
    machines: play.fleet.workers.length,
    elapsedMs,
    added: tally.added,
    completed: tally.countOf('completed'),
    failed: tally.countOf('failed'),
    dead: tally.countOf('dead'),
    timedOut: tally.countOf('timeout'),
    cancelled: tally.countOf('cancelled'),
    doubled: tally.doubled,
    impossible: play.impossible.length,
    claims: tally.claims,
    extensions: tally.extensions,
    vanished: pool.vanished,
    expired: tally.expired,
    entries: tally.entries,
    inFlight: kill.inFlight,
    refused: ledger.refused,
    leaders: tally.leaders,
    killed: kill.killed.id,
    successor: kill.successor?.id,
    failoverMs: kill.failoverMs,
    outageMs: kill.outageMs,
    connections: subscriber.connections,
    heardFrom: subscriber.heardFrom.size,
    gaps: subscriber.gaps,
    repeats: subscriber.repeats,
    exitCodes,
    standings,
  };
}

async function cancelAll({ sender }: Stage, tasks: readonly Task[]): Promise<void> {
  for (const { name } of tasks) {
    const reason = 'no machine of this fleet has what it requires';
    const { isRefused, body } = await sender.command({
      type: 'cancel_work',
      body: { work_id: name, reason },
      by: 'feeder',
    });
    if (isRefused) throw new Error(`cancel ${name}: ${JSON.stringify(body)}`);
  }
}
