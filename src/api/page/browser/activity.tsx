/** The charts of waiting, running and ended items, for one queue or for all. */
import type { JSX } from 'preact';
import type { ActivityStep, ActivitySteps } from '../../responses/overview.ts';
import { Chart, type Line } from './chart.tsx';
import { Card, PollView, Segments } from './components.tsx';
import { shownSpan, SPANS, useHistory } from './history.ts';
import { setQuery } from './route.ts';

const WAITING: readonly Line<ActivityStep>[] = [
  { label: 'waiting', color: '--series-1', of: ({ waiting }) => waiting },
];
const RUNNING: readonly Line<ActivityStep>[] = [
  { label: 'items', color: '--series-2', of: ({ running }) => running },
  { label: 'GPUs', color: '--series-3', of: ({ gpus }) => gpus },
];
const ENDED: readonly Line<ActivityStep>[] = [
  { label: 'completed', color: '--series-3', of: ({ completed }) => completed },
  { label: 'failed', color: '--series-4', of: ({ failed }) => failed },
];

/** A rate is taken over at least this time, so that a step that has just begun makes no spike. */
const RATE_MS_MIN = 15_000;

/** Places each step at its end, in seconds, and turns its counts into rates per minute. */
function samplesOf({ steps, step_ms, until, known_since }: ActivitySteps): readonly ActivityStep[] {
  return steps.map((step) => {
    const end = Math.min(step.at + step_ms, until);
    const minutes = Math.max(end - Math.max(step.at, Number(known_since)), RATE_MS_MIN) / 60_000;
    const [completed, failed] = [step.completed / minutes, step.failed / minutes];
    return { ...step, at: end / 1000, completed, failed };
  });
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

export function ActivityCharts({ queue }: { readonly queue?: string }): JSX.Element {
  const answer = useHistory<ActivitySteps>('/v1/activity', { queue });
  return (
    <Card title="Activity" aside={<SpanChoice />}>
      <PollView of={answer}>
        {(activity) => {
          const samples = samplesOf(activity);
          return (
            <>
              <CatchingUp of={activity} />
              <div class="activity">
                <Chart title="Waiting" lines={WAITING} samples={samples} />
                <Chart title="Running" lines={RUNNING} samples={samples} />
                <Chart title="Attempts per minute" lines={ENDED} samples={samples} />
              </div>
            </>
          );
        }}
      </PollView>
    </Card>
  );
}
