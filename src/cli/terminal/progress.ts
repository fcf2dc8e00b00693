/**
 * Reports the progress of long operations. A terminal gets a bar with the rate and remaining time, and other outputs
 * get an occasional plain line. Short operations print nothing.
 */
import { performance } from 'node:perf_hooks';
import { Presets, SingleBar } from 'cli-progress';
import { formatNumber, formatSeconds } from './layout.ts';
import type { Screen } from './screen.ts';

/** Delay before the progress bar appears. */
const SILENT_MS = 500;
const LINE_EVERY_MS = 5_000;

export interface ProgressOptions {
  /** The label of the operation, such as `replaying`. */
  readonly what: string;
  /** The index range of the operation. */
  readonly from: number;
  readonly to: number;
}

/** A progress indicator. `at` reports the current index, and `end` finishes the display. */
export interface Progress {
  at(index: number): void;
  end(): void;
}

export function createProgress(screen: Screen, work: ProgressOptions): Progress {
  const { stderr } = screen;
  return stderr.isTTY === true ? new Bar(screen, work) : new Lines(screen, work);
}

/** Reports the progress of several passes over the same range, each with its own label. */
export class MultiPassProgress {
  readonly #screen: Screen;
  readonly #span: Omit<ProgressOptions, 'what'>;
  #what = '';
  #current: Progress | undefined;

  constructor(screen: Screen, span: Omit<ProgressOptions, 'what'>) {
    this.#screen = screen;
    this.#span = span;
  }

  at(what: string, index: number): void {
    if (what !== this.#what) this.#begin(what);
    this.#current?.at(index);
  }

  end(): void {
    this.#current?.end();
  }

  #begin(what: string): void {
    this.end();
    this.#what = what;
    this.#current = createProgress(this.#screen, { what, ...this.#span });
  }
}

class Bar implements Progress {
  readonly #bar: SingleBar;
  readonly #work: ProgressOptions;
  readonly #started = performance.now();
  #shown = false;

  constructor({ stderr }: Screen, work: ProgressOptions) {
    this.#work = work;
    this.#bar = new SingleBar(
      {
        stream: stderr,
        format: `${work.what} {bar} {percentage} %  {value} of {total}  {rate}/s  {left} left`,
        hideCursor: true,
        clearOnComplete: true,
        formatValue: (value, _options, type) =>
          type === 'value' || type === 'total' ? formatNumber(value) : String(value),
      },
      Presets.shades_classic,
    );
  }

  at(index: number): void {
    const done = index - this.#work.from;
    const elapsed = performance.now() - this.#started;
    if (elapsed < SILENT_MS) return;
    const rate = formatNumber((done / elapsed) * 1000);
    // The library's own estimate starts at 0 s, and rounds 2:58 to "2m60s".
    const left = done > 0 ? formatSeconds(((this.#work.to - index) * elapsed) / done) : '?';
    if (this.#shown) this.#bar.update(done, { rate, left });
    else this.#bar.start(this.#work.to - this.#work.from, done, { rate, left });
    this.#shown = true;
  }

  end(): void {
    if (this.#shown) this.#bar.stop();
  }
}

class Lines implements Progress {
  readonly #screen: Screen;
  readonly #work: ProgressOptions;
  readonly #started = performance.now();
  #toldAt = this.#started;

  constructor(screen: Screen, work: ProgressOptions) {
    this.#screen = screen;
    this.#work = work;
  }

  at(index: number): void {
    const now = performance.now();
    if (now - this.#toldAt < LINE_EVERY_MS) return;
    this.#toldAt = now;
    const { what, from, to } = this.#work;
    const [done, total] = [index - from, to - from];
    const rate = done / (now - this.#started);
    this.#screen.printStderr(
      `${what}: ${formatNumber(done)} of ${formatNumber(total)} entries, ${formatNumber(rate * 1000)}/s, ` +
        `about ${formatSeconds((total - done) / rate)} left`,
    );
  }

  end(): void {
    // Plain lines need no cleanup.
  }
}
