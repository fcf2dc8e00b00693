/** The bar above every view that chooses the moment, and that marks the past. */
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { Meter, PollView } from './components.tsx';
import { escapeInvisible, formatAgo, formatDateTime } from './format.ts';
import { type Getter, useReads } from './hooks.ts';
import { isPast, momentAt, parseTime, readMoment, setEntryTime, shownTime } from './moment.ts';
import { usePastReads } from './past-reads.ts';
import type { Entry } from './responses.ts';
import { linkAt, showTime } from './route.ts';

const HOUR_MS = 3_600_000;
const SPANS = {
  '15 min': 0.25,
  '1 h': 1,
  '6 h': 6,
  '24 h': 24,
  '7 d': 168,
  all: Infinity,
} as const;
type Span = keyof typeof SPANS;
/** While the slider is dragged, the views follow at most this often. */
const FOLLOW_MS = 250;
const TICK_MS = 5_000;
const SECOND_MS = 1_000;

/** Returns the time of the moment in the address. An entry's time is looked up in the log. */
async function resolveMoment(get: Getter): Promise<number> {
  const { at } = readMoment();
  if (at !== undefined) setEntryTime(await timeOfEntry(get, at));
  if (Number.isNaN(shownTime()))
    throw new Error('The time in the address must look like 2030-01-31T03:00:00Z.');
  return shownTime();
}

/** The oldest kept state follows an entry that is itself gone. It gets the time of the entry after it. */
async function timeOfEntry(get: Getter, index: string): Promise<number> {
  const { oldest } = await get<{ readonly oldest: number }>('/v1/log/stats');
  const kept = Number(index) === oldest - 1 ? oldest : encodeURIComponent(index);
  return (await get<Entry>(`/v1/log/${kept}`)).at;
}

/** Renders the bar, and the view once the time of the moment is known. */
export function TimeFrame({
  children,
}: {
  readonly children: () => ComponentChildren;
}): JSX.Element {
  const isValid = !Number.isNaN(shownTime());
  const resolved = useReads(`${readMoment().at} ${isValid}`, resolveMoment, HOUR_MS);
  return (
    <>
      <TimeBar time={resolved.data === undefined ? undefined : shownTime()} />
      <main>
        <PollView of={{ ...resolved, isStale: false }}>{children}</PollView>
      </main>
    </>
  );
}

/** Returns the present time, and renders again as it passes. */
function useClock(): number {
  const [, setTurn] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTurn((turn) => turn + 1), TICK_MS);
    return () => clearInterval(timer);
  }, []);
  return Date.now();
}

/** Returns the time of the oldest kept entry. */
function useLogStart(): number | undefined {
  const read = async (get: Getter): Promise<number> => {
    const { oldest } = await get<{ readonly oldest: number }>('/v1/log/stats');
    return (await get<Entry>(`/v1/log/${oldest}`)).at;
  };
  return useReads('start', read, 60_000).data;
}

/** The present goes on after the view was rendered, and the thumb of the slider must stay at its end. */
function timeAt(known: number | undefined, now: number): number {
  return isPast() ? (known ?? now) : now;
}

function TimeBar({ time: known }: { readonly time: number | undefined }): JSX.Element {
  const now = useClock();
  const [span, setSpan] = useState<Span>('1 h');
  const [dragged, setDragged] = useState<number>();
  const time = dragged ?? timeAt(known, now);
  const start = useLogStart() ?? now - HOUR_MS;
  return (
    <section class="time-bar" aria-label="Time">
      <Status time={known} now={now} />
      <Slider
        from={Math.max(start, now - SPANS[widen(span, now - time)] * HOUR_MS)}
        to={now}
        time={time}
        onDrag={setDragged}
      />
      <select
        aria-label="Reach of the slider"
        value={widen(span, now - time)}
        onChange={({ currentTarget }) => setSpan(currentTarget.value as Span)}
      >
        {Object.keys(SPANS).map((name) => (
          <option key={name}>{name}</option>
        ))}
      </select>
      <TimeField time={time} />
      <Progress />
    </section>
  );
}

/** Returns the chosen span, or the shortest one that reaches the shown moment. */
function widen(chosen: Span, age: number): Span {
  const spans = Object.keys(SPANS) as Span[];
  // A moment at the slider's left end gets older while it is shown.
  const reaches = (span: Span): boolean => SPANS[span] * HOUR_MS * 1.1 >= age;
  return spans.slice(spans.indexOf(chosen)).find(reaches) ?? 'all';
}

