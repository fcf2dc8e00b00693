/** Measures how fast gossip detects failures: with real processes against Serf, and in simulation for large or long runs. */
import { execFileSync } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { SimulatedFleet } from '../../../test/support/protocols/simulated-fleet.ts';
import { type Benchmark, type Settings, withDirectory } from '../harness/benchmark.ts';
import { AGENTS, GossipingFleet, VOTERS } from './gossiping-fleet.ts';
import { quiet } from '../harness/quiet.ts';
import type { Figure, Report } from '../harness/report.ts';
import { series } from '../harness/series.ts';

const IDLE_SECONDS = 10;
/** How long to wait for the join messages to stop, and how long to count traffic afterwards. */
const SETTLE_SECONDS = 4;
const COUNT_SECONDS = 3;
/**
 * The share of pairs at which both programs are compared. Serf repairs a join that gossip missed only at its next full
 * exchange, once a minute at this size. Its time for the last pair is therefore a second or a minute, by chance.
 */
const MOST = 0.99;

const MEASURES = [
  'loading',
  'cpu',
  'most',
  'whole',
  'unknown',
  'silent',
  'killed',
  'bytes',
  'falselyDead',
] as const;
type Measured = Record<(typeof MEASURES)[number], number[]>;
type Findings = Pick<Report, 'figures' | 'notes'>;

function low(
  label: string,
  unit: string,
  rounds: readonly number[],
  bounds: Pick<Figure, 'must' | 'goal'> = {},
): Figure {
  return { label, unit, series: series(rounds), best: 'low', ...bounds };
}

const BOUNDS = {
  whole: { must: 10, goal: 3 },
  silent: { must: 5, goal: 2.5 },
  killed: { must: 3, goal: 0.8 },
  bytes: { must: 800, goal: 400 },
};

async function measureStart(fleet: GossipingFleet, measured: Measured): Promise<void> {
  measured.most.push(((await fleet.known(MOST)) - fleet.loadedAt) / 1000);
  measured.loading.push((fleet.loadedAt - fleet.spawnedAt) / 1000);
  measured.cpu.push(await fleet.cpuOfAgent());
}

async function measureLosses(fleet: GossipingFleet, measured: Measured): Promise<void> {
  const [silent, killed] = await Promise.all([fleet.lose('SIGSTOP'), fleet.lose('SIGKILL')]);
  measured.silent.push(silent);
  measured.killed.push(killed);
  measured.falselyDead.push(fleet.falselyDead.size);
}

async function quorateRound(path: string, { program }: Settings, measured: Measured) {
  const fleet = new GossipingFleet();
  try {
    await fleet.startQuorate(path, program);
    await measureStart(fleet, measured);
    measured.whole.push(((await fleet.known(1)) - fleet.loadedAt) / 1000);
    await pause(1000 * SETTLE_SECONDS);
    const before = await fleet.bytesSent();
    await pause(1000 * COUNT_SECONDS);
    measured.bytes.push(((await fleet.bytesSent()) - before) / COUNT_SECONDS);
    await measureLosses(fleet, measured);
  } finally {
    await fleet.stop();
  }
}

async function serfRound(measured: Measured): Promise<void> {
  const fleet = new GossipingFleet();
  try {
    await fleet.startSerf();
    await measureStart(fleet, measured);
    await pause(1000 * SETTLE_SECONDS);
    measured.unknown.push(fleet.unknownPairs);
    await measureLosses(fleet, measured);
  } finally {
    await fleet.stop();
  }
}

function serfVersion(): string {
  try {
    return execFileSync('serf', ['version'], { encoding: 'utf8' }).split('\n')[0]!;
  } catch {
    throw new Error(
      'there is no `serf`; install it (Debian: serf), or measure with --against none',
    );
  }
}

