/** How fast gossip finds deaths: real processes beside Serf's, and simulated fleets for what takes too long or too many. */
import { execFileSync } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { SimulatedFleet } from '../../../test/support/protocols/simulated-fleet.ts';
import { type Benchmark, type Settings, withDirectory } from '../harness/benchmark.ts';
import { AGENTS, GossipingFleet, VOTERS } from './gossiping-fleet.ts';
import { quiet } from '../harness/quiet.ts';
import type { Figure, Report } from '../harness/report.ts';
import { ratios, series } from '../harness/series.ts';

/** Of each kind, in a round. */
const LOSSES = 3;
const IDLE_SECONDS = 10;

type Measured = Record<'whole' | 'silent' | 'killed' | 'bytes' | 'falselyDead', number[]>;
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

async function round(
  start: (fleet: GossipingFleet) => Promise<void>,
  measured: Measured,
): Promise<void> {
  const fleet = new GossipingFleet();
  try {
    await start(fleet);
    measured.whole.push(((await fleet.whole()) - fleet.loadedAt) / 1000);
    await pause(1000 * IDLE_SECONDS);
    const before = await fleet.bytesSent();
    await pause(1000 * IDLE_SECONDS);
    measured.bytes.push(((await fleet.bytesSent()) - before) / IDLE_SECONDS);
    for (let loss = 0; loss < LOSSES; loss++) {
      measured.silent.push(await fleet.lose('SIGSTOP'));
      measured.killed.push(await fleet.lose('SIGKILL'));
    }
    measured.falselyDead.push(fleet.falselyDead.size);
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
  const empty = (): Measured => ({ whole: [], silent: [], killed: [], bytes: [], falselyDead: [] });
  const [ours, theirs] = [empty(), empty()];
  for (let done = 0; done < settings.rounds; done++) {
    await quiet(settings.force);
    settings.say(`round ${done + 1} of ${settings.rounds}`);
    await withDirectory(settings, (path) =>
      round((fleet) => fleet.startQuorate(path, settings.program), ours),
    );
    if (peer.length > 0) await round((fleet) => fleet.startSerf(), theirs);
  }
  const compared = (name: keyof typeof BOUNDS, label: string): readonly Figure[] => [
    low(label, 's', ours[name], BOUNDS[name]),
    ...peer.flatMap(() => [
      low('  Serf', 's', theirs[name]),
      low('  ours / Serf', '', ratios(ours[name], theirs[name]).rounds),
    ]),
  ];
  const figures = [
    ...compared('whole', 'last agent loaded, until all know all'),
    ...compared('silent', 'frozen, until all know'),
    ...compared('killed', 'killed, until all know'),
    low('sent by an idle member', 'B/s', ours.bytes, BOUNDS.bytes),
    low('running agents that anybody took for dead', '', ours.falselyDead, { must: 0 }),
  ];
  return { figures, notes: peer };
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
