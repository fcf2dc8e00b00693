/** Simulates a day of a healthy fleet, and fails if a machine is logged dead or a leader is elected. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { MEMBERSHIP_MODES, type MembershipMode } from '../src/config/membership.ts';
import {
  isStable,
  LongRun,
  type LongRunReport,
  MACHINES,
  VOTERS,
} from '../test/support/simulation/whole-node/long-run.ts';

const REPORT_MINUTES = 30;

function parsePositive(text: string): number {
  const value = Number(text);
  if (value > 0 && Number.isFinite(value)) return value;
  throw new InvalidArgumentError('A number above 0.');
}

function format(report: LongRunReport): string {
  const { minutes, alive, changes, elections, preVotes, writes, failedWrites } = report;
  const time = `${Math.floor(minutes / 60)}:${String(minutes % 60).padStart(2, '0')}`;
  const deaths = changes.filter((change) => change.endsWith(' dead')).length;
  const cpu = Math.round(process.cpuUsage().user / 1e6);
  return `${time.padStart(5)}  ${alive} alive, ${deaths} deaths, ${elections} elections, ${preVotes} pre-votes, ${writes} writes, ${failedWrites} failed; ${cpu} s of CPU`;
}

const { hours, seed, membership } = new Command('simulate-day')
  .description(`simulate ${VOTERS} voters and ${MACHINES} machines of which none fails`)
  .option('--hours <number>', 'simulated time', parsePositive, 24)
  .option('--seed <number>', 'decides every delay, loss and pause', parsePositive, 1)
  .addOption(
    new Option('--membership <mode>', 'MEMBERSHIP_MODE').choices(MEMBERSHIP_MODES).default('http'),
  )
  .parse()
  .opts<{ hours: number; seed: number; membership: MembershipMode }>();

console.log(`${VOTERS} voters, ${MACHINES} machines, membership ${membership}, seed ${seed}`);
const run = await LongRun.start(seed, membership);
let report = await run.pass(0);
for (let left = hours * 60; left > 0 && isStable(report); left -= REPORT_MINUTES) {
  report = await run.pass(Math.min(left, REPORT_MINUTES));
  console.log(format(report));
}
for (const line of [...report.changes, ...report.violations]) console.log(line);
console.log(isStable(report) ? 'stable' : `not stable: ${format(report).trim()}`);
process.exitCode = isStable(report) ? 0 : 1;
