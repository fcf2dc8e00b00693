/** The HTTP endpoint for job statistics. */
import { z } from 'zod';
import { MERGED_MAX, StatsStep, statsSteps } from '../../projections/stats/stat-queries.ts';
import { checkTimestamp } from '../validation/times.ts';
import { parseDuration } from '../../base/quantities.ts';
import { INDEX } from '../endpoint/fields.ts';
import { validationProblem } from '../wire/problem.ts';
import { type Endpoint, ok, refusal, type Reply } from '../endpoint/endpoint.ts';
import { GROUP_QUERY } from '../endpoint/target-group.ts';
import { query } from '../endpoint/query.ts';
import { PAGE_POSITION } from '../responses/parts.ts';
import { JOB_ID } from '../../projections/jobs/job-table.ts';

const HOUR_MS = 60 * 60 * 1000;
const STEP_MS = 60_000;

const A_TIME = z.preprocess((text, context) => {
  const fault = checkTimestamp('at', Number(text) || text);
  if (fault !== undefined) context.addIssue({ code: 'custom', message: fault.detail });
  return text;
}, INDEX);

const STEP = z
  .string()
  .transform((text) => parseDuration(text) ?? 0)
  .refine((step) => step >= 1000, 'send a duration of a second or more, such as 60 or 5m');

const StatsWindows = z
  .object({ ...PAGE_POSITION, items: z.array(StatsStep).describe('The steps, oldest first.') })
  .meta({ id: 'StatsWindows', description: 'Steps with measurements, oldest first.' });

function tooMany(): Reply {
  const detail = `the range holds more than ${MERGED_MAX} windows; ask for a shorter one`;
  return refusal(validationProblem([{ pointer: '/query/from', code: 'too-big', detail }]));
}

interface Range {
  readonly from?: number | undefined;
  readonly to?: number | undefined;
}

function rangeOf(asked: Range, present: number): { readonly from: number; readonly to: number } {
  const { to = present + 1, from = to - HOUR_MS } = asked;
  return { from, to };
}

function isBackwards({ from = 0, to = Number.POSITIVE_INFINITY }: Range): boolean {
  return from > to;
}

function backwards({ from, to }: Range): Reply {
  const detail = `the range would begin after its end, ${to}; swap from and to`;
  return refusal(
    validationProblem([{ pointer: '/query/from', code: 'too-big', detail, value: from }]),
  );
}

export const STATS: readonly Endpoint[] = [
  query({
    path: '/v1/stats/windows',
    operation: 'listStatsWindows',
    summary: 'Get the measurements of a job, merged over all nodes.',
    response: StatsWindows,
    query: {
      ...GROUP_QUERY,
      job: JOB_ID,
      from: A_TIME.optional().describe(
        'The start of the range, in milliseconds since 1970. By default, an hour before `to`.',
      ),
      to: A_TIME.optional().describe(
        'The end of the range, in milliseconds since 1970. By default, now.',
      ),
      step: STEP.default(STEP_MS).describe('The length of a step, such as 5m, or in seconds.'),
    },
    consistency: 'local',
    reply: ({ group, query: asked }) => {
      if (isBackwards(asked)) return backwards(asked);
      // Windows carry the sender's wall-clock time, and log time can lag that by hours.
      const range = rangeOf(asked, group.wallClock());
      const items = statsSteps(group.machine.tables, {
        ...range,
        job_id: asked.job,
        step_ms: asked.step,
      });
      return items === undefined ? tooMany() : ok({ items });
    },
  }),
];
