/** Time-series line charts. A click on one shows that moment. */
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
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
}

interface ChartProps<Point> {
  readonly title: string;
  readonly lines: readonly Line<Point>[];
  readonly samples: readonly Point[];
}

export function Chart<Point extends Timed>({
  title,
  lines,
  samples,
}: ChartProps<Point>): JSX.Element {
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | undefined>(undefined);
  useEffect(() => {
    const { current: parent } = place;
    if (parent === null) return undefined;
    const drawn = new uPlot(optionsOf(lines, parent), [[], ...lines.map(() => [])], parent);
    plot.current = drawn;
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
    return () => {
      scheme.removeEventListener('change', redraw);
      resized.disconnect();
      drawn.destroy();
    };
  }, [lines]);
  useEffect(() => {
    const { current: drawn } = plot;
    if (drawn === undefined) return;
    drawn.setData([samples.map(({ at }) => at), ...lines.map(({ of }) => samples.map(of))]);
  }, [samples, lines]);
  return (
    <figure class="chart">
      <figcaption>{title}</figcaption>
      <div
        ref={place}
        role="img"
        aria-label={`${title}: ${describeNewest(lines, samples.at(-1))}`}
      />
    </figure>
  );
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

/**
 * Returns a legend formatter that shows the value under the pointer, or the newest value if the pointer is outside the
 * plot.
 */
function legend(write: (value: number) => string): uPlot.Series.Value {
  return (plot, pointed: number | null, series) => {
    // The first call comes before the plot has data.
    const columns = (plot.data as uPlot.AlignedData | undefined) ?? [];
    const value = pointed ?? newestOf(columns[series]);
    return typeof value === 'number' ? write(value) : '–';
  };
}

function newestOf(column: ArrayLike<unknown> = []): unknown {
  return column[column.length - 1];
}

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
      { label: 'at', value: legend((at) => formatPointed(at * 1000)) },
      ...lines.map(({ label, color }) => ({
        label,
        stroke: () => style.getPropertyValue(color),
        // The tokens are six hex digits, so two more make them translucent.
        fill: () => `${style.getPropertyValue(color)}1a`,
        width: 1.5,
        value: legend(formatAmount),
      })),
    ],
  };
}
