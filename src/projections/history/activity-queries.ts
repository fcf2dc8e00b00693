/** Reads an `Activity` for a window of time. Nothing that happened after the window is shown. */
import type { Milliseconds } from '../../base/time.ts';
import { type Activity, ALL, type EndedAttempt, type Mark } from './activity.ts';
import type { StepRow, Steps, TimeWindow } from './step-counts.ts';

const CHART_STEPS_MAX = 360;
const TIMELINE_STEPS_MAX = 300;
/** A machine with more attempts in the window gets steps instead. */
export const ROW_ATTEMPTS_MAX = 200;
/** The newest marks of one machine, and the newest changes of leader, that are returned. */
const ROW_MARKS_MAX = 100;

/** A young log gets the short steps that its age allows, however long the window is. */
function knownPart({ position }: Activity, { since, until }: TimeWindow): TimeWindow {
  return { since: Math.max(since, position.since), until };
}

/** Drops a last step that includes entries after the window. */
function visibleRows({ position }: Activity, { step, byName }: Steps, name: string, until: number) {
  return (byName.get(name) ?? []).filter(({ at }) => at + step <= until || position.at <= until);
}

export function readCounts(
  activity: Activity,
  window: TimeWindow,
  queue: string | undefined,
): { readonly step: Milliseconds; readonly rows: readonly StepRow[] } {
  const name = queue ?? ALL;
  const running = [...activity.running.values()].filter(({ kind }) =>
    [ALL, kind.queue].includes(name),
  );
  const now = {
    waiting: activity.depths.get(name) ?? 0,
    running: running.length,
    gpu_milli: running.reduce((sum, { kind }) => sum + kind.gpu_milli, 0),
  };
  const counts = queue === undefined ? activity.totals : activity.queues;
  const steps = counts.read(knownPart(activity, window), new Map([[name, now]]), CHART_STEPS_MAX);
  return { step: steps.step, rows: visibleRows(activity, steps, name, window.until) };
}

interface Bar {
  readonly work_id: string;
  readonly start: Milliseconds;
  readonly end: Milliseconds | null;
  readonly outcome: EndedAttempt['outcome'] | 'running';
}

interface BusyStep extends Pick<StepRow, 'running' | 'completed' | 'failed'> {
  readonly start: Milliseconds;
  readonly end: Milliseconds;
}

interface MachineRow {
  readonly node_id: string;
  readonly attempts: Bar[];
  readonly steps: BusyStep[];
  readonly marks: Mark[];
}

function append<Value>(lists: Map<string, Value[]>, key: string, value: Value): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else list.push(value);
}

/** The attempts and marks of a window, by machine. */
export class TimelineReader {
  readonly leaders: Mark[];
  readonly #activity: Activity;
  readonly #window: TimeWindow;
  readonly #bars = new Map<string, Bar[]>();
  readonly #marks = new Map<string, Mark[]>();
  /** The number of attempts that each machine runs now. */
  readonly #running = new Map<string, number>();

  constructor(activity: Activity, window: TimeWindow) {
    this.#activity = activity;
    this.#window = window;
    const marks = activity.marks.filter(({ at }) => window.since <= at && at <= window.until);
    this.leaders = marks.filter(({ kind }) => kind === 'leader').slice(-ROW_MARKS_MAX);
    for (const mark of marks) if (mark.kind !== 'leader') append(this.#marks, mark.node_id, mark);
    this.#collectBars();
  }

  /** Returns the machines that did something in the window. */
  machines(): readonly string[] {
    const counted = this.#isDetailed ? [] : this.#activity.machines.namesIn(this.#window);
    return [...this.#bars.keys(), ...this.#marks.keys(), ...counted];
  }

  rowsOf(names: readonly string[]): readonly MachineRow[] {
    const crowded = names.filter(
      (name) => !this.#isDetailed || this.#barsOf(name).length > ROW_ATTEMPTS_MAX,
    );
    const levels = new Map(
      crowded.map((name) => [name, { running: this.#running.get(name) ?? 0 }]),
    );
    const steps = this.#activity.machines.read(
      knownPart(this.#activity, this.#window),
      levels,
      TIMELINE_STEPS_MAX,
    );
    return names.map((node_id) => ({
      node_id,
      attempts: levels.has(node_id) ? [] : this.#barsOf(node_id).toSorted(byStart),
      steps: this.#busySteps(steps, node_id),
      marks: (this.#marks.get(node_id) ?? []).slice(-ROW_MARKS_MAX),
    }));
  }

  get #isDetailed(): boolean {
    return this.#activity.position.attemptsSince < Math.max(1, this.#window.since);
  }

  #barsOf(node_id: string): readonly Bar[] {
    return this.#bars.get(node_id) ?? [];
  }

  #collectBars(): void {
    for (const attempt of this.#activity.attempts) this.#addBar(attempt);
    for (const [work_id, { node_id, start }] of this.#activity.running) {
      this.#running.set(node_id, (this.#running.get(node_id) ?? 0) + 1);
      this.#addBar({ work_id, node_id, start, end: Infinity, outcome: 'released' });
    }
  }

  #addBar({ work_id, node_id, start, end, outcome }: EndedAttempt): void {
    const { since, until } = this.#window;
    if (end < since || start > until) return;
    const bar: Bar =
      end > until
        ? { work_id, start, end: null, outcome: 'running' }
        : { work_id, start, end, outcome };
    append(this.#bars, node_id, bar);
  }

  #busySteps(steps: Steps, node_id: string): BusyStep[] {
    return visibleRows(this.#activity, steps, node_id, this.#window.until)
      .filter(({ running, completed, failed }) => running + completed + failed > 0)
      .map(({ at, running, completed, failed }) => ({
        start: at,
        end: at + steps.step,
        running,
        completed,
        failed,
      }));
  }
}

function byStart(one: Bar, other: Bar): number {
  return one.start - other.start;
}
