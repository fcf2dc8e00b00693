/** Time-series line charts, such as the depth and throughput of a queue. */
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import { type Sample, useHistory } from './history.ts';
import { formatAmount, formatTimeOfDay } from './format.ts';

const HEIGHT = 180;

/** Margin on each side of a single sample, which spans no time range by itself. */
const MARGIN_SECONDS = 5;

interface Timed {
  /** The sample time, in seconds since the epoch. */
  readonly at: number;
}

export interface Line<Point> {
  readonly label: string;
  readonly color: string;
  readonly of: (sample: Point) => number;
}

const DEPTH: readonly Line<Sample>[] = [
  { label: 'waiting', color: '--series-1', of: ({ waiting }) => waiting },
  { label: 'held', color: '--series-2', of: ({ held }) => held },
];
const RATE: readonly Line<Sample>[] = [
  { label: 'completed per second', color: '--series-3', of: ({ rate }) => rate },
];

export function QueueCharts({ queue }: { readonly queue: string }): JSX.Element {
  const samples = useHistory(queue);
  return (
    <div class="charts">
      <Chart title={`Items in ${queue}`} lines={DEPTH} samples={samples} />
      <Chart title={`Throughput of ${queue}`} lines={RATE} samples={samples} />
    </div>
  );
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
    const resized = new ResizeObserver(() =>
      drawn.setSize({ width: parent.clientWidth, height: HEIGHT }),
    );
    resized.observe(parent);
    return () => {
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
    <figure>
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
  const axis = { stroke: style.color, grid: { stroke: style.getPropertyValue('--line') } };
  return {
    width: parent.clientWidth,
    height: HEIGHT,
    cursor: { y: false },
    scales: SCALES,
    axes: [
      axis,
      { ...axis, size: 56, values: (_plot, ticks) => ticks.map((tick) => TICK.format(tick)) },
    ],
    series: [
      { value: legend((at) => formatTimeOfDay(at * 1000)) },
      ...lines.map(({ label, color }) => ({
        label,
        stroke: style.getPropertyValue(color),
        width: 2,
        value: legend(formatAmount),
      })),
    ],
  };
}
