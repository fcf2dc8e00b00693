/** The HTTP endpoint for job statistics. */
import { z } from 'zod';
import type { ReadonlyTables } from '../../projections/state-machine/projection.ts';
import {
  firstStep,
  MERGED_MAX,
  mergeWindows,
  type StatsRange,
  StatsStep,
  statsSteps,
  stepAt,
  windowsIn,
} from '../../projections/stats/stat-queries.ts';
import { STATS_WINDOWS, type StatsWindowRow } from '../../projections/stats/stats.ts';
import { checkTimestamp } from '../validation/times.ts';
import { parseDuration } from '../../base/quantities.ts';
import { INDEX } from '../endpoint/fields.ts';
import { type Problem, validationProblem } from '../wire/problem.ts';
import { type Endpoint, ok, refusal } from '../endpoint/endpoint.ts';
import { type Filter, type ListRows, watchable } from '../endpoint/list-query.ts';
import { dependsOn, ListError, type ListSource } from '../endpoint/list-source.ts';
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

function tooMany(part: 'the range' | 'a step'): Problem {
  const detail = `${part} holds more than ${MERGED_MAX} windows; ask for a shorter one`;
  const pointer = part === 'a step' ? '/query/step' : '/query/from';
  return validationProblem([{ pointer, code: 'too-big', detail }]);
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

function backwards({ from, to }: Range): Problem {
  const detail = `the range would begin after its end, ${to}; swap from and to`;
  return validationProblem([{ pointer: '/query/from', code: 'too-big', detail, value: from }]);
}

const FILTERS = {
  ...GROUP_QUERY,
  job: JOB_ID,
  from: A_TIME.optional().describe(
    'The start of the range, in milliseconds since 1970. By default, an hour before `to`.',
  ),
  to: A_TIME.optional().describe(
    'The end of the range, in milliseconds since 1970. By default, now.',
  ),
  step: STEP.default(STEP_MS).describe('The length of a step, such as 5m, or in seconds.'),
};

/** The range of a watch does not depend on the clock, so that its steps are the same at every node and time. */
function watchedRange(asked: Filter<typeof FILTERS>): StatsRange {
  if (isBackwards(asked)) throw new ListError(backwards(asked));
  const open = { from: asked.from ?? 0, to: Number.POSITIVE_INFINITY };
  const range = asked.to === undefined ? open : rangeOf(asked, asked.to);
  return { ...range, job_id: asked.job, step_ms: asked.step };
}

interface StepWindows {
  readonly at: number;
  readonly windows: readonly StatsWindowRow[];
}

function windowsOfStep(tables: ReadonlyTables, range: StatsRange, at: number): StepWindows {
  const to = Math.min(range.to, at + range.step_ms);
  const windows = windowsIn(tables, { ...range, from: at, to });
  if (windows === undefined) throw new ListError(tooMany('a step'));
  return { at, windows };
}

function stepsIn(range: StatsRange): ListSource<StepWindows> {
  const isInside = ({ job_id, at }: StatsWindowRow): boolean =>
    job_id === range.job_id && at >= range.from && at < range.to;
  return {
    variant: JSON.stringify(range),
    dependencies: [
      dependsOn(STATS_WINDOWS, (row) => (isInside(row) ? [String(stepAt(row.at, range))] : [])),
    ],
    row: ({ tables }, key) => {
      const step = windowsOfStep(tables, range, Number(key));
      return step.windows.length === 0 ? undefined : step;
    },
    view: (_state, { at, windows }) => mergeWindows(at, windows, range.step_ms),
  };
}

const ROWS: ListRows<typeof FILTERS, StepWindows, StatsStep> = {
  filters: FILTERS,
  // A page has one step, because a step can merge many windows.
  page: ({ tables }, filter, { after = [] }) => {
    const range = watchedRange(filter);
    const at = firstStep(tables, { ...range, from: Number(after[0] ?? range.from) });
    if (at === undefined) return { rows: [], next: undefined };
    const { windows } = windowsOfStep(tables, range, at);
    return { rows: [mergeWindows(at, windows, range.step_ms)], next: [at + range.step_ms] };
  },
  key: (step) => String(step.at),
  source: (filter) => stepsIn(watchedRange(filter)),
};

const LIST_STEPS = query({
  path: '/v1/stats/windows',
  operation: 'listStatsWindows',
  summary: 'Get the measurements of a job, merged over all nodes.',
  response: StatsWindows,
  query: FILTERS,
  consistency: 'local',
  reply: ({ group, query: asked }) => {
    if (isBackwards(asked)) return refusal(backwards(asked));
    // Windows carry the sender's wall-clock time, and log time can lag that by hours.
    const range = rangeOf(asked, group.wallClock());
    const items = statsSteps(group.machine.tables, {
      ...range,
      job_id: asked.job,
      step_ms: asked.step,
    });
    return items === undefined ? refusal(tooMany('the range')) : ok({ items });
  },
});

export const STATS: readonly Endpoint[] = [watchable(LIST_STEPS, ROWS)];
