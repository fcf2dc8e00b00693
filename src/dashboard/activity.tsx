/** The charts of waiting, running and ended items, for one queue or for all. */
import type { JSX } from 'preact';
import type { ActivityStep, ActivitySteps } from '../api/responses/overview.ts';
import { withQuery } from './api.ts';
import { Chart, type Line } from './chart.tsx';
import { Card, PollView, Segments } from './components.tsx';
import { shownSpan, SPANS, useHistory } from './history.ts';
import { momentAt } from './moment.ts';
import { linkTo, setQuery } from './route.ts';

const WAITING: readonly Line<ActivityStep>[] = [
  {
    label: 'waiting',
    color: '--series-1',
    of: ({ waiting }) => waiting,
    counts: { status: 'waiting' },
  },
];
const RUNNING: readonly Line<ActivityStep>[] = [
  { label: 'items', color: '--series-2', of: ({ running }) => running, counts: { status: 'held' } },
  { label: 'GPUs', color: '--series-3', of: ({ gpus }) => gpus, counts: { status: 'held' } },
];
const ENDED: readonly Line<ActivityStep>[] = [
  { label: 'completed', color: '--series-3', of: ({ completed }) => completed },
  { label: 'failed', color: '--series-4', of: ({ failed }) => failed },
];

const MINUTE_MS = 60_000;
/** Rates are averaged over this time, or over two steps, so that single items and a new step make no spikes. */
const AVERAGED_MS = 2 * MINUTE_MS;

/** Places each step at its end, in seconds, and turns its counts into rates per minute. */
function samplesOf({ steps, step_ms, until, known_since }: ActivitySteps): readonly ActivityStep[] {
  const averaged = Math.max(2, AVERAGED_MS / step_ms);
  return steps.map((step, place) => {
    const recent = steps.slice(Math.max(0, place + 1 - averaged), place + 1);
    const start = Math.max(step.at - (recent.length - 1) * step_ms, Number(known_since));
    const end = Math.min(step.at + step_ms, until);
    const minutes = Math.max(1, (end - start) / MINUTE_MS);
    const rateOf = (count: 'completed' | 'failed'): number =>
      recent.reduce((sum, one) => sum + one[count], 0) / minutes;
    return { ...step, at: end / 1000, completed: rateOf('completed'), failed: rateOf('failed') };
  });
}

type Filters = Readonly<Record<string, string>>;

/** A sample counts the items at its end, which may lie before the moment that the page shows. */
function linkToItems({ at }: ActivityStep, filters: Filters, until: number): string {
  const end = Math.round(at * 1000);
  if (end >= until) return linkTo('work', '', filters);
  return withQuery('#/work', { ...filters, ...momentAt(end - 1) });
}

export function SpanChoice(): JSX.Element {
  return (
    <Segments
      label="Span of time"
      value={shownSpan()}
      options={SPANS}
      onChange={(span) => setQuery({ span })}
    />
  );
}

export function CatchingUp({
  of,
}: {
  readonly of: Pick<ActivitySteps, 'is_catching_up'>;
}): JSX.Element | null {
  if (!of.is_catching_up) return null;
  return <p class="notice warn">The node is still reading its log. The newest part is missing.</p>;
}

export function ActivityCharts({ queue = '' }: { readonly queue?: string }): JSX.Element {
  const answer = useHistory<ActivitySteps>('/v1/activity', { queue });
  return (
    <Card title="Activity" aside={<SpanChoice />}>
      <PollView of={answer}>
        {(activity) => {
          const samples = samplesOf(activity);
          const linkOf = (step: ActivityStep, filters: Filters): string =>
            linkToItems(step, { ...filters, queue }, activity.until);
          return (
            <>
              <CatchingUp of={activity} />
              <div class="activity">
                <Chart title="Waiting" lines={WAITING} samples={samples} linkOf={linkOf} />
                <Chart title="Running" lines={RUNNING} samples={samples} linkOf={linkOf} />
                <Chart title="Attempts per minute" lines={ENDED} samples={samples} />
              </div>
            </>
          );
        }}
      </PollView>
    </Card>
  );
}
