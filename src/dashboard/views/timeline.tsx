/** The timeline, with machines as rows and attempts as bars, and with deaths and changes of leader marked. */
import { Fragment, type JSX } from 'preact';
import type { Timeline, TimelineMark } from '../../api/responses/overview.ts';
import { CatchingUp, SpanChoice } from '../activity.tsx';
import { formatTick } from '../chart.tsx';
import {
  Card,
  type Column,
  Heading,
  MachineLink,
  PollView,
  Table,
  TextFilter,
} from '../components.tsx';
import { formatDateTime } from '../format.ts';
import { useHistory } from '../history.ts';
import { linkAt, linkWith, type Route, setQuery } from '../route.ts';
import { positionOf, ticksOf, type Window } from '../timeline-layout.ts';
import { MachineTrack, MARK_WORDS, Track } from './timeline-track.tsx';
import './timeline.css';

const LEGEND = [
  ['swatch completed', 'completed'],
  ['swatch running', 'running'],
  ['swatch failed', 'failed'],
  ['swatch expired', 'expired'],
  ['swatch released', 'released or cancelled'],
  ['mark mark-dead', 'died'],
  ['mark mark-benched', 'benched'],
  ['mark mark-leader', 'new leader'],
] as const;

const SHORTEST_MS = 60_000;

/** A young log fills the width, instead of leaving most of the span empty. */
function windowOf({ since, until, known_since }: Timeline): Window {
  return { since: Math.min(Math.max(since, Number(known_since)), until - SHORTEST_MS), until };
}

function Axis({ window }: { readonly window: Window }): JSX.Element {
  const { step, times } = ticksOf(window);
  return (
    <div class="axis" aria-hidden="true">
      {times.map((time) => (
        <span key={time} style={{ left: `${positionOf(time, window)}%` }}>
          {formatTick(time, step)}
        </span>
      ))}
    </div>
  );
}

function Rows({ timeline }: { readonly timeline: Timeline }): JSX.Element {
  const window = windowOf(timeline);
  return (
    <>
      <CatchingUp of={timeline} />
      <p class="legend">
        {LEGEND.map(([names, text]) => (
          <span key={text}>
            <i class={names} /> {text}
          </span>
        ))}
      </p>
      <div class="timeline">
        <Axis window={window} />
        <span class="soft">leader</span>
        <Track window={window} marks={timeline.leaders} />
        {timeline.items.map((row) => (
          <Fragment key={row.node_id}>
            <MachineLink id={row.node_id} />
            <MachineTrack row={row} window={window} />
          </Fragment>
        ))}
      </div>
      {timeline.items.length === 0 && <p class="empty">There were no attempts in this span.</p>}
    </>
  );
}

const EVENT_COLUMNS: readonly Column<TimelineMark>[] = [
  {
    title: 'Time',
    cell: ({ at, index }) => <a href={linkAt({ at: String(index) })}>{formatDateTime(at)}</a>,
  },
  { title: 'Event', kind: 'wide', cell: ({ kind, node_id }) => `${node_id} ${MARK_WORDS[kind]}` },
];
const EVENTS_SHOWN = 50;

function Events({ timeline: { leaders, items } }: { readonly timeline: Timeline }): JSX.Element {
  const marks = [...leaders, ...items.flatMap((row) => row.marks)];
  return (
    <Card title="Newest events">
      <Table
        label="Events"
        columns={EVENT_COLUMNS}
        rows={marks.toSorted((one, other) => other.index - one.index).slice(0, EVENTS_SHOWN)}
        keyOf={({ index, node_id, kind }) => `${index} ${node_id} ${kind}`}
        empty="No machine died or was benched, and the leader did not change."
      />
    </Card>
  );
}

function Pages({
  cursor,
  next,
}: {
  readonly cursor: string;
  readonly next: string | null;
}): JSX.Element {
  return (
    <div class="pages">
      {cursor !== '' && <a href={linkWith({ cursor: '' })}>First machines</a>}
      {next !== null && <a href={linkWith({ cursor: next })}>More machines</a>}
    </div>
  );
}

export function TimelineView({ route: { query } }: { readonly route: Route }): JSX.Element {
  const [prefix, cursor] = [query.get('prefix') ?? '', query.get('cursor') ?? ''];
  const answer = useHistory<Timeline>('/v1/timeline', { prefix, cursor });
  return (
    <>
      <Heading title="Timeline">
        <SpanChoice />
      </Heading>
      <div class="filters">
        <TextFilter
          label="Name begins with"
          value={prefix}
          example="gpu-"
          onChange={(text) => setQuery({ prefix: text, cursor: '' })}
        />
      </div>
      <PollView of={answer}>
        {(timeline) => (
          <>
            <section class="card">
              <Rows timeline={timeline} />
            </section>
            <Pages cursor={cursor} next={timeline.cursor} />
            <Events timeline={timeline} />
          </>
        )}
      </PollView>
    </>
  );
}

export function MachineTimeline({ id }: { readonly id: string }): JSX.Element {
  const answer = useHistory<Timeline>('/v1/timeline', { prefix: id, limit: '1' });
  return (
    <Card title="Timeline" aside={<SpanChoice />}>
      <PollView of={answer}>
        {(timeline) => (
          <Rows
            timeline={{
              ...timeline,
              items: timeline.items.filter(({ node_id }) => node_id === id),
            }}
          />
        )}
      </PollView>
    </Card>
  );
}
