/**
 * How long thousands of groups at rest have no leader when the node that led some of them dies, and what
 * `main` notices of it. The node that is killed does not lead `main`: an election there is P9's matter.
 *
 * ```
 *  all at rest ─▶ writes to main, alone ─▶ SIGKILL ─▶ writes to main, beside ─▶ all that woke are led
 *                                                          what the survivors cost without it ─▶ it comes back
 * ```
 */
import { setTimeout as pause } from 'node:timers/promises';
import { cpuSeconds } from '../../../test/support/processes/process-figures.ts';
import { figure } from '../../table.ts';
import type { Benchmark, Settings } from '../harness/benchmark.ts';
import {
  asked,
  type Cluster,
  type Member,
  running,
  settled,
  withCluster,
} from '../systems/cluster.ts';
import { quiet } from '../harness/quiet.ts';
import { quorate } from '../systems/quorate.ts';
import type { Figure } from '../harness/report.ts';
import {
  allAtRest,
  createGroups,
  type GroupCounts,
  groupCounts,
} from '../systems/resting-groups.ts';
import { series } from '../harness/series.ts';

const GROUPS = 5_000;
const ROUNDS_MAX = 3;
const LOOK_MS = 250;
const LED_MS_MAX = 60_000;
const ALONE_MS = 3_000;
/** A group does not wait for a member that was not heard for half a minute. */
const RESIGNED_MS = 60_000;
const WATCHED_SECONDS = 20;

/** Writes to `main`, one after another, until it is told to end. */
class Writer {
  readonly #ms: number[] = [];
  readonly #done: Promise<void>;
  #ended = false;

  constructor(url: string) {
    this.#done = this.#write(url);
  }

  async #write(url: string): Promise<void> {
    const command = {
      type: 'acquire_lock',
      data: { name: 'written', owner: 'bench', ttl_seconds: 3600 },
    };
    while (!this.#ended) {
      const began = performance.now();
      if ((await asked(`${url}/v1/commands`, command)) === undefined)
        throw new Error('main refused a write, although its leader lives');
      this.#ms.push(performance.now() - began);
    }
  }

  /** @returns how long each write took, ms */
  async end(): Promise<readonly number[]> {
    this.#ended = true;
    await this.#done;
    return this.#ms;
  }
}

interface Round {
  readonly woken: number;
  readonly ms: number;
  /** How long writes took before, and while groups woke. */
  readonly alone: readonly number[];
  readonly beside: readonly number[];
  /** CPU of each survivor while the node stays away, % of a core. */
  readonly without: readonly number[];
}

async function once(cluster: Cluster, victim: Member, leader: Member): Promise<Round> {
  const before = new Writer(leader.url);
  await pause(ALONE_MS);
  const alone = await before.end();
  const meanwhile = new Writer(leader.url);
  const began = performance.now();
  await victim.kill();
  const woken = await allLed(running(cluster), began + LED_MS_MAX);
  const ms = performance.now() - began;
  const beside = await meanwhile.end();
  return { woken, ms, alone, beside, without: await sharesOf(running(cluster)) };
}

async function sharesOf(members: readonly Member[]): Promise<readonly number[]> {
  await pause(RESIGNED_MS);
  const spent = (): Promise<number[]> => Promise.all(members.map(({ pid }) => cpuSeconds(pid)));
  const before = await spent();
  await pause(WATCHED_SECONDS * 1000);
  const after = await spent();
  return after.map((seconds, at) => (100 * (seconds - before[at]!)) / WATCHED_SECONDS);
}

/** @returns how many groups the survivors woke, once each of them knows its leader on each node */
async function allLed(survivors: readonly Member[], until: number): Promise<number> {
  while (performance.now() < until) {
    const counts = await Promise.all(survivors.map(groupCounts));
    const [first] = counts;
    if (first !== undefined && first.awake > 0 && counts.every((one) => isLike(first, one)))
      return first.awake;
    await pause(LOOK_MS);
  }
  throw new Error(`some groups have no leader after ${LED_MS_MAX} ms`);
}

function isLike({ awake }: GroupCounts, one: GroupCounts | undefined): boolean {
  return one !== undefined && one.waking === 0 && one.awake === awake && one.led === awake;
}

async function rounds(cluster: Cluster, settings: Settings): Promise<Round[]> {
  const began = performance.now();
  await createGroups(cluster, GROUPS);
  const seconds = (performance.now() - began) / 1000;
  settings.say(`${figure(GROUPS)} groups were created, ${Math.round(GROUPS / seconds)} a second`);
  const all: Round[] = [];
  for (let at = 0; at < Math.min(settings.rounds, ROUNDS_MAX); at++) {
    await allAtRest(cluster, GROUPS);
    await quiet(settings.force);
    const leader = await settled(cluster);
    const followers = cluster.members.filter((member) => member !== leader);
    const victim = followers[at % followers.length]!;
    const round = await once(cluster, victim, leader);
    settings.say(`${round.woken} groups woke, and were led after ${Math.round(round.ms)} ms`);
    all.push(round);
    await victim.start();
  }
  return all;
}

function figuresOf(label: string, rounds: readonly (readonly number[])[]): Figure[] {
  return [
    { label, unit: 'ms, median', series: series(rounds.map((ms) => series(ms).median)) },
    { label, unit: 'ms, longest', series: series(rounds.map((ms) => series(ms).most)) },
  ];
}

export const waking: Benchmark = {
  number: 'P9',
  name: 'waking',
  title: `a node dies that led some of ${figure(GROUPS)} groups at rest → all of them are led again`,
  run: async (settings) => {
    const all = await withCluster(quorate, settings, (cluster) => rounds(cluster, settings));
    return {
      number: waking.number,
      name: waking.name,
      title: waking.title,
      figures: [
        {
          label: 'until all are led',
          unit: 'ms',
          series: series(all.map(({ ms }) => ms)),
          must: 10_000,
          best: 'low',
        },
        { label: 'groups it led', unit: '', series: series(all.map(({ woken }) => woken)) },
        {
          label: 'CPU of each survivor a minute later',
          unit: '% of a core',
          series: series(all.flatMap(({ without }) => without)),
        },
        ...figuresOf(
          'write to main meanwhile',
          all.map(({ beside }) => beside),
        ),
        ...figuresOf(
          'in the three seconds before',
          all.map(({ alone }) => alone),
        ),
      ],
      notes: ['writes to main one at a time, to its leader, which lives'],
      failures: [],
    };
  },
};