async function besideSerf(settings: Settings): Promise<Findings> {
  const peer = settings.against === 'none' ? [] : [serfVersion()];
  const empty = () =>
    Object.fromEntries(MEASURES.map((name) => [name, [] as number[]])) as Measured;
  const [ours, theirs] = [empty(), empty()];
  for (let done = 0; done < settings.rounds; done++) {
    await quiet(settings.force);
    settings.say(`round ${done + 1} of ${settings.rounds}`);
    await withDirectory(settings, (path) => quorateRound(path, settings, ours));
    if (peer.length > 0) await serfRound(theirs);
  }
  const compared = (name: keyof Measured, label: string, bounds = {}): readonly Figure[] => [
    low(label, 's', ours[name], bounds),
    ...peer.map(() => low('  Serf', 's', theirs[name])),
  ];
  const figures = [
    ...compared('loading', 'first agent spawned, until the last has loaded'),
    ...compared('most', 'last agent loaded, until 99 % of the pairs are known'),
    ...compared('cpu', 'CPU of one agent until then'),
    low('last agent loaded, until all know all', 's', ours.whole, BOUNDS.whole),
    ...compared('silent', 'frozen, until all know', BOUNDS.silent),
    ...compared('killed', 'killed, until all know', BOUNDS.killed),
    low('sent by an idle member', 'B/s', ours.bytes, BOUNDS.bytes),
    low('running agents that anybody took for dead', '', ours.falselyDead, { must: 0 }),
  ];
  const missed = `pairs still unknown ${SETTLE_SECONDS} s after 99 %, by round: ${theirs.unknown.join(', ')}`;
  return { figures, notes: peer.map((version) => `${version}; ${missed}`) };
}

function detection(size: number, losses: number): readonly Figure[] {
  const fleet = new SimulatedFleet(size);
  const whole = fleet.untilWhole() / 1000;
  fleet.pass(10_000);
  const bytes = fleet.bytesPerSecond(IDLE_SECONDS);
  const lose = (how: 'silence' | 'kill'): number[] =>
    Array.from({ length: losses }, () => {
      const { machine } = fleet.all[1]!;
      fleet[how](machine);
      const took = fleet.untilAllSay(machine, 'dead');
      fleet.start(`${machine}x`);
      fleet.untilWhole();
      return took / 1000;
    });
  const bounds: Partial<typeof BOUNDS> = size === AGENTS ? BOUNDS : {};
  return [
    low(`${size} start together, until all know all`, 's', [whole], bounds.whole),
    low(`  silent, until all know, ${losses} times`, 's', lose('silence'), bounds.silent),
    low(`  killed, until all know, ${losses} times`, 's', lose('kill'), bounds.killed),
    low('  sent by an idle member', 'B/s', [bytes], BOUNDS.bytes),
  ];
}

function healing(count: number, seconds: number): number {
  const fleet = new SimulatedFleet(AGENTS, { seed: count + seconds });
  fleet.untilWhole();
  const cut = new Set(fleet.all.slice(-count).map(({ machine }) => machine));
  fleet.isOpen = ({ from, to }) => cut.has(from) === cut.has(to);
  fleet.pass(1000 * seconds);
  fleet.isOpen = () => true;
  return fleet.untilWhole() / 1000;
}

function falseDeaths(): number {
  const fleet = new SimulatedFleet(AGENTS);
  fleet.loss = 0.05;
  fleet.pass((1_000_000 / AGENTS) * 1000);
  return fleet.deaths.length;
}

function simulated({ say }: Settings): Findings {
  const cuts = (): number[] =>
    [1, 2, 10, 25].flatMap((count) => [20, 60, 300].map((seconds) => healing(count, seconds)));
  const parts = [
    () => detection(AGENTS, 100),
    () => detection(1000, 3),
    () => [low('50 whole again after cuts of 20 to 300 s', 's', cuts(), { must: 20, goal: 10 })],
    () => [
      low('false deaths in a million member-seconds, 5 % loss', '', [falseDeaths()], { must: 0 }),
    ],
  ];
  const figures = parts.flatMap((part, place) => {
    say(`part ${place + 1} of ${parts.length}`);
    return part();
  });
  return { figures, notes: ['virtual time, 1 % loss unless said, round trips of 1 to 5 ms'] };
}

function benchmark(
  head: Omit<Benchmark, 'run'>,
  measure: (settings: Settings) => Findings | Promise<Findings>,
): Benchmark {
  return {
    ...head,
    run: async (settings) => ({ ...head, failures: [], ...(await measure(settings)) }),
  };
}

export const GOSSIP: readonly Benchmark[] = [
  benchmark(
    {
      number: 'G1',
      name: 'gossip',
      title: `gossip of ${VOTERS} voters and ${AGENTS} agents, against Serf`,
    },
    besideSerf,
  ),
  benchmark(
    { number: 'G2', name: 'gossip-simulated', title: 'gossip of simulated fleets' },
    simulated,
  ),
];
