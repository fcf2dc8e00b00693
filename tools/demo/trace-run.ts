/**
 * A cluster trace through the work queue of three real nodes, of which the leader is killed half-way, and at the end an
 * audit of everything that was promised.
 *
 * ```
 *  trace ─▶ feeder ─┐           ┌─▶ node-1 ◀─┐            ┌─▶ subscriber (every entry, once; loses its node, goes on
 *                   ├─ client ──┼─▶ node-2 ◀─┼─ one, ws ──┘                at the next)
 *  fleet ─▶ crew ───┘           └─▶ node-3 ◀─┘
 *                                   ╳ the one that leads: SIGKILL, again on the same directory
 *                                   ▼ SIGTERM to all
 *                                 audit of each: replay, decide again, verify, look up every acknowledgement
 * ```
 */
import { join } from 'node:path';
import { type Audit, audit } from './audit.ts';
import { Crew } from './crew.ts';
import { feed } from './feeder.ts';
import { Fleet } from './fleet.ts';
import { readSettledDigests, type NodeDigest } from './nodes.ts';
import { arrivals, runningTimes } from './pace.ts';
import { shareOfNames } from './share.ts';
import { type Kill, POLLS, type Stage } from './stage.ts';
import { claimsOf, type RunFigures, summary } from './summary.ts';
import { TraceFault } from './csv.ts';
import { QOS, readNodes, readTasks, type Task } from './trace.ts';

const SAMPLE = join(import.meta.dirname, 'sample');
/** The whole of a real trace takes a minute, the sample a few seconds. */
const SECONDS = { sample: 6, trace: 60 };
/** A tenth of the run, so that what vanished is done again before its end. */
const leaseFor = (durationMs: number): number =>
  Math.min(30, Math.max(2, Math.round(durationMs / 10_000)));
/** The part of the tasks whose first holder vanishes. */
const VANISHING = 0.02;
/** So many times its length, and so long at least, and the demo gives up and says what is missing. */
const PATIENCE = 6;
const PATIENCE_MS_MIN = 180_000;

export interface TraceOptions {
  /** Two files, or the bundled sample. */
  readonly trace?: string;
  readonly nodes?: string;
  readonly seconds?: number;
}

/** What is to be run, and how fast. */
interface Play {
  readonly tasks: readonly Task[];
  readonly fleet: Fleet;
  /** What no machine of the fleet could run. */
  readonly impossible: readonly Task[];
  readonly durationMs: number;
}

async function playOf({ trace, nodes, seconds }: TraceOptions): Promise<Play> {
  if ((trace === undefined) !== (nodes === undefined))
    throw new TraceFault('--trace and --nodes belong together: name both files, or neither');
  const tasks = await readTasks(trace ?? join(SAMPLE, 'tasks.csv'));
  const fleet = new Fleet(await readNodes(nodes ?? join(SAMPLE, 'nodes.csv')), QOS);
  const impossible = tasks.filter((task) => !fleet.couldRun(task));
  const usual = trace === undefined ? SECONDS.sample : SECONDS.trace;
  return { tasks, fleet, impossible, durationMs: (seconds ?? usual) * 1000 };
}

interface Course {
  readonly crew: Crew;
  readonly kill: Kill;
  readonly elapsedMs: number;
}

/** @returns whether everything held */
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
  // At the one that is to be killed.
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

/** From the first task to the last, with a death in the middle. */
async function runThrough(stage: Stage, play: Play): Promise<Course> {
  const { tasks, fleet, impossible, durationMs } = play;
  const { screen, door, subscriber, cluster } = stage;
  const { signal } = stage.stopping;
  const possible = tasks.length - impossible.length;
  const crew = new Crew({
    door,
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
  const feeding = feed(door, arrivals(tasks, durationMs), signal);
  crew.start();
  const broken = Promise.race([feeding.then(() => new Promise<never>(() => {})), crew.loops]);
  const deadline = started + Math.max(PATIENCE_MS_MIN, durationMs * PATIENCE);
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
  await crew.leave();
  return { crew, kill, elapsedMs: performance.now() - started };
}

interface Ending extends Course {
  readonly standings: readonly NodeDigest[];
  readonly exitCodes: readonly (number | null)[];
}

function figuresOf(stage: Stage, play: Play, ending: Ending): RunFigures {
  const { tally, subscriber, ledger } = stage;
  const { crew, kill, elapsedMs, standings, exitCodes } = ending;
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
    vanished: crew.vanished,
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

async function cancelAll({ door }: Stage, tasks: readonly Task[]): Promise<void> {
  for (const { name } of tasks) {
    const reason = 'no machine of this fleet has what it requires';
    const { isRefused, body } = await door.command({
      type: 'cancel_work',
      body: { work_id: name, reason },
      by: 'feeder',
    });
    if (isRefused) throw new Error(`cancel ${name}: ${JSON.stringify(body)}`);
  }
}
