/** One row of the timeline. A click on it shows that moment. */
import type { ComponentChildren, JSX, TargetedMouseEvent } from 'preact';
import type {
  TimelineAttempt,
  TimelineMark,
  TimelineRow,
  TimelineStep,
} from '../../api/responses/overview.ts';
import { formatNumber, formatDateTime, formatElapsed } from '../format.ts';
import { linkAt, showTime } from '../route.ts';
import { assignLanes, positionOf, type Window } from '../timeline-layout.ts';

/** In percent of the window, so that an attempt of a moment can be seen. */
const WIDTH_MIN = 0.15;

function spanOf(start: number, end: number, window: Window): { x: string; width: string } {
  const left = Math.min(positionOf(start, window), 100 - WIDTH_MIN);
  return { x: `${left}%`, width: `${Math.max(WIDTH_MIN, positionOf(end, window) - left)}%` };
}

interface PartProps<Part> {
  readonly parts: readonly Part[];
  readonly window: Window;
}

function Attempts({ parts, window }: PartProps<TimelineAttempt>): JSX.Element {
  const lanes = assignLanes(parts);
  const height = 100 / (1 + Math.max(0, ...lanes));
  return (
    <>
      {parts.map(({ work_id, start, end, outcome }, place) => (
        <rect
          key={`${work_id} ${start}`}
          class={outcome}
          {...spanOf(start, end ?? window.until, window)}
          y={`${Number(lanes[place]) * height}%`}
          height={`${height}%`}
        >
          <title>{`${work_id}: ${outcome}, ${formatElapsed((end ?? window.until) - start)} from ${formatDateTime(start)}`}</title>
        </rect>
      ))}
    </>
  );
}

/** Draws each step as one bar, red from below by the share of its attempts that failed. */
function Steps({ parts, window }: PartProps<TimelineStep>): JSX.Element {
  return (
    <>
      {parts.map(({ start, end, running, completed, failed }) => {
        const span = spanOf(start, end, window);
        const red = Math.max(20, (100 * failed) / Math.max(1, failed + completed));
        return (
          <g key={start} class="step">
            <title>{`${formatDateTime(start)}: ${formatNumber(completed)} completed, ${formatNumber(failed)} failed, ${formatNumber(running)} running`}</title>
            <rect class={completed === 0 ? 'running' : 'completed'} {...span} height="100%" />
            {failed > 0 && <rect class="failed" {...span} y={`${100 - red}%`} height={`${red}%`} />}
          </g>
        );
      })}
    </>
  );
}

export const MARK_WORDS: Readonly<Record<TimelineMark['kind'], string>> = {
  dead: 'died',
  benched: 'was benched',
  leader: 'became leader',
};

interface TrackProps {
  readonly window: Window;
  readonly marks: readonly TimelineMark[];
  readonly children?: ComponentChildren;
}

export function Track({ window, marks, children }: TrackProps): JSX.Element {
  const showClicked = ({ currentTarget, clientX }: TargetedMouseEvent<SVGSVGElement>): void => {
    const { left, width } = currentTarget.getBoundingClientRect();
    showTime(window.since + ((clientX - left) / width) * (window.until - window.since));
  };
  // The table of events offers the same links to keyboards and screen readers.
  return (
    <div class="track" aria-hidden="true">
      <svg onClick={showClicked}>{children}</svg>
      {marks.map(({ kind, node_id, at, index }) => (
        <a
          key={`${kind} ${index}`}
          class={`mark mark-${kind}`}
          tabIndex={-1}
          href={linkAt({ at: String(index) })}
          title={`${node_id} ${MARK_WORDS[kind]}, ${formatDateTime(at)}`}
          style={{ left: `${positionOf(at, window)}%` }}
        />
      ))}
    </div>
  );
}

export function MachineTrack({
  row,
  window,
}: {
  readonly row: TimelineRow;
  readonly window: Window;
}): JSX.Element {
  return (
    <Track window={window} marks={row.marks}>
      <Attempts parts={row.attempts} window={window} />
      <Steps parts={row.steps} window={window} />
    </Track>
  );
}
