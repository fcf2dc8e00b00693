/**
 * Runs voters and workers for hours without faults. Fails if a machine is suspected, the leader changes, or memory grows.
 *
 *     npm run soak                                       5 voters and 25 workers for two hours
 *     npm run soak -- --nodes 3 --workers 10 --minutes 5
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Command, InvalidArgumentError, Option } from 'commander';
import { type Client, connect } from '../../src/client/client.ts';
import { MEMBERSHIP_MODES } from '../../src/config/membership.ts';
import { planDemoCluster } from '../demo/nodes.ts';
import { claimLines } from '../demo/summary.ts';
import { Screen } from '../demo/screen.ts';
import { generateTokens, type Tokens, writeTokens } from '../../test/support/processes/tokens.ts';
import { fleetClaims } from './claims.ts';
import { Samples } from './samples.ts';
import { Workers } from './workers.ts';

const MINUTE_MS = 60_000;
/** The items added per minute for each worker. An item takes about a second. */
const ITEMS_A_MINUTE = 5;
/** A busy machine may take minutes to start thirty processes. */
const TIMEOUT_MS = 600_000;
const POLL_MS = 1000;

function count(text: string): number {
  const value = Number(text);
  if (Number.isInteger(value) && value > 0) return value;
  throw new InvalidArgumentError('a whole number above 0 is wanted');
}

interface Options {
  readonly nodes: number;
  readonly workers: number;
  readonly minutes: number;
  readonly mode: string;
}

const program = new Command('soak')
  .description(
    'Runs a fleet without faults, and checks for false deaths, elections and memory growth.',
  )
  .option('--nodes <n>', 'voters', count, 5)
  .option('--workers <n>', 'worker processes', count, 25)
  .option('--minutes <n>', 'the length of the run', count, 120)
  .addOption(
    new Option('--mode <mode>', 'the membership mode').choices(MEMBERSHIP_MODES).default('swim'),
  )
  .showHelpAfterError('(--help lists the options)');

async function until(what: string, met: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + TIMEOUT_MS;
  while (!(await met())) {
    if (performance.now() > deadline) throw new Error(`not reached in time: ${what}`);
    await pause(POLL_MS);
  }
}

async function aliveWorkers(quorate: Client): Promise<number> {
  const { items } = await quorate.nodes.list({ state: 'alive' }, { limit: 1000 });
  return items.filter(({ roles }) => roles.includes('worker')).length;
}

/** Adds items at a steady rate until the time is over, and takes a sample every minute. */
async function feed(
  feeder: Client,
  samples: Samples,
  { workers, minutes }: Options,
): Promise<void> {
  const every = MINUTE_MS / (workers * ITEMS_A_MINUTE);
  const end = performance.now() + minutes * MINUTE_MS;
  let [added, sampled] = [0, 0];
  const start = performance.now();
  while (performance.now() < end) {
    const due = Math.floor((performance.now() - start) / every);
    if (due > added) await feeder.work.addAll(Array.from({ length: due - added }, () => ({})));
    added = Math.max(added, due);
    if (performance.now() - start >= sampled * MINUTE_MS) {
      await samples.take();
      sampled += 1;
    }
    await pause(POLL_MS);
  }
}

async function run(options: Options, directory: string, tokens: Tokens): Promise<boolean> {
  const screen = new Screen();
  const tokensFile = join(directory, 'tokens.json');
  writeTokens(tokensFile, tokens);
  const nodeSettings = { RAFT_SNAPSHOT_INTERVAL: '1m', MEMBERSHIP_MODE: options.mode };
  const cluster = await planDemoCluster(directory, options.nodes, tokensFile, nodeSettings);
  const workers = new Workers({
    count: options.workers,
    urls: cluster.urls,
    token: tokens.workers,
  });
  const feeder = connect(cluster.urls, { token: tokens.feeder });
  try {
    await cluster.startAll();
    screen.say(`${options.nodes} nodes run; watch them in a browser: ${cluster.urls[0]}`);
    workers.start();
    await until(
      'every worker reports',
      async () => (await aliveWorkers(feeder)) === options.workers,
    );
    const { last } = await feeder.log.stats();
    const samples = new Samples(cluster, workers, feeder, (line) => screen.say(line));
    await feed(feeder, samples, options);
    await until('everything is completed', async () => {
      const { by_status } = await feeder.work.stats();
      return by_status.pending + by_status.claimed + by_status.running === 0;
    });
    await samples.take();
    const claims = await fleetClaims({ feeder, samples, from: last + 1, running: workers.running });
    screen.say(['', ...claimLines(screen, claims), ''].join('\n'));
    return claims.every(({ holds }) => holds);
  } finally {
    await workers.stop();
    await cluster.stop();
  }
}

program.parse();
const directory = await mkdtemp(join(tmpdir(), 'quorate-soak-'));
const held = await run(program.opts<Options>(), directory, generateTokens());
if (held) await rm(directory, { recursive: true, force: true });
else console.log(`kept: ${directory}`);
process.exitCode = held ? 0 : 1;
