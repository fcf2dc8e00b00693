/** Measurements of jobs over HTTP. */
import { z } from 'zod';
import { IDENTIFIER } from '../../projections/machine/identifier.ts';
import { MERGED_MAX, statsSteps } from '../../projections/stats/stat-queries.ts';
import { COUNT as A_COUNT, INDEX as A_TIME } from './fields.ts';
import { COUNT, TIME } from '../responses/parts.ts';
import { invalid } from '../wire/problem.ts';
import { type Endpoint, ok, refusal, type Reply } from './endpoint.ts';
import { IN_GROUP } from './meant-group.ts';
import { query } from './query.ts';

const HOUR_MS = 60 * 60 * 1000;
const STEP_SECONDS = 60;

const StatsWindows = z
  .object({
    items: z.array(
      z
        .object({
          at: TIME.describe('The start of the step, in milliseconds since 1970.'),
          count: COUNT.describe('The number of measurements.'),
          rate: z.number().describe('Measurements per second.'),
          min: z.number().describe('The smallest.'),
          max: z.number().describe('The largest.'),
          mean: z.number().describe('The mean.'),
          p50: z.number().describe('The median, within 1 %.'),
          p95: z.number().describe('The 95th percentile, within 1 %.'),
          p99: z.number().describe('The 99th percentile, within 1 %.'),
        })
        .meta({ id: 'StatsStep', description: 'The measurements of all nodes in one step.' }),
    ),
  })
  .meta({ id: 'StatsWindows', description: 'Steps with measurements, oldest first.' });

function tooMany(): Reply {
  const detail = `the range holds more than ${MERGED_MAX} windows; ask for a shorter one`;
  return refusal(invalid([{ pointer: '/query/from', code: 'too_big', detail }]));
}

export const STATS: readonly Endpoint[] = [
  query({
    path: '/v1/stats/windows',
    operation: 'listStatsWindows',
    summary: 'Get the measurements of a job, merged over all nodes.',
    response: StatsWindows,
    query: {
      ...IN_GROUP,
      job: IDENTIFIER,
      from: A_TIME.optional().describe(
        'The start of the range, in milliseconds since 1970. By default, an hour before `to`.',
      ),
      to: A_TIME.optional().describe(
        'The end of the range, in milliseconds since 1970. By default, now.',
      ),
      step: A_COUNT.default(STEP_SECONDS).describe('The length of a step in seconds.'),
    },
    consistency: 'local',
    reply: ({ group, query: asked }) => {
      // Windows carry the wall clock of their senders, and log time can be hours behind that.
      const to = asked.to ?? group.wallClock() + 1;
      const range = { job_id: asked.job, from: asked.from ?? to - HOUR_MS, to };
      const items = statsSteps(group.machine.tables, { ...range, step_ms: asked.step * 1000 });
      return items === undefined ? tooMany() : ok({ items });
    },
  }),
];
