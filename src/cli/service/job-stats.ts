/** `quorate jobs stats` shows the measurements of a job. */
import type { Command } from 'commander';
import type { StatsStep } from '../../client/client.ts';
import { parseSeconds } from '../terminal/arguments.ts';
import type { CommandContext, Service } from '../terminal/connection.ts';
import { formatExamples } from '../terminal/declare.ts';
import { formatNumber, formatTime } from '../terminal/layout.ts';
import { addListOptions } from '../terminal/listing.ts';
import { parsePastTime } from '../terminal/time-argument.ts';
import { setListAction, type WatchableList } from '../terminal/watchable-list.ts';

/** The newest steps come last, so the default limit must not cut an ordinary range. */
const LIMIT_DEFAULT = 2000;

interface StatsFlags {
  readonly group?: string;
  readonly since?: number;
  readonly until?: number;
  readonly step?: number;
}

export function addStatsCommand(jobs: Command, surroundings: CommandContext): void {
  const stats = addListOptions(jobs.command('stats'), LIMIT_DEFAULT)
    .description('list the measurements of a job, merged over all nodes')
    .argument('<job-id>')
    .option(
      '--since <time>',
      'start of the range: 2h (ago), 03:00, 2030-01-31T08:00Z (default: an hour before its end; with --watch, all)',
      parsePastTime,
    )
    .option('--until <time>', 'end of the range', parsePastTime)
    .option('--step <duration>', 'length of a step (default: 1m)', parseSeconds)
    .addHelpText(
      'after',
      formatExamples(
        'quorate jobs stats load-test-7 --since 2h --step 5m',
        'quorate jobs stats load-test-7 --step 10s --watch',
      ),
    );
  setListAction(stats, surroundings, listStats);
}

function listStats({ client }: Service, flags: StatsFlags, job: string): WatchableList<StatsStep> {
  const jobs = client.jobs.in(flags.group);
  const which = { job, from: flags.since, to: flags.until, step: flags.step };
  return {
    async *each(options) {
      yield* (await jobs.stats(which, options)).items;
    },
    watch: (options) => jobs.watchStats(which, options),
    none: 'there are no such measurements',
    titles: ['FROM', 'COUNT', 'PER SECOND', 'MIN', 'MEAN', 'P50', 'P95', 'P99', 'MAX'],
    alignments: ['left', ...Array<'right'>(8).fill('right')],
    keyCells: (key) => [formatTime(Number(key))],
    row: ({ at, count, rate, min, mean, p50, p95, p99, max }) => [
      formatTime(at),
      formatNumber(count),
      ...[rate, min, mean, p50, p95, p99, max].map(formatMeasure),
    ],
  };
}

function formatMeasure(value: number): string {
  return Math.abs(value) >= 1000
    ? formatNumber(Math.round(value))
    : String(Number(value.toPrecision(3)));
}
