/**
 * The measurements view, which charts the percentiles and rate of a job from its stats windows, merged over all nodes.
 */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Job, StatsStep } from '../responses.ts';
import { withQuery } from '../api.ts';
import { Chart, type Line } from '../chart.tsx';
import { usePolling } from '../hooks.ts';
import { shownTime } from '../moment.ts';
import {
  Card,
  PollView,
  Choice,
  type Column,
  Heading,
  PagedTable,
  Table,
  TextFilter,
} from '../components.tsx';
import { linkTo, type Route } from '../route.ts';
import { formatAmount, formatNumber, formatDateTime, formatRoughDuration } from '../format.ts';

/** Step length in seconds for each time range. A range has `STEPS` steps. Nodes close a window every 5 s. */
const STEP_SECONDS = { '5 min': 5, '15 min': 15, '1 h': 60, '6 h': 360, '24 h': 1440 } as const;
type Range = keyof typeof STEP_SECONDS;
const STEPS = 60;
const REFRESH_MS = 5_000;

const PERCENTILES: readonly Line<StatsStep>[] = [
  { label: 'p50', color: '--series-3', of: ({ p50 }) => p50 },
  { label: 'p95', color: '--series-2', of: ({ p95 }) => p95 },
  { label: 'p99', color: '--series-1', of: ({ p99 }) => p99 },
];
const RATE: readonly Line<StatsStep>[] = [
  { label: 'per second', color: '--series-2', of: ({ rate }) => rate },
];

const COLUMNS: readonly Column<StatsStep>[] = [
  { title: 'From', cell: ({ at }) => formatDateTime(at) },
  { title: 'Count', cell: (step) => formatNumber(step.count), isNumber: true },
  ...(['min', 'mean', 'p50', 'p95', 'p99', 'max'] as const).map((title) => ({
    title,
    cell: (step: StatsStep) => formatAmount(step[title]),
    isNumber: true,
  })),
];

const JOBS: readonly Column<Job>[] = [
  { title: 'Job', cell: ({ job_id: id }) => <a href={linkTo('jobs', id)}>{id}</a> },
  { title: 'Created', cell: ({ created_at: at }) => formatDateTime(at) },
];

/**
 * Renders the view. The job id is free text, because clients may record measurements under an id that no gate has
 * registered as a job.
 */
export function MeasurementsView({ route: { id, query } }: { readonly route: Route }): JSX.Element {
  const group = query.get('group') ?? '';
  return (
    <>
      <Heading title="Measurements" />
      <div class="filters">
        <TextFilter
          label="Job"
          value={id}
          example="load-test-7"
          onChange={(job) => {
            location.hash = linkTo('measurements', job, { group });
          }}
        />
        <TextFilter
          label="Group"
          value={group}
          example="main"
          onChange={(chosen) => {
            location.hash = linkTo('measurements', id, { group: chosen });
          }}
        />
      </div>
      {id === '' ? (
        <PagedTable<Job>
          label="Jobs"
          path="/v1/jobs"
          columns={JOBS}
          keyOf={({ job_id: job }) => job}
          empty="Enter the id of a job to see its percentiles."
        />
      ) : (
        <Card title="Percentiles and rate">
          <Measurements job={id} group={group} endedAt={null} />
        </Card>
      )}
    </>
  );
}

interface MeasurementsProps {
  readonly job: string;
  /** The job's group. Empty or undefined means `main`. */
  readonly group?: string;
  /** The end of the time range, or null to follow the current time. */
  readonly endedAt: number | null;
}

export function Measurements({ job, group, endedAt }: MeasurementsProps): JSX.Element {
  const [range, setRange] = useState<Range>('5 min');
  const step = STEP_SECONDS[range];
  const answer = usePolling<{ readonly items: readonly StatsStep[] }>(
    withQuery('/v1/stats/windows', { job, group, step }),
    REFRESH_MS,
    (path) => `${path}&${boundsOf(endedAt ?? shownTime(), step * 1000)}`,
  );
  return (
    <>
      <div class="filters">
        <Choice
          label={endedAt === null ? 'Last' : 'Before the end'}
          value={range}
          options={Object.keys(STEP_SECONDS)}
          isRequired
          onChange={(chosen) => setRange(chosen as Range)}
        />
      </div>
      <PollView of={answer}>{({ items }) => <Plots steps={items} seconds={step} />}</PollView>
    </>
  );
}

/**
 * Returns the `from` and `to` query parameters. They are aligned to whole steps, so that each step covers the same
 * windows after a refresh.
 */
function boundsOf(end: number, stepMs: number): string {
  const to = (Math.floor(end / stepMs) + 1) * stepMs;
  return `from=${to - STEPS * stepMs}&to=${to}`;
}

interface PlotsProps {
  readonly steps: readonly StatsStep[];
  readonly seconds: number;
}

function Plots({ steps, seconds }: PlotsProps): JSX.Element {
  if (steps.length === 0) return <p class="empty">There are no measurements in this range.</p>;
  const samples = steps.map((step) => ({ ...step, at: step.at / 1000 }));
  return (
    <>
      <div class="charts">
        <Chart title="Percentiles" lines={PERCENTILES} samples={samples} />
        <Chart title="Rate" lines={RATE} samples={samples} />
      </div>
      <details>
        <summary>Numbers, in steps of {formatRoughDuration(seconds * 1000)}</summary>
        <Table
          label="Measurements"
          columns={COLUMNS}
          rows={steps.toReversed()}
          keyOf={({ at }) => String(at)}
          empty=""
        />
      </details>
    </>
  );
}
