/** Time-series line charts. A click on one shows that moment. */
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import { formatAmount, formatTimeOfDay } from './format.ts';
import { showTime } from './route.ts';
import './chart.css';

const HEIGHT = 160;

/** Margin on each side of a single sample, which spans no time range by itself. */
const MARGIN_SECONDS = 5;

interface Timed {
  /** The sample time, in seconds since the epoch. */
  readonly at: number;
}

/** Ticks in a range of fewer seconds than this may name seconds, so their labels need more room. */
const SECONDS_SHOWN_BELOW = 600;

export interface Line<Point> {
  readonly label: string;
  readonly color: string;
  readonly of: (sample: Point) => number;
  /** The filters of the list of items that the line counts. */
  readonly counts?: Readonly<Record<string, string>>;
}

interface ChartProps<Point> {
  readonly title: string;
  readonly lines: readonly Line<Point>[];
  readonly samples: readonly Point[];
  /** Returns the address of the items that match the filters at the time of a sample. */
  readonly linkOf?: (sample: Point, filters: Readonly<Record<string, string>>) => string;
}

/** Draws an empty plot. Returns it with the function that removes it. */
function draw(options: uPlot.Options, parent: HTMLElement): readonly [uPlot, () => void] {
  const drawn = new uPlot(options, [[], ...options.series.slice(1).map(() => [])], parent);
  drawn.over.addEventListener('click', ({ offsetX }) =>
    showTime(drawn.posToVal(offsetX, 'x') * 1000),
  );
  const resized = new ResizeObserver(() =>
    drawn.setSize({ width: parent.clientWidth, height: HEIGHT }),
  );
  resized.observe(parent);
  const scheme = matchMedia('(prefers-color-scheme: dark)');
  const redraw = (): void => drawn.redraw(false);
  scheme.addEventListener('change', redraw);
  const remove = (): void => {
    scheme.removeEventListener('change', redraw);
    resized.disconnect();
    drawn.destroy();
  };
  return [drawn, remove];
}

export function Chart<Point extends Timed>(props: ChartProps<Point>): JSX.Element {
  const { title, lines, samples } = props;
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | undefined>(undefined);
  const [pointed, setPointed] = useState<number>();
  useEffect(() => {
    const { current: parent } = place;
    if (parent === null) return undefined;
    const hooks = { setCursor: [({ cursor }: uPlot) => setPointed(cursor.idx ?? undefined)] };
    const [drawn, remove] = draw({ ...optionsOf(lines, parent), hooks }, parent);
    plot.current = drawn;
    return remove;
  }, [lines]);
  useEffect(() => {
    const { current: drawn } = plot;
    if (drawn === undefined) return;
    drawn.setData([samples.map(({ at }) => at), ...lines.map(({ of }) => samples.map(of))]);
  }, [samples, lines]);
  const sample = samples.at(pointed ?? -1);
  const showLine = (line: number, show: boolean): void =>
    plot.current?.setSeries(line + 1, { show });
  return (
    <figure class="chart">
      <figcaption>{title}</figcaption>
      <div
        ref={place}
        role="img"
        aria-label={`${title}: ${describeNewest(lines, samples.at(-1))}`}
      />
      <div class="chart-legend">
        {sample && <span>at {formatPointed(sample.at * 1000)}</span>}
        {lines.map((line, at) => (
          <LineName key={line.label} line={line} onShow={(isShown) => showLine(at, isShown)}>
            {sample && <Value {...props} line={line} sample={sample} />}
          </LineName>
        ))}
      </div>
    </figure>
  );
}

interface LineNameProps<Point> {
  readonly line: Line<Point>;
  readonly onShow: (isShown: boolean) => void;
  readonly children: ComponentChildren;
}

/** Names a line in the legend. A click on the name hides or shows the line. */
function LineName<Point>({ line, onShow, children }: LineNameProps<Point>): JSX.Element {
  const [isShown, setShown] = useState(true);
  const toggle = (): void => {
    setShown(!isShown);
    onShow(!isShown);
  };
  return (
    <span style={{ '--series': `var(${line.color})` }}>
      <button type="button" class="inline" aria-pressed={isShown} onClick={toggle}>
        {line.label}
      </button>{' '}
      {children}
    </span>
  );
}

interface ValueProps<Point> extends Pick<ChartProps<Point>, 'linkOf'> {
  readonly line: Line<Point>;
  readonly sample: Point;
}

function Value<Point>({ line: { of, counts }, sample, linkOf }: ValueProps<Point>): JSX.Element {
  const href = counts && linkOf?.(sample, counts);
  const text = formatAmount(of(sample));
  return href === undefined ? <b>{text}</b> : <a href={href}>{text}</a>;
}

/** Formats the newest values as text for screen readers. */
function describeNewest<Point>(lines: readonly Line<Point>[], newest: Point | undefined): string {
  if (newest === undefined) return 'no data yet';
  return lines.map(({ label, of }) => `${label} ${formatAmount(of(newest))}`).join(', ');
}

const SCALES: uPlot.Scales = {
  x: {
    range: ({ data: [times] }, least, most) =>
      times.length === 1 ? [least - MARGIN_SECONDS, least + MARGIN_SECONDS] : [least, most],
  },
  y: { range: (_plot, least, most) => [Math.min(0, least * 1.1), most > 0 ? most * 1.1 : 1] },
};

const DAY_MS = 86_400_000;

function formatDay(at: number): string {
  return new Date(at).toLocaleDateString(undefined, { month: 'short', day: 'numeric' });
}

/** Formats a time on an axis whose ticks are `step` apart. */
export function formatTick(at: number, step: number): string {
  if (step >= DAY_MS) return formatDay(at);
  if (step < 60_000) return formatTimeOfDay(at);
  return new Date(at).toLocaleTimeString(undefined, { timeStyle: 'short' });
}

function formatPointed(at: number): string {
  const day = formatDay(at);
  return day === formatDay(Date.now()) ? formatTimeOfDay(at) : `${day} ${formatTick(at, 60_000)}`;
}

const TICK = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });

function optionsOf<Point>(lines: readonly Line<Point>[], parent: HTMLElement): uPlot.Options {
  const style = getComputedStyle(parent);
  const axis = {
    stroke: () => style.getPropertyValue('--soft'),
    font: `11px ${style.fontFamily}`,
    ticks: { show: false },
    grid: { stroke: () => style.getPropertyValue('--line'), width: 1 },
  };
  return {
    width: parent.clientWidth,
    height: HEIGHT,
    cursor: { y: false, drag: { x: false } },
    // The legend of uPlot can hold only text, and that of `Chart` has links.
    legend: { show: false },
    scales: SCALES,
    axes: [
      {
        ...axis,
        size: 24,
        space: (_chart, _axis, from, to) => (to - from < SECONDS_SHOWN_BELOW ? 110 : 72),
        values: (_plot, ticks) =>
          ticks.map((tick) =>
            formatTick(tick * 1000, 1000 * (Number(ticks[1]) - Number(ticks[0]))),
          ),
      },
      { ...axis, size: 44, values: (_plot, ticks) => ticks.map((tick) => TICK.format(tick)) },
    ],
    series: [
      {},
      ...lines.map(({ label, color }) => ({
        label,
        stroke: () => style.getPropertyValue(color),
        // The tokens are six hex digits, so two more make them translucent.
        fill: () => `${style.getPropertyValue(color)}1a`,
        width: 1.5,
      })),
    ],
  };
}