function Status({
  time,
  now,
}: {
  readonly time: number | undefined;
  readonly now: number;
}): JSX.Element {
  if (!isPast()) return <p class="live">Live</p>;
  const { at } = readMoment();
  const entry = at === undefined ? '' : `after entry ${escapeInvisible(at)}, `;
  const [title, age] =
    time === undefined
      ? ['The past', '']
      : [`The past: ${formatDateTime(time)}`, `(${entry}${formatAgo(time, now)}) `];
  return (
    <p class="past-status">
      <span role="status">
        <strong>{title}</strong> {age}Actions are off.
      </span>
      <a class="button" href={linkAt({})}>
        Back to now
      </a>
    </p>
  );
}

interface SliderProps {
  readonly from: number;
  readonly to: number;
  readonly time: number;
  /** Receives the time under the thumb, and undefined when the views have followed. */
  readonly onDrag: (time: number | undefined) => void;
}

/** The slider counts whole seconds since 1970. Its right end is the present. */
function Slider({ from, to, time, onDrag }: SliderProps): JSX.Element {
  const drag = useRef<{ timer?: ReturnType<typeof setTimeout> | undefined; address: string }>({
    address: '',
  });
  const follow = (): void => {
    drag.current.timer = undefined;
    // One drag is one step of the back button.
    if (isPast()) location.replace(drag.current.address);
    else location.hash = drag.current.address;
  };
  const max = Math.floor(to / SECOND_MS);
  const move = (seconds: number): void => {
    const chosen = seconds * SECOND_MS;
    drag.current.address = linkAt(seconds >= max ? {} : momentAt(chosen));
    drag.current.timer ??= setTimeout(follow, FOLLOW_MS);
    onDrag(chosen);
  };
  useEffect(() => {
    if (drag.current.timer === undefined) onDrag(undefined);
  });
  return (
    <div class="slider">
      <input
        type="range"
        aria-label="Moment"
        aria-valuetext={isPast() ? formatDateTime(time) : 'now'}
        min={Math.min(max - 1, Math.ceil(from / SECOND_MS))}
        max={max}
        value={Math.floor(time / SECOND_MS)}
        onInput={({ currentTarget }) => move(currentTarget.valueAsNumber)}
      />
      <Scale from={from} to={to} />
    </div>
  );
}

const SCALE_MARKS = [0, 0.25, 0.5, 0.75];

function Scale({ from, to }: Pick<SliderProps, 'from' | 'to'>): JSX.Element {
  const clock = { timeStyle: to - from < HOUR_MS / 12 ? 'medium' : 'short' } as const;
  const format = to - from > 48 * HOUR_MS ? ({ month: 'short', day: 'numeric' } as const) : clock;
  return (
    <div class="scale" aria-hidden="true">
      {SCALE_MARKS.map((share) => (
        <span key={share}>
          {new Date(from + share * (to - from)).toLocaleString(undefined, format)}
        </span>
      ))}
      <span>now</span>
    </div>
  );
}

/** Takes an exact local time, on Enter or on leaving the field. */
function TimeField({ time }: { readonly time: number }): JSX.Element {
  const local = new Date(time - new Date(time).getTimezoneOffset() * 60_000).toISOString();
  const shown = isPast() ? local.slice(0, 19) : '';
  const go = ({ value }: HTMLInputElement): void => {
    if (value !== '' && parseTime(value) !== parseTime(shown)) showTime(parseTime(value));
  };
  return (
    <input
      key={shown}
      type="datetime-local"
      step={1}
      aria-label="Go to a time"
      defaultValue={shown}
      onBlur={({ currentTarget }) => go(currentTarget)}
      onKeyDown={({ key, currentTarget }) => key === 'Enter' && go(currentTarget)}
    />
  );
}

const PHASES = {
  waiting: 'Waiting',
  loading: 'Loading a snapshot',
  folding: 'Replaying the log',
} as const;

function Progress(): JSX.Element | null {
  const { isReading, progress } = usePastReads();
  if (progress === undefined) return isReading ? <span class="reading" /> : null;
  const { phase, done, total } = progress;
  return (
    <p class="reading-progress">
      {PHASES[phase]} <Meter label={PHASES[phase]} share={done / Math.max(1, total)} />
    </p>
  );
}
