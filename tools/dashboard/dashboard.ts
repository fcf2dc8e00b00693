/** Fills a real node with a made-up fleet, and shows or photographs its dashboard. */
import { once } from 'node:events';
import { existsSync, readdirSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { until } from '../../test/support/condition.ts';
import { Night, type NightOptions } from './night.ts';
import { allViews, photographOverview, photographViews } from './pictures.ts';
import { sendReports } from './reports.ts';
import { type ShiftedNode, startShiftedNode } from './shifted-node.ts';

const REPORT_MS = 10_000;

interface Options extends NightOptions {
  readonly dataDir?: string;
  readonly pictures?: string;
  readonly view?: readonly string[];
  readonly readme?: string;
}

function atLeast(least: number): (text: string) => number {
  return (text) => {
    if (/^\d+$/.test(text) && Number(text) >= least) return Number(text);
    throw new InvalidArgumentError(`Give a whole number of ${least} or more.`);
  };
}

const options = new Command('tsx tools/dashboard/dashboard.ts')
  .description('Fill a node with a fleet of 50 machines. Without pictures, it serves until Ctrl-C.')
  .option('--minutes <count>', 'the length of the history', atLeast(30), 90)
  .option('--items <count>', 'add waiting items until there are this many', atLeast(0), 0)
  .option('--data-dir <directory>', 'keep the data there; one that has data is not filled again')
  .option('--pictures <directory>', 'photograph each view: light, dark, on a phone and in the past')
  .option('--view <address...>', 'only these views, such as work?status=dead')
  .option('--readme <file>', "save the README's picture")
  .parse()
  .opts<Options>();

function showProgress(share: number): void {
  if (process.stderr.isTTY)
    process.stderr.write(`\rFilling: ${Math.round(share * 100)} %${share === 1 ? '\n' : ''}`);
}

/** A node that has just started reads its log for the charts. */
async function hasCharts(url: string): Promise<boolean> {
  const activity = (await (await fetch(`${url}/v1/activity`)).json()) as Record<string, unknown>;
  return activity['is_catching_up'] === false && activity['known_since'] !== null;
}

async function takePictures({ url }: ShiftedNode): Promise<void> {
  await until('the charts are ready', () => hasCharts(url));
  const { pictures, view = allViews(), readme } = options;
  if (readme !== undefined) await photographOverview(url, readme);
  if (pictures !== undefined)
    console.log(
      [...(await photographViews(url, view, pictures)), `The pictures are in ${pictures}.`].join(
        '\n',
      ),
    );
}

async function serve({ url }: ShiftedNode): Promise<void> {
  console.log(`The dashboard is at ${url}/ until you press Ctrl-C.`);
  await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
}

async function present(node: ShiftedNode): Promise<void> {
  await sendReports(node.url);
  const repeat = (): void => {
    sendReports(node.url).catch(console.error);
  };
  const timer = setInterval(repeat, REPORT_MS);
  const use = (options.pictures ?? options.readme) === undefined ? serve : takePictures;
  try {
    await use(node);
  } finally {
    clearInterval(timer);
  }
}

async function run(directory: string): Promise<void> {
  const isFilled = existsSync(directory) && readdirSync(directory).length > 0;
  const node = await startShiftedNode(directory, isFilled ? 0 : (options.minutes + 1) * 60_000);
  try {
    if (!isFilled) await new Night(node, options).play(showProgress);
    await present(node);
  } finally {
    await node.stop();
  }
}

if (options.dataDir === undefined) {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-dashboard-'));
  try {
    await run(directory);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
} else await run(options.dataDir);
